package dispatch

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// UseKeys tells the core where to get the keys that open secrets. Without them, tasks with
// secrets fail.
func (c *Core) UseKeys(keys func() Keys) { c.keys = keys }

// secretValue returns the current value of a secret, as the tasks of an app get it.
func (c *Core) secretValue(app dcos.AppID, ref dcos.SecretRef) ([]byte, error) {
	if c.keys == nil {
		return nil, errNoKeys
	}
	if ref.Sealed != "" {
		return secret.OpenInline(c.keys(), ref)
	}
	if ref.Folder != "" {
		key, err := secret.FolderKey(c.view, c.keys(), ref.RecoveryKey, ref.Folder)
		if err != nil {
			return nil, err
		}
		return key.Bytes(), nil
	}
	return secret.Value(c.view, c.keys(), app, ref.ID())
}

// filesChangedAt returns the last change of a secret that a task has as a file which
// changes in place, or 0 if it has none. A renewal of its certificate raises the result too.
func (c *Core) filesChangedAt(id dcos.TaskID) dcos.Index {
	t, ok := c.view.Task(id)
	if !ok {
		return 0
	}
	app, ok := c.view.AppVersion(t.App, t.Version)
	if !ok {
		return 0
	}
	at := c.secretFilesChangedAt(app)
	if certs := c.certificatesOf(app); certs != nil && (app.Pod.HasFact(dcos.FactCertificate) || app.Pod.HasFact(dcos.FactAuthority)) {
		at += dcos.Index(certs.Issued)
	}
	return at
}

func (c *Core) secretFilesChangedAt(app *dcos.App) dcos.Index {
	if len(app.Secrets) == 0 {
		return 0
	}
	var last dcos.Index
	inPlace, missing := false, false
	for _, u := range app.SecretUses() {
		ref := app.Secrets[u.Key]
		changes := u.Form == dcos.SecretFile && ref.InPlace
		s, ok := c.view.Secret(ref.ID())
		if inPlace, missing = inPlace || changes, missing || !ok && ref.Stored(); ok && changes {
			last = max(last, s.Changed)
		}
	}
	if inPlace && missing {
		return secretMissing
	}
	return last
}

// secretMissing stands for the time while no launch can be made, so that one is sent when
// the secret is back. No secret has changed at this index: it created the cluster.
const secretMissing dcos.Index = 1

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
