package node

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/state"
)

// canRun is api.State.CanRun.
func (m *master) canRun(v state.View, a *dcos.App) error {
	if m.devWithoutRoot() {
		if err := m.canRunWithoutRoot(v, a); err != nil {
			return err
		}
	}
	return secret.CheckApp(v, m.files.secrets(), a)
}
