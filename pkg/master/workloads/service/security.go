package service

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// The limits of certificates and logins.
const (
	defaultLifetime = 90 * 24 * time.Hour
	minLifetime     = 30 * time.Second
	maxNames        = 100
	maxLogins       = 100
)

// securitySpec is the key security of a service.yaml.
type securitySpec struct {
	enabled, lifetime, changeable, open, rereadsCA text
	names                                          []text
}

// security is what a configuration says about who may use the service.
type security struct {
	enabled    bool
	changeable bool
	rereadsCA  bool
	warning    string
	lifetime   time.Duration // of certificates; 0 if there are none
	names      []string      // that all certificates have
	logins     []string
}

func (r *reader) textsTo(to *[]text) func(string, *yaml.Node) {
	return func(path string, n *yaml.Node) {
		for i, e := range r.list(path, n) {
			*to = append(*to, r.text(at(path, i), e))
		}
	}
}

func (r *reader) securityTo(s *securitySpec) func(string, *yaml.Node) {
	return func(path string, n *yaml.Node) {
		r.object(path, n, fields{
			"enabled": r.textTo(&s.enabled), "lifetime": r.textTo(&s.lifetime), "names": r.textsTo(&s.names),
			"changeable": r.textTo(&s.changeable), "open": r.textTo(&s.open), "rereads-ca": r.textTo(&s.rereadsCA),
		})
		if !s.enabled.given() {
			r.add(n.Line, path, "must have enabled")
		}
	}
}

// checkSecurity checks what certificates need of the rest of a service.yaml.
func (r *reader) checkSecurity(s *spec) {
	for _, t := range r.templates {
		if t.tls && !s.security.enabled.given() {
			r.add(t.line, t.path, "tls needs the key security at the top of the file")
		}
	}
	for i := range s.pods {
		p := &s.pods[i]
		if w := p.renewed; w.line != 0 && w.value != PlanRestart && p.command(w.value) == nil {
			r.add(w.line, "pods."+p.name+".renewed", "expected restart or a command, and there is no command %q%s", w.value, hint(w.value, podCommands(p)))
		}
	}
	for i := range s.plans {
		if p := &s.plans[i]; p.name == PlanRenew && s.security.enabled.given() {
			r.add(p.line, "plans."+p.name, "is the plan that renews certificates: choose another name")
		}
	}
}

var (
	loginName = lazy.Regexp(`^[A-Za-z0-9_-]+$`)
	hostLabel = lazy.Regexp(`^[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?$`)
)

func isLogin(s string) bool {
	return len(s) < 64 && s != dcos.OwnAuthority && loginName().MatchString(s)
}

func isHost(s string) bool {
	_, err := netip.ParseAddr(s)
	return err == nil || len(s) < 254 && !slices.ContainsFunc(strings.Split(s, "."), func(l string) bool { return len(l) > 63 || !hostLabel().MatchString(l) })
}

// distinctWords renders texts that each give any number of words.
func (r *renderer) distinctWords(all []text, most int, valid func(string) bool, expected string) (out []string) {
	for _, t := range all {
		for w := range strings.FieldsSeq(r.text(t)) {
			switch {
			case slices.Contains(out, w):
			case !valid(w):
				r.wrong(t, w, "%s", expected)
			case len(out) == most:
				r.wrong(t, w, "at most %d names", most)
			default:
				out = append(out, w)
			}
		}
	}
	return out
}

func (r *renderer) security() security {
	d, s := r.def, &r.def.spec.security
	out := security{
		enabled: r.flag(s.enabled), changeable: r.flag(s.changeable), rereadsCA: r.flag(s.rereadsCA),
		logins: r.distinctWords(d.spec.logins, maxLogins, isLogin, "the name of a login: up to 63 letters, digits, _ and -, and not "+dcos.OwnAuthority),
	}
	if s.enabled.given() && !out.enabled {
		advice := "the option security.enabled locks it"
		if !out.changeable {
			advice += ", but only at the installation"
		}
		out.warning = fmt.Sprintf("%s is open to the network, without encryption: %s", d.Config.Service, cmp.Or(cut(strings.Join(strings.Fields(r.text(s.open)), " ")), advice))
	}
	lifetime := r.duration(s.lifetime, defaultLifetime, minLifetime)
	if !out.enabled || !slices.ContainsFunc(d.spec.templates, func(t text) bool { return t.tls }) {
		return out
	}
	out.lifetime, out.names = lifetime, r.distinctWords(s.names, maxNames, isHost, "a host name or an IP address")
	for _, e := range d.Endpoints() {
		if vip, err := traffic.ParseVIP(e.VIP, d.Config.Service); err == nil {
			out.names = append(out.names, traffic.VIPHost(vip.Name))
		}
	}
	return out
}

// OpenWarning returns the line that tells that the service is not locked. It is "" if it is, or
// if its package does not say.
func (d *Definition) OpenWarning() string { return d.security.warning }

// OwnSecrets returns the names of the secrets that the service provides; see dcos.OwnPrefix.
func (d *Definition) OwnSecrets() []string {
	if d.certified() {
		return append([]string{dcos.OwnAuthority}, d.security.logins...)
	}
	return slices.Clone(d.security.logins)
}

func (d *Definition) certified() bool { return d.security.lifetime != 0 }

// checkLocking returns an error if an update turns security on or off, and the package cannot do that.
func checkLocking(before, after *Definition) error {
	if before.security.enabled == after.security.enabled || after.security.changeable {
		return nil
	}
	return fmt.Errorf("%w: the option security.enabled cannot be changed from %t to %t once %s has data: install a second service, and move the data there",
		dcos.ErrConflict, before.security.enabled, after.security.enabled, after.Config.Service)
}

// tls is the function that stands for a task's key, its certificate or the CA's.
func (r *renderer) tls(part string) (string, error) {
	fact := map[string]string{"key": dcos.FactKey, "cert": dcos.FactCertificate, "ca": dcos.FactAuthority}[part]
	switch {
	case fact == "":
		return "", fmt.Errorf("got %.20q, expected key, cert or ca", part)
	case !r.inFile && (!r.forClients || fact != dcos.FactAuthority):
		return "", errors.New("can only be in files, and ca also in client-files")
	case !r.def.certified():
		return "", nil
	}
	return markBegin + "fact:" + fact + markEnd, nil
}

// login is the function that stands for the password of a login.
func (r *renderer) login(name string) (string, error) {
	switch {
	case !r.inFile && !r.forClients:
		return "", errors.New("a password can only be in files and client-files, so that it is shown nowhere")
	case !slices.Contains(r.def.security.logins, name):
		return "", fmt.Errorf("logins does not list %.64q%s", name, hint(name, r.def.security.logins))
	}
	return markBegin + "login:" + name + markEnd, nil
}

// sealedLogin returns the password of a login. A package that is only being checked has none.
func (d *Definition) sealedLogin(name string) []byte {
	if sealed := d.Config.Secrets[dcos.OwnPrefix+name]; sealed != nil {
		return sealed
	}
	return []byte(dcos.OwnSecret(d.Config.Service, name))
}
