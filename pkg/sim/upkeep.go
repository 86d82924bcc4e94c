package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/state"
)

// upkeepTime is added to the phase without faults, for a whole rotation and the next snapshot.
const upkeepTime = 30 * time.Second

// upkeepEvents are the names of what must happen in runs with upkeep.
var upkeepEvents = []string{
	"keys rotated", "rotation taken over", "rotation restored", "secret resealed",
	"session renewed", "session of a dropped user ended", "refresh token lost", "provider down", "scheduled snapshot saved",
}

// upkeep rotates the keys again and again, while people sign on and snapshots are saved. It needs a
// run of its own: a rotation revokes the join tokens that other runs write, and needs real seals.
type upkeep struct {
	keys     *keyring
	provider *identityProvider
	archive  archive
}

// keepsUp has restores from snapshots, but not the recovery of a lagging master, which may need the keys of another one.
func (r *rules) keepsUp() {
	r.onlyApps(upkeepTime)
	r.upkeep, r.store, r.faults = true, false, append(r.faults, restoreFaults[0])
}

func newUpkeep(w *world) *upkeep {
	return &upkeep{keys: newKeyring(w), provider: newIdentityProvider(w), archive: archive{w: w}}
}

func (u *upkeep) begin(w *world) {
	w.repeat(250*time.Millisecond, 750*time.Millisecond, "masters follow the keys", u.keys.spread)
	w.atLeader(10*time.Second, "user rotates the keys", u.keys.operate)
	w.atLeader(5*time.Second, "user seals a secret", u.keys.setSecret)
	w.atLeader(time.Second, "people come and go", u.provider.operate)
	w.atLeader(2*time.Second, "user schedules snapshots", u.archive.operate)
}

// applied checks a commit that m is the first to apply.
func (u *upkeep) applied(m *master, c state.Commit) {
	u.keys.applied(m, c)
	u.provider.applied(c.View)
}

// restored continues from a snapshot, with m as the only master.
func (u *upkeep) restored(m *master, v state.View) {
	u.keys.restored(m, v)
	u.provider.sessions = slices.Collect(v.SignOnSessions())
}

func (u *upkeep) unrest(v state.View) string {
	if u == nil {
		return ""
	}
	return cmp.Or(u.keys.unrest(v), u.provider.unrest(v), u.archive.unrest(v))
}

// atLeader repeats a request that the leader handles. It proposes the command of decide, unless that is nil.
func (w *world) atLeader(mean time.Duration, what string, decide func(*master, state.View) state.Command) {
	w.repeat(mean/2, 3*mean/2, what, func() {
		l := w.aLeader()
		if l == nil {
			return
		}
		l.read(func(v state.View, err error) {
			if err != nil {
				return
			}
			if cmd := decide(l, v); cmd != nil {
				l.propose(state.Origin{}, []state.Command{cmd}, func(state.Result, error) {})
			}
		})
	})
}

// sure returns the result of a call that no fault can make fail.
func sure[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
