package service

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
)

// clientFile matches the names of files for clients. They have a dot, so that they are
// never those of endpoints.
var clientFile = lazy.Regexp(`^[A-Za-z0-9_-]{1,64}(\.[A-Za-z0-9_-]{1,64}){1,3}$`)

func checkClientFile(name string) string {
	if !clientFile().MatchString(name) {
		return fmt.Sprintf("got the name %.64q, expected one such as client.conf", name)
	}
	return ""
}

// authorityFile is the file for clients that every service with certificates has.
const authorityFile = "ca.crt"

func (d *Definition) clientFiles() []pair {
	all := d.spec.clientFiles
	if !d.certified() || slices.ContainsFunc(all, func(f pair) bool { return f.key == authorityFile }) {
		return all
	}
	return append(slices.Clip(all), pair{authorityFile, text{source: markBegin + "fact:" + dcos.FactAuthority + markEnd}})
}

func (d *Definition) clientParts(s *dcos.Service, t text) ([]dcos.FilePart, error) {
	r := d.renderer(map[string]any{"ports": d.portNumbers(s)})
	r.forClients = true
	parts := r.parts(t, r.text(t))
	return parts, r.err()
}

// ClientFiles returns the names of the files that clients of the service need, in the
// order of the package. Those that the options leave blank are not among them.
func (d *Definition) ClientFiles() []string {
	out := []string{}
	for _, f := range d.clientFiles() {
		parts, err := d.clientParts(&dcos.Service{}, f.value)
		if err != nil || slices.ContainsFunc(parts, func(p dcos.FilePart) bool { return p.Text == "" || strings.TrimSpace(p.Text) != "" }) {
			out = append(out, f.key)
		}
	}
	return out
}

// ClientFile renders a file for clients without keys: it has neither passwords nor the CA.
// The error is a *SpecError, or wraps dcos.ErrNotFound.
func (d *Definition) ClientFile(s *dcos.Service, name string) (string, error) {
	return d.FilledClientFile(s, name, func(dcos.AppID) (string, error) { return "", nil }, nil)
}

// FilledClientFile is ClientFile with the certificate that authority returns, and the passwords
// that open decrypts. If open is nil, the file names their secrets instead.
func (d *Definition) FilledClientFile(s *dcos.Service, name string, authority func(dcos.AppID) (string, error), open func(sealed []byte) ([]byte, error)) (string, error) {
	all := d.clientFiles()
	at := slices.IndexFunc(all, func(f pair) bool { return f.key == name })
	if at < 0 {
		return "", fmt.Errorf("%w: service %s has no file %.80q for clients", dcos.ErrNotFound, s.ID, name)
	}
	parts, err := d.clientParts(s, all[at].value)
	file, facts := dcos.File{Parts: parts}, map[string]string{}
	if err == nil && file.HasFact(dcos.FactAuthority) {
		facts[dcos.FactAuthority], err = authority(s.ID)
	}
	if err != nil {
		return "", err
	}
	for i, p := range parts {
		if id, _, _ := dcos.SplitOption(p.Secret); p.Secret != nil && open == nil {
			parts[i] = dcos.FilePart{Text: "<secret " + string(id) + ">"}
		}
	}
	out, err := launch.FileText(&file, facts, open)
	return string(out), err
}
