package sim

import (
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// In some runs every app of the users has a variable from a secret whose value keeps changing.
const (
	rotated         dcos.SecretID = "/rotated"
	rotatedVariable string        = "ROTATED"
)

// withRotated gives a definition the variable.
func (c *client) withRotated(def *dcos.App) {
	if c.w.rules.rotates {
		def.Secrets = map[string]dcos.SecretRef{"r": {Source: string(rotated)}}
		def.SecretEnv = map[string]string{rotatedVariable: "r"}
	}
}

// rotate sets, removes and restores the secret until the faults are over. It is missing at first.
// The last change is made among faults, so nothing but the scheduler makes up for a lost restart.
func (c *client) rotate(n uint64) {
	w := c.w
	if !w.rules.rotates {
		return
	}
	w.after(w.rng.between(time.Second, 20*time.Second), "user changes a secret", 0, func() {
		if w.calm {
			return
		}
		var cmd state.Command = state.SetSecret{ID: rotated, Sealed: fmt.Append(nil, "value ", n)}
		switch w.rng.below(8) {
		case 0:
			cmd = state.RemoveSecret{ID: rotated, Force: true}
		case 1:
			cmd = state.RestoreSecret{ID: rotated, Version: 1 + uint64(w.rng.below(int(n)))}
		}
		c.send(cmd, func(state.Item, error) {})
		c.rotate(n + 1)
	})
}

// keepRotated makes the missing secret after the faults, once the status asks for it or no app
// waits for anything. A removal may still be on its way.
func (c *client) keepRotated() {
	w := c.w
	if !w.rules.rotates {
		return
	}
	w.after(time.Second, "user looks for a secret", 0, func() {
		if m := w.aLeader(); m != nil {
			v := m.store.View()
			if _, ok := v.Secret(rotated); !ok && (secretShown(v) || w.check.appsUnrest(v) == "") {
				c.send(state.SetSecret{ID: rotated, Sealed: []byte("the last value"), Mode: state.PutCreate}, func(state.Item, error) {})
			}
		}
		c.keepRotated()
	})
}

// rotationUnrest names a process that does not have the current value. Only a user's cancel,
// or the return of a careful app, may leave one (docs/reference/secrets.md#change-a-value).
func (c *checker) rotationUnrest(v state.View) string {
	if !c.w.rules.rotates {
		return ""
	}
	s, ok := v.Secret(rotated)
	if !ok {
		return "the secret is missing"
	}
	for _, m := range c.w.machines {
		for k := range v.TasksOn(m.id) {
			row, _ := v.App(k.App)
			p := m.find(k.ID)
			if row.App.Pod != nil {
				p = m.find(dcos.ContainerTaskID(k.ID, serve))
			}
			if p == nil || len(row.App.SecretEnv) == 0 || v.Outdated(row, k) || row.App.Rollback != nil && row.RestartAt >= s.Changed {
				continue
			}
			if want := string(s.Current().Sealed); p.rotated != want {
				return fmt.Sprintf("task %s runs with %q, but its secret has %q", k.ID, p.rotated, want)
			}
		}
	}
	return ""
}
