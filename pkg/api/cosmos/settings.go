package cosmos

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// settings are the checked options of a service.
type settings struct {
	config dcos.ServiceConfig
	user   []byte // what the user has chosen, without secrets
	small  string // a note if the smallest form was chosen, or ""
	open   string // a note if the service is not locked, or ""
}

// newSettings returns the settings for a new service. On a cluster with a single
// machine, the package's smallest form replaces the defaults.
func (s *server) newSettings(r *request, v state.View, p *catalog.Package, user []byte, appID string) (settings, error) {
	chosen, err := decodeOptions(user)
	if err != nil {
		return settings{}, err
	}
	small := ""
	if nodes := countNodes(v); nodes == 1 {
		doc, err := service.SmallOptions(p.Service)
		if err != nil {
			return settings{}, err
		}
		least, err := decodeOptions(doc)
		if err != nil {
			return settings{}, err
		}
		if len(least) > 0 {
			small = fmt.Sprintf("this cluster has a single machine: %s is installed in its smallest form, which survives no failure", p.Name)
			chosen = catalog.MergeOptions(least, chosen)
		}
	}
	set, err := s.settingsOf(r, v, p, chosen, nil)
	if err != nil {
		return set, err
	}
	set.small = small
	var named struct{ Service struct{ Name string } }
	if err := json.Unmarshal(set.config.Options, &named); err != nil {
		return set, fmt.Errorf("%w: options: %w", dcos.ErrInvalid, err)
	}
	if set.config.Service, err = dcos.ParseAppID(cmp.Or(appID, named.Service.Name, p.Name)); err == nil {
		err = s.secure(v, &set, nil)
	}
	return set, err
}

func countNodes(v state.View) int {
	n := 0
	for range v.Nodes() {
		n++
	}
	return n
}

// settingsOf checks options against a package's schema. Secret options that are not given
// keep their value from the configuration before, if there is one. Those that name a secret stay
// among the user's options.
func (s *server) settingsOf(r *request, v state.View, p *catalog.Package, chosen map[string]any, before *dcos.ServiceConfig) (settings, error) {
	old, omitted := map[string]string{}, map[string]bool{}
	if before != nil {
		for _, path := range slices.Sorted(maps.Keys(before.Secrets)) {
			if _, _, named := dcos.SplitOption(before.Secrets[path]); named || !p.IsSecret(path) {
				continue // a version for which it is no secret would store it in clear
			}
			plain, err := s.ClusterKeys().Open(auth.ForServices, before.Secrets[path])
			if err != nil {
				return settings{}, fmt.Errorf("secret option %s: %w", path, err)
			}
			old[path] = string(plain)
			omitted[path] = addOption(chosen, strings.Split(path, "."), string(plain))
		}
	}
	doc, err := json.Marshal(chosen)
	if err != nil {
		return settings{}, err
	}
	merged, secrets, err := p.Options(doc)
	if err != nil {
		return settings{}, err
	}
	out := settings{config: dcos.ServiceConfig{Package: p.Name, Version: p.Version, Spec: p.Service, Scripts: p.Scripts, Options: merged}}
	for _, path := range slices.Sorted(maps.Keys(secrets)) {
		var sealed []byte
		id, named := catalog.NamedSecret(secrets[path])
		switch plain, known := old[path]; {
		case named:
			sealed, err = namedOption(r, v, path, id)
		case known && !omitted[path] && !s.Guesses.allow(v, before, path, plain, secrets[path]):
			api.Warn(r.w, fmt.Sprintf("option %s counts as changed, whatever its value: it has been compared with too many others; leave it out to keep it", path))
			sealed, err = s.seal(secrets[path])
		case known && plain == secrets[path]:
			sealed = before.Secrets[path] // a new seal would look like a change of the process
		default:
			sealed, err = s.seal(secrets[path])
		}
		if err != nil {
			return settings{}, err
		}
		if !named {
			removeOption(chosen, strings.Split(path, "."))
		}
		if out.config.Secrets == nil {
			out.config.Secrets = map[string][]byte{}
		}
		out.config.Secrets[path] = sealed
	}
	if out.user, err = json.Marshal(chosen); err == nil && before != nil {
		out.config.Service = before.Service
		err = s.secure(v, &out, before.Secrets)
	}
	return out, err
}

