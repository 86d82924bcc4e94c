package dispatch

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// secretValue returns the current value of a secret, as tasks get it.
func (c *Core) secretValue(id dcos.SecretID) ([]byte, error) {
	s, ok := c.view.Secret(id)
	if !ok {
		return nil, c.view.NoSecret(id)
	}
	value, err := c.openValue(id, s.Current().Sealed)
	if err != nil || !id.Encoded() {
		return value, err
	}
	if value, err = base64.StdEncoding.DecodeString(strings.TrimSpace(string(value))); err != nil {
		return nil, fmt.Errorf("%w: secret %s is not base64, as its name says: set it again", dcos.ErrInvalid, id)
	}
	return value, nil
}

// filesChangedAt returns the last change of a secret that a task has as a file which
// changes in place, or 0 if it has none.
func (c *Core) filesChangedAt(id dcos.TaskID) dcos.Index {
	t, ok := c.view.Task(id)
	if !ok {
		return 0
	}
	app, ok := c.view.AppVersion(t.App, t.Version)
	if !ok || len(app.Secrets) == 0 {
		return 0
	}
	var last dcos.Index
	for _, u := range app.SecretUses() {
		if ref := app.Secrets[u.Key]; u.Form == dcos.SecretFile && ref.InPlace {
			if s, ok := c.view.KeptSecret(ref.ID()); ok {
				last = max(last, s.Changed)
			}
		}
	}
	return last
}

// touchHoldersOfFiles adds the nodes with files that change in place to both sets.
func (c *Core) touchHoldersOfFiles(tasks, touched map[dcos.NodeID]bool) {
	for _, s := range c.sessions {
		if len(s.files) > 0 {
			tasks[s.node()], touched[s.node()] = true, true
		}
	}
}

// withNewFiles returns again with those tasks of want whose files have changed since their
// launch was last sent in this session, unless run has them. A new session thus repeats
// every such launch, and nobody has to remember what an agent has missed.
func (c *Core) withNewFiles(s *session, want, run, again []wire.TaskRef) []wire.TaskRef {
	told := s.files
	s.files = nil
	for _, t := range want {
		at := c.filesChangedAt(t.ID)
		if at == 0 {
			continue
		}
		if s.files == nil {
			s.files = make(map[dcos.TaskID]dcos.Index)
		}
		s.files[t.ID] = at
		same := func(r wire.TaskRef) bool { return r.ID == t.ID }
		if told[t.ID] != at && c.mayLaunch(s, t.ID) && !slices.ContainsFunc(run, same) && !slices.ContainsFunc(again, same) {
			again = append(again, t)
		}
	}
	return again
}
