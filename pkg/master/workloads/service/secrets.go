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
	var next map[string][]byte
	for option, id := range target.NamedSecrets() {
		if row, ok := v.Secret(id); ok && !bytes.Equal(row.AsOption(), target.Secrets[option]) {
			if next == nil {
				next = maps.Clone(target.Secrets)
			}
			next[option] = row.AsOption()
		}
	}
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