// namedOption returns the sealed value for an option that names a secret.
func namedOption(r *request, v state.View, option string, id dcos.SecretID) ([]byte, error) {
	if err := api.MayKnowSecret(r.http, id); err != nil {
		return nil, fmt.Errorf("the option %s uses the secret %s: %w", option, id, err)
	}
	row, ok := v.Secret(id)
	if !ok {
		return nil, problem.Reason{
			Kind: problem.Undefined, Subject: string(id), What: fmt.Sprintf("option %s names the secret %s, which does not exist", option, id),
			Cure: fmt.Sprintf("set it with `dcos secret set %s`", id),
		}.Invalid()
	}
	return row.AsOption(), nil
}

func (s *server) seal(plain string) ([]byte, error) {
	return s.ClusterKeys().Seal(auth.ForServices, []byte(plain), rand.Reader)
}

// newValues makes the values that a service has from its installation on.
func (s *server) newValues(cfg *dcos.ServiceConfig) (map[string]string, error) {
	def, err := service.Open(cfg)
	if err != nil {
		return nil, err
	}
	out := map[string]string{}
	for name, kind := range def.NewValues() {
		random := make([]byte, 16)
		if _, err := io.ReadFull(rand.Reader, random); err != nil {
			return nil, fmt.Errorf("random value %s: %w", name, err)
		}
		switch kind {
		case "uuid":
			random[6], random[8] = random[6]&0x0f|0x40, random[8]&0x3f|0x80 // version 4, variant 1
			out[name] = fmt.Sprintf("%x-%x-%x-%x-%x", random[:4], random[4:6], random[6:8], random[8:10], random[10:])
		case service.ValueScheme:
			out[name] = s.Masters.Scheme
		case service.ValueAddress:
			out[name] = s.Masters.Host
		case service.ValueCA:
			out[name] = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.ClusterKeys().CA.Cert().Raw}))
		case "base64":
			out[name] = base64.RawURLEncoding.EncodeToString(random)
		case "password":
			sealed, err := s.seal(base64.RawURLEncoding.EncodeToString(random))
			if err != nil {
				return nil, err
			}
			out[name] = base64.StdEncoding.EncodeToString(sealed)
		default:
			return nil, fmt.Errorf("%w: package %s: value %s has the unknown kind %q", dcos.ErrInvalid, cfg.Package, name, kind)
		}
	}
	return out, nil
}

// decodeOptions decodes a user's options, which may be empty. Numbers keep their
// notation.
func decodeOptions(doc []byte) (map[string]any, error) {
	out := map[string]any{}
	if len(bytes.TrimSpace(doc)) == 0 {
		return out, nil
	}
	d := json.NewDecoder(bytes.NewReader(doc))
	d.UseNumber()
	if err := d.Decode(&out); err != nil || out == nil {
		return nil, &apiError{typ: "JsonSchemaMismatch", message: "options: expected a JSON object"}
	}
	return out, nil
}

// addOption sets an option unless it is set. It changes nothing if a part of the path
// is no object.
func addOption(in map[string]any, path []string, value any) (added bool) {
	name := path[0]
	_, set := in[name]
	if len(path) == 1 {
		if !set {
			in[name] = value
		}
		return !set
	}
	if !set {
		in[name] = map[string]any{}
	}
	below, ok := in[name].(map[string]any)
	return ok && addOption(below, path[1:], value)
}

// removeOption removes an option, and the objects that are empty without it.
func removeOption(from map[string]any, path []string) {
	below, ok := from[path[0]].(map[string]any)
	if len(path) == 1 || !ok {
		delete(from, path[0])
		return
	}
	if removeOption(below, path[1:]); len(below) == 0 {
		delete(from, path[0])
	}
}
