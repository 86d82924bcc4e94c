package dispatch

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
)

// addFiles adds the files and secrets of an app to its launch, with what its service knows.
func (c *Core) addFiles(l *dcos.Launch, app *dcos.App, node *dcos.Node) error {
	var racks map[string]string
	if s, ok := c.view.Service(app.Owner()); ok {
		racks = s.Racks
	}
	identity, err := c.identity(l.Task, app, node)
	if err == nil {
		err = launch.Files(l, app, node, racks, identity, c.openSecret)
	}
	if err == nil {
		err = launch.Secrets(l, app, func(ref dcos.SecretRef) ([]byte, error) { return c.secretValue(app.ID, ref) })
	}
	if err != nil {
		return contentError{err}
	}
	return nil
}

// contentError says why a file or a secret cannot be added to a launch. A task that runs
// has them already.
type contentError struct{ error }
