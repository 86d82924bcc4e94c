package service

import (
	"bytes"
	"maps"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// followSecrets returns the command that gives a service a new configuration if a secret that
// its options name has another value by now, and otherwise nil. The plan for updates does the
// rest.
func followSecrets(v state.View, s *dcos.Service) state.Command {
	target, ok := v.ServiceConfig(s.ID, s.Target)
	if !ok {
		return nil
	}
	next := newerSecrets(v, target)
	if next == nil {
		return nil
	}
	cfg := *target
	cfg.Secrets = next
	cmd, err := Configure(v, s.ID, cfg, nil)
	if err != nil {
		return nil // it is being uninstalled, or runs once and keeps its values
	}
	return cmd
}

// newerSecrets returns the secret options of a configuration with their present values, or nil if it has those.
func newerSecrets(v state.View, cfg *dcos.ServiceConfig) (next map[string][]byte) {
	for option, id := range cfg.NamedSecrets() {
		if row, ok := v.Secret(id); ok && !bytes.Equal(row.AsOption(), cfg.Secrets[option]) {
			if next == nil {
				next = maps.Clone(cfg.Secrets)
			}
			next[option] = row.AsOption()
		}
	}
	return next
}
