package agent

import (
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The checkpoint holds launches without their secrets. A process that runs does not need
// them again. For one that a restarted agent has yet to start, the hello asks the leader
// for the launch once more, and the process waits.

// withheld is the variable that marks a launch without its secrets. No process can have a
// variable of this name, so an earlier version of the agent refuses to start it, too.
const withheld = "secrets=withheld"

func isSecret(f dcos.LaunchFile) bool { return !f.Plain }

func changesInPlace(f dcos.LaunchFile) bool { return f.InPlace }

// hasSecrets reports whether the launch of one process holds secrets.
func hasSecrets(l *dcos.Launch) bool {
	return len(l.SecretEnv) > 0 || len(l.Logins) > 0 || slices.ContainsFunc(l.Files, isSecret)
}

// lacksSecrets reports whether the launch of one process came from the checkpoint, which
// does not have its secrets.
func lacksSecrets(l *dcos.Launch) bool {
	_, lacks := l.Env[withheld]
	return lacks
}

// launches returns a launch and those of its containers.
func launches(l *dcos.Launch) []*dcos.Launch {
	all := []*dcos.Launch{l}
	for i := range l.Containers {
		all = append(all, &l.Containers[i].Launch)
	}
	return all
}

// copyOf returns a launch whose fields, and those of its containers, may be replaced.
func copyOf(l *dcos.Launch) *dcos.Launch {
	out := *l
	out.Containers = slices.Clone(l.Containers)
	return &out
}

// withoutSecrets returns a launch as the checkpoint holds it.
func withoutSecrets(l *dcos.Launch) *dcos.Launch {
	if !slices.ContainsFunc(launches(l), hasSecrets) {
		return l
	}
	l = copyOf(l)
	for _, p := range launches(l) {
		if hasSecrets(p) {
			env := map[string]string{withheld: ""}
			maps.Copy(env, p.Env)
			p.Env, p.SecretEnv, p.Logins, p.Files = env, nil, nil, nil
		}
	}
	return l
}

// helloVersion returns the version of a task for the hello. The leader sends the launch
// of a task whose version is not the one that it expects.
func (t *task) helloVersion() dcos.Version {
	if t.rec.State != dcos.TaskRunning && slices.ContainsFunc(launches(t.rec.Launch), lacksSecrets) {
		return 0
	}
	return t.rec.Launch.Version
}

// takeSecrets gives a task the secrets of a launch that was sent again: processes that
// wait for them start, and files that change in place do so.
func (c *Core) takeSecrets(now time.Time, t *task, l *dcos.Launch) {
	from := launches(l)
	if len(l.Containers) != len(t.rec.Launch.Containers) {
		return
	}
	waited := false
	t.rec.Launch = copyOf(t.rec.Launch)
	for i, p := range launches(t.rec.Launch) {
		if lacksSecrets(p) {
			p.Env, waited = maps.Clone(p.Env), true
			delete(p.Env, withheld)
		}
		p.SecretEnv, p.Logins, p.Files = from[i].SecretEnv, from[i].Logins, from[i].Files
	}
	c.updateFiles(t)
	if waited {
		c.advance(now, t)
	}
}

// updateFiles brings the files that change in place up to date. The effects are held, so
// that they follow a start that is.
func (c *Core) updateFiles(t *task) {
	for _, l := range launches(t.rec.Launch) {
		if slices.ContainsFunc(l.Files, changesInPlace) {
			c.hold(UpdateFiles{Task: l.Task, Files: l.Files})
		}
	}
}

func (c *Core) onFilesNotUpdated(ev FilesNotUpdated) {
	if t, _ := c.find(ev.Task); t != nil && !t.ended() {
		c.do(Note{Text: "a task still has the old value of a secret; will retry", Task: ev.Task, Why: ev.Err.Error()})
		c.outdated[t.id()] = t
	}
}

// updateFilesAgain repeats updates that have failed. It is called with each beat: a new
// session brings the launches again anyway.
func (c *Core) updateFilesAgain() {
	for _, id := range sortedKeys(c.outdated) {
		c.updateFiles(c.outdated[id])
	}
	clear(c.outdated)
}
