package state

import (
	"cmp"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Disks and the targets of backups know more than masters that were restored. This file says what
// such masters doubt, and what waits for an answer. survey_report.go takes the answers in.

// BeginSurvey records that the state is older than the disks and the targets of backups.
type BeginSurvey struct{}

func (BeginSurvey) isCommand() {}

// RestoreInDoubt is the problem of a restore of volumes that must neither fill nor destroy them.
const RestoreInDoubt = "the masters were restored meanwhile, so it is not tried again: its volumes may be half filled, or hold newer data. " +
	"Remove its pod, which keeps them; then add the app to use them, or destroy them and restore again"

// AfterRestore returns the commands with which a state goes on when later entries may be lost.
func (v View) AfterRestore() (cmds []Command) {
	if v.justRecovered() { // its restores are new, but a machine with data may have survived
		return []Command{BeginSurvey{}}
	}
	for m := range v.VolumeMoves() {
		if !m.Ended() {
			const why = "the masters were restored, and the move may have ended since their snapshot"
			cmds = append(cmds, AdvanceVolumeMove{Home: m.Home, Round: m.Round, Phase: m.Phase, Bytes: m.Bytes, Why: why, Doubt: CopyAhead})
		}
	}
	for old := range v.VolumeRestores() {
		r := *old
		if r.Pod != "" {
			cmds = append(cmds, DeleteApp{App: r.Pod, Force: true})
		}
		r.Pod, r.Problem, r.ProblemAt = "", RestoreInDoubt, v.Time()
		cmds = append(cmds, PutRestore{Restore: r})
	}
	for r := range v.Refills() {
		if r.Home != "" && r.FilledAt == 0 { // its app may have run there since
			cmds = append(cmds, PutRefill{Refill: r.Anew(), Doubt: true})
		}
	}
	if v.t.cluster.ID != "" && v.CheckLevel(BeginSurvey{}) == nil {
		cmds = append(cmds, BeginSurvey{})
	}
	return cmds
}

func (x *txn) beginSurvey(BeginSurvey) error {
	v, info := View{x.t}, x.t.cluster
	info.Restored, info.RestoredTo = x.t.index, x.t.time
	x.setCluster(info)
	for _, n := range slices.Collect(v.Nodes()) {
		switch {
		case n.Spot(): // it gets no volumes
		case n.State == dcos.NodeLost:
			x.setSurvey(n, max(n.Survey, dcos.SurveyOpen))
		default:
			x.setSurvey(n, dcos.SurveyAwaited)
		}
	}
	for _, old := range slices.Collect(v.Volumes()) {
		if vol := *old; vol.Dropped {
			vol.Finding = vol.Finding&^dcos.VolumeMissing | dcos.VolumeDoubted
			x.setVolume(old, &vol)
		}
	}
	for _, old := range slices.Collect(v.Origins()) {
		if m := *old; m.Expires != 0 { // a later apply may have made it permanent
			m.Expires = 0
			originRows.put(x, &m)
		}
	}
	if v.justRecovered() { // its series are new too
		return nil
	}
	for _, old := range slices.Collect(v.AllSeries()) {
		s := *old
		s.Behind, s.Era, s.Revision = s.Begun+1, x.t.index, s.Revision+1
		backupRows.put(x, &s)
	}
	return nil
}

func (x *txn) setSurvey(old *dcos.Node, to dcos.Survey) {
	if n := *old; n.Survey != to {
		n.Survey = to
		put(x, TableNodes, &x.t.nodes, string(n.ID), &n)
	}
}

// Restored returns the index of the last BeginSurvey, or 0.
func (v View) Restored() dcos.Index { return v.t.cluster.Restored }

// surveyOf returns what is to be asked of a node that registers. One that seems new may have joined
// after the snapshot.
func (v View) surveyOf(n *dcos.Node) dcos.Survey {
	if v.Restored() == 0 {
		return dcos.Surveyed
	}
	if old, ok := v.Node(n.ID); ok {
		if old.Survey == dcos.SurveyOpen && old.State == dcos.NodeLost { // it can answer now
			return dcos.SurveyAwaited
		}
		return old.Survey
	}
	if n.Rented != nil {
		if p, ok := v.Pool(n.Rented.Pool); ok && p.Installed() && !p.Spot { // its disks outlast rentals, and work waits for it
			return dcos.SurveyAwaited
		}
		if r, ok := v.Rental(n.Rented.Rental); ok && r.AskedAt > v.t.cluster.RestoredTo {
			return dcos.Surveyed
		}
	}
	return dcos.SurveyOpen
}

// Unsurveyed reports whether the end of a rented machine could destroy volumes that restored masters
// do not know. An operator agrees to that by decommissioning its node.
func (v View) Unsurveyed(r *dcos.Rental) bool {
	p, ok := v.Pool(r.Pool)
	if v.Restored() == 0 || !ok || p.Spot || p.Installed() || r.Phase == dcos.RentalReturning {
		return false
	}
	if n, ok := v.NodeOfRental(r); ok {
		return n.Survey != dcos.Surveyed && (n.Drain == nil || !n.Drain.Remove || answersSoon(n))
	}
	// It may have been started, and have joined since. Its tag finds it; a group's machines have none.
	return r.AskedAt <= v.t.cluster.RestoredTo && (r.Instance != "" || !p.Provider.Grouped())
}

// Awaited reports whether instances wait for a node's survey. Decommissioning a silent node ends that.
func Awaited(n *dcos.Node) bool { return n.Survey == dcos.SurveyAwaited }

// MayDestroy reports whether a volume's node can be told to destroy it. An order from before a
// restore waits for the node's full answer, however late, or for an operator to repeat it.
func (v View) MayDestroy(vol *dcos.Volume) bool {
	if !vol.Dropped {
		return false
	}
	n, ok := v.Node(vol.Node)
	return !ok || n.Survey == dcos.Surveyed || !Awaited(n) && !vol.Finding.Has(dcos.VolumeDoubted)
}

func answersSoon(n *dcos.Node) bool { return Awaited(n) && n.State == dcos.NodeActive }

// MayHaveNewer returns a node that must be asked before an instance of an app starts in a home, or
// with nil on empty volumes. It returns nil if there is none.
func (v View) MayHaveNewer(app dcos.AppID, h *Home) *dcos.Node {
	if v.Restored() == 0 || h == nil && v.wantsBackup(app) {
		return nil
	}
	if h != nil {
		if m := v.Moving(h.ID); m != nil && m.Doubt == CopyAhead {
			if n, ok := v.Node(m.To); ok && n.Survey != dcos.Surveyed {
				return n
			}
		}
	}
	var silent *dcos.Node
	for n := range v.Nodes() {
		if answersSoon(n) {
			return n
		} else if Awaited(n) {
			silent = cmp.Or(silent, n)
		}
	}
	if h != nil && !h.Has(dcos.VolumeSent) && !v.mayBeReplaced(h) { // one dead machine must not stop all databases
		return nil
	}
	return silent
}

// mayBeReplaced reports whether a service would start on a home that the snapshot lacks, or has
// without a task. Services replace such volumes routinely, and the wait stops nothing that ran then.
func (v View) mayBeReplaced(h *Home) bool {
	row, ok := v.App(h.App)
	wasDown := !h.InUse && h.freedAt <= v.t.cluster.RestoredTo
	return ok && row.App.OwnerKeepsVolumes() && (h.stray() || wasDown) && !v.wantsBackup(h.App)
}

// wantsBackup reports whether a user has asked the restored masters to take an app's data from a backup.
// A restore that was under way in their snapshot may have ended long ago.
func (v View) wantsBackup(app dcos.AppID) bool {
	for r := range v.VolumeRestores() {
		if Within(app, r.App.ID) {
			return r.Problem != RestoreInDoubt
		}
	}
	for id := range v.Restores() {
		if s, ok := v.Service(id); ok && Within(app, id) {
			return s.CreatedAt > v.t.cluster.RestoredTo
		}
	}
	return false
}

// Has reports whether a survey has made a finding about one of the home's volumes.
func (h *Home) Has(f dcos.Finding) bool {
	return slices.ContainsFunc(h.Volumes, func(vol *dcos.Volume) bool { return vol.Finding.Has(f) })
}

// stray reports whether the home is that of a forgotten instance, and no task has had it since it was found.
func (h *Home) stray() bool {
	return strings.HasPrefix(h.Instance, forgotten) && h.Has(dcos.VolumeFound)
}

// MadeFor returns the instance that the home's disk names.
func (h *Home) MadeFor() string { return strings.TrimPrefix(h.Instance, forgotten) }

// doubt orders homes that a move has left with the same data: the lowest counts.
func (h *Home) doubt() dcos.Finding { return h.Volumes[0].Finding &^ dcos.VolumeSent }
