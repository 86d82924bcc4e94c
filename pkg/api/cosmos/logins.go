package cosmos

import (
	"crypto/rand"
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// secure adds the secrets that a service provides to its settings. The state creates the missing
// ones together with the configuration. before are the secrets of the present one.
func (s *server) secure(v state.View, set *settings, before map[string][]byte) error {
	cfg := &set.config
	def, err := service.Open(cfg)
	if err != nil {
		return err
	}
	set.open = def.OpenWarning()
	for _, name := range def.OwnSecrets() {
		if cfg.Secrets == nil {
			cfg.Secrets = map[string][]byte{}
		}
		key := dcos.OwnPrefix + name
		if cfg.Secrets[key], err = s.ownSecret(v, cfg.Service, name, before[key]); err != nil {
			return err
		}
	}
	return nil
}

// ownSecret returns a secret that a service provides, as an option.
func (s *server) ownSecret(v state.View, of dcos.AppID, name string, before []byte) (_ []byte, err error) {
	id, keys := dcos.OwnSecret(of, name), s.ClusterKeys()
	row, exists := v.Secret(id)
	var made state.SetSecret
	switch {
	case !exists && before != nil: // removed by force, but the instances still have it
		return before, nil
	case exists && (name != dcos.OwnAuthority || before != nil):
		return row.AsOption(), nil
	case name == dcos.OwnAuthority:
		var ca string
		if ca, err = keys.ServiceAuthority(of); err != nil {
			return nil, err
		}
		if secret.Holds(v, keys, id, []byte(ca)) {
			return row.AsOption(), nil
		}
		if exists {
			return nil, fmt.Errorf("%w: %s keeps the certificate of its CA in the secret %s, which holds something else: remove that secret, or take another id", dcos.ErrConflict, of, id)
		}
		made, err = secret.Set(keys, id, []byte(ca), rand.Reader)
	default:
		made, err = secret.Generate(keys, id, 0, rand.Reader)
	}
	return (&dcos.Secret{ID: id, Versions: []dcos.SecretVersion{{Sealed: made.Sealed}}}).AsOption(), err
}

// notes returns what the user should know about a new service.
func (set *settings) notes() (out []string) {
	for _, note := range []string{set.small, set.open} {
		if note != "" {
			out = append(out, note)
		}
	}
	return out
}

// newSecrets returns the sentences of a dry run about the secrets that a configuration creates.
func newSecrets(v state.View, cfg *dcos.ServiceConfig) (out []string) {
	for id := range cfg.OwnSecrets() {
		if _, ok := v.Secret(id); !ok {
			out = append(out, "create the secret "+string(id))
		}
	}
	return out
}
