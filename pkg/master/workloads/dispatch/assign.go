package dispatch

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// wanted returns the tasks that a node must run and those that it must stop, both
// sorted by id. A held task runs on if it is among those that the agent runs. fenced
// reports whether any of them is fenced.
func (c *Core) wanted(id dcos.NodeID, runs []wire.TaskRef) (run, stop []wire.TaskRef, fenced bool) {
	for t := range c.view.TasksOn(id) {
		fenced = fenced || c.isFenced(t)
		ref := wire.TaskRef{ID: t.ID, Epoch: t.Epoch, State: t.State}
		held := -1
		if c.holds[t.ID] != nil {
			held = slices.IndexFunc(runs, func(r wire.TaskRef) bool { return r.ID == t.ID && r.Epoch == t.Epoch })
		}
		switch {
		case t.Goal == dcos.GoalRun && c.view.AwaitsData(t):
		case t.Goal == dcos.GoalRun:
			ref.Version = t.Version
			run = append(run, ref)
		case held >= 0:
			ref.Version = runs[held].Version
			run = append(run, ref)
		default:
			stop = append(stop, ref)
		}
	}
	return run, stop, fenced
}

// assignAll sends an agent its whole set of tasks, and the launches of those that
// it does not have.
func (c *Core) assignAll(now time.Time, s *session, holds []wire.TaskRef) {
	want, stop, fenced := c.wanted(s.node(), slices.Concat(holds, s.sent))
	s.fenced = fenced
	has := make(map[dcos.TaskID]wire.TaskRef, len(holds))
	for _, t := range holds {
		has[t.ID] = t
	}
	var run []wire.TaskRef
	keep := make([]wire.TaskRef, len(want))
	for i, t := range want {
		keep[i] = wire.TaskRef{ID: t.ID, Epoch: t.Epoch}
		if !c.mayLaunch(s, t.ID) {
			continue
		}
		if held, ok := has[t.ID]; !ok || held.Epoch != t.Epoch || held.Version != t.Version && launch.Resize.In(s.hello.Features) {
			run = append(run, t)
		}
	}
	s.sent, s.stops, s.hash = want, stop, wire.SetHash(want)
	s.executors = nil
	c.assign(now, s, wire.Assign{Full: true, Keep: keep, Stop: stop, Executors: c.executorChanges(s)}, run, c.withNewFiles(s, want, run, nil))
}

// mayLaunch reports whether the launch of a wanted task may be sent. An agent that does
// not have the task would start it, although it is about to be stopped or has run before.
func (c *Core) mayLaunch(s *session, id dcos.TaskID) bool {
	n := c.nodes[s.node()]
	return c.holds[id] == nil && !slices.Contains(s.unknown, id) && (c.view.Index() >= n.endedAt || !slices.Contains(n.ended, id))
}

// assignChanges sends the difference between what the agent was told and what the
// state wants.
func (c *Core) assignChanges(now time.Time, s *session) {
	want, stop, fenced := c.wanted(s.node(), s.sent)
	s.fenced = fenced
	m := wire.Assign{Stop: c.stopsToSend(s, stop)}
	// A task that left the set and need not be stopped has ended or no longer
	// exists.
	for _, t := range missing(missing(s.sent, want), stop) {
		m.Stop = append(m.Stop, wire.TaskRef{ID: t.ID, Epoch: t.Epoch, State: dcos.TaskLost})
	}
	run, again := missing(want, s.sent), resized(want, s.sent)
	if !launch.Resize.In(s.hello.Features) { // the agent would take it for another launch
		again = nil
	}
	again = c.withNewFiles(s, want, run, again)
	s.sent, s.stops, s.hash = want, stop, wire.SetHash(want)
	m.Executors = c.executorChanges(s)
	if len(m.Executors) > 0 || len(run) > 0 || len(again) > 0 || len(m.Stop) > 0 || !slices.Equal(s.destroy, c.droppedVolumes(s.node())) {
		c.assign(now, s, m, run, again)
	}
}

// resized returns the elements of want whose size differs in sent. Both are
// sorted by id.
func resized(want, sent []wire.TaskRef) []wire.TaskRef {
	var out []wire.TaskRef
	i := 0
	for _, t := range want {
		for i < len(sent) && sent[i].ID < t.ID {
			i++
		}
		if i < len(sent) && sent[i].ID == t.ID && sent[i].Version != t.Version {
			out = append(out, t)
		}
	}
	return out
}

// missing returns the elements of a that are not in b. Both are sorted by id.
func missing(a, b []wire.TaskRef) []wire.TaskRef {
	var out []wire.TaskRef
	i := 0
	for _, t := range a {
		for i < len(b) && b[i].ID < t.ID {
			i++
		}
		if i == len(b) || b[i].ID != t.ID {
			out = append(out, t)
		}
	}
	return out
}

// assign sends m with the launches of run and again, in as many messages as
// they need. The agent has the tasks of again already. The hash of each message
// is that of the agent's set after it.
func (c *Core) assign(now time.Time, s *session, m wire.Assign, run, again []wire.TaskRef) {
	node := c.row(s.node())
	// A full assignment names every task in its first message. Otherwise each
	// launch adds its task.
	named, after := m.Full, s.hash
	if !named {
		after -= wire.SetHash(run)
	}
	s.sentAt = now
	s.destroy = c.droppedVolumes(s.node())
	m.Graces = c.graces(m.Stop)
	executors := m.Executors // follow the launches
	m.Executors = nil
	total, lost, unable := 0, []dcos.TaskID(nil), []dcos.Status(nil)
	n := c.node(s.node())
	c.pruneRefusals(n)
	refuse := func(ref wire.TaskRef, format string, args ...any) {
		unable = append(unable, n.refuse(ref, fmt.Sprintf(format, args...)))
	}
	flush := func() {
		s.seq++
		m.Term, m.Seq, m.Hash, m.Destroy = c.term, s.seq, after, s.destroy
		c.send(s, m)
		m, total = wire.Assign{}, 0
	}
	for i, ref := range slices.Concat(run, again) {
		if st, ok := n.refused[ref.ID]; ok {
			unable = append(unable, st)
			continue
		}
		l, err := c.launch(ref.ID, node, s.hello.Features)
		if errors.Is(err, errNoDefinition) {
			lost = append(lost, ref.ID)
			continue
		}
		if errors.As(err, &contentError{}) && (ref.State == dcos.TaskRunning || i >= len(run)) {
			c.do(Note{Node: s.node(), Text: fmt.Sprintf("task %s keeps the files and the size that it has: %v", ref.ID, err)})
			continue
		}
		if err != nil && s.asksForSecrets(ref) { // parts of it may run, so only its agent can end it
			c.proposeAlone(s.node(), state.StopTasks{Tasks: []dcos.TaskID{ref.ID}, Message: err.Error()})
			continue
		}
		if err != nil {
			refuse(ref, "%v", err)
			continue
		}
		size := launchSize(&l)
		if size > maxLaunch { // no frame could hold it, and the session would end
			refuse(ref, "its definition has %d KB, expected at most %d (with its secrets; the environment of a pod counts once for each container): shorten its environment", size>>10, maxLaunch>>10)
			continue
		}
		if len(m.Run) == assignRun || len(m.Run) > 0 && total+size > assignBytes {
			flush()
		}
		if !named && i < len(run) {
			after += wire.TaskHash(ref.ID, ref.Epoch)
		}
		m.Run = append(m.Run, l)
		if t, ok := c.view.Task(ref.ID); ok {
			m.Sized = appendSized(m.Sized, t)
		}
		total += size
	}
	for x, size := range pieces(executors) {
		if total > 0 && total+size > assignBytes {
			flush()
		}
		m.Executors, total = append(m.Executors, x), total+size
	}
	flush()
	if len(unable) > 0 {
		c.proposeAlone(s.node(), state.TaskStatuses{Node: s.node(), Statuses: unable})
	}
	if len(lost) > 0 {
		c.proposeAlone(s.node(), state.LoseTasks{
			Node: s.node(), Tasks: lost, Reason: dcos.ReasonReconciliation, Message: "the app definition that it runs is no longer stored",
		})
	}
}

// asksForSecrets reports whether the hello that is being answered names a task that cannot go on
// without its launch.
func (s *session) asksForSecrets(ref wire.TaskRef) bool {
	return slices.ContainsFunc(s.hello.Tasks, func(t wire.TaskRef) bool {
		return t.ID == ref.ID && t.Epoch == ref.Epoch && t.Version == 0 && t.State != dcos.TaskRunning
	})
}

// refuse returns the failure of a task that cannot be launched, and remembers it. Once proposed
// it may be committed at any time, so the task must not start even if the cause goes away.
func (n *node) refuse(ref wire.TaskRef, why string) dcos.Status {
	if n.refused == nil {
		n.refused = make(map[dcos.TaskID]dcos.Status)
	}
	n.refused[ref.ID] = dcos.Status{Task: ref.ID, Epoch: ref.Epoch, Seq: 1, State: dcos.TaskFailed, Reason: dcos.ReasonInvalid, Message: why}
	return n.refused[ref.ID]
}

// pruneRefusals forgets the failures that the state has taken, or no longer would.
func (c *Core) pruneRefusals(n *node) {
	maps.DeleteFunc(n.refused, func(id dcos.TaskID, st dcos.Status) bool {
		t, ok := c.view.Task(id)
		return !ok || !t.Live() || t.Epoch != st.Epoch || t.StatusSeq >= st.Seq
	})
}

// listening returns the checks of the ports on which a task must listen.
func (c *Core) listening(app *dcos.App, t *dcos.Task, features uint32) []dcos.Check {
	checks := launch.Listening(app, t, features)
	if len(checks) > 1 && !slices.ContainsFunc(c.view.Progress(t.App).Versions, func(p state.VersionProgress) bool { return p.Running > 0 }) {
		launch.AnyPort(app, checks)
	}
	return checks
}

var errNoDefinition = errors.New("the task or its definition is no longer stored")

// launch returns everything that a node needs to run a task. features are those of
// its agent.
func (c *Core) launch(id dcos.TaskID, node *dcos.Node, features uint32) (dcos.Launch, error) {
	t, ok := c.view.Task(id)
	if !ok || node == nil {
		return dcos.Launch{}, errNoDefinition
	}
	app, ok := c.view.AppVersion(t.App, t.Version)
	if !ok {
		return dcos.Launch{}, errNoDefinition
	}
	// The scheduler avoids such agents, but one may have been rolled back since.
	if f := launch.Needs(app); !f.In(features) {
		return dcos.Launch{}, fmt.Errorf("dcos %s on node %s cannot %s: upgrade it", node.Version, node.ID, f.Words)
	}
	l := launch.New(app, t, node)
	if err := c.addGang(&l, app, t); err != nil {
		return l, err
	}
	if err := c.addExecutor(&l, app); err != nil {
		return l, err
	}
	if c.view.EnforcedRole(app.ID) != "" {
		launch.InEnforcingGroup(&l)
	}
	if cluster, _ := c.view.Cluster(); cluster.Level >= traffic.Level {
		l.Checks = append(l.Checks, c.listening(app, t, features)...)
	}
	if row, ok := c.view.App(t.App); ok && row.App.Scaled() {
		launch.Hurry(&l)
	}
	if err := c.shareVolumes(&l, app, node.ID); err != nil {
		return dcos.Launch{}, err
	}
	further := c.locateVolumes(&l)
	if (c.lendUnfilled(&l) || further) && !launch.Disks.In(features) {
		return dcos.Launch{}, fmt.Errorf("dcos %s on node %s cannot %s: upgrade it", node.Version, node.ID, launch.Disks.Words)
	}
	if row, ok := c.view.App(t.App); ok {
		l.Image = dcos.Pinned(l.Image, dcos.PinnedDigest(row.Pins, app, 0))
		for i := range l.Containers {
			c := &l.Containers[i].Launch
			c.Image = dcos.Pinned(c.Image, dcos.PinnedDigest(row.Pins, app, i))
		}
	}
	if dcos.StoredImages.In(features) {
		l.Image = c.view.ImageSource(l.Image)
		for i := range l.Containers {
			l.Containers[i].Launch.Image = c.view.ImageSource(l.Containers[i].Launch.Image)
		}
	}
	return l, c.addFiles(&l, app, node)
}

// locateVolumes gives the mounts of a launch the disks, instances and sizes that their volumes really have:
// one that has grown keeps its size when its app is rolled back. It reports whether any
// is on a further disk.
func (c *Core) locateVolumes(l *dcos.Launch) (further bool) {
	for i := range l.Mounts {
		m := &l.Mounts[i]
		if v, ok := c.view.Volume(m.Volume); ok && !m.Borrowed {
			m.Size, m.Disk = max(m.Size, v.Capacity()), v.Disk
			further = further || v.Disk != ""
			if r, ok := c.view.Reservation(v.Reservation); ok && r.Instance != dcos.InstanceOf(l.Task) {
				m.Instance = r.Instance
			}
		}
	}
	for i := range l.Containers {
		c.locateVolumes(&l.Containers[i].Launch)
	}
	return further
}

// lendUnfilled lets the pod of a refill make the volume that it borrows, and has that given to the
// user of its container. On the disk the volume has no epoch until the app's task starts, so no survey
// takes it for data. It reports whether the volume is on a further disk.
func (c *Core) lendUnfilled(l *dcos.Launch) (further bool) {
	if _, ok := c.view.Refill(l.App); !ok || len(l.Mounts) == 0 || !l.Mounts[0].Borrowed {
		return false
	}
	m := &l.Mounts[0]
	if v, ok := c.view.Volume(m.Volume); ok && c.view.Unfilled(v.Reservation) != nil {
		m.Size, m.Disk, l.Containers[0].Launch.Mounts[0].Borrowed = v.Capacity(), v.Disk, false
	}
	return m.Disk != ""
}

// launchSize estimates the encoded size of a launch in bytes.
func launchSize(l *dcos.Launch) int {
	n := 256 + len(l.Cmd) + len(strings.Join(l.Args, "    ")) + len(l.Logins)
	if x := l.Executor; x != nil {
		n += len(x.Info) + len(x.FrameworkInfo)
	}
	for _, env := range [...]map[string]string{l.Env, l.SecretEnv} {
		for k, v := range env {
			n += len(k) + len(v) + 8
		}
	}
	for i := range l.Checks {
		c := &l.Checks[i]
		n += 96 + len(c.Path) + len(c.Shell) + len(strings.Join(c.Argv, "    ")) + 4*len(c.Codes)
	}
	for _, a := range l.Fetch {
		n += 32 + len(a.URI) + len(a.Dest) + len(a.Checksum)
	}
	for i := range l.Mounts {
		m := &l.Mounts[i]
		n += 32 + len(m.Target) + len(m.HostPath) + len(m.SandboxPath) + len(m.Volume) + len(m.Disk)
		if m.Network != nil {
			n += (1 + len(m.Network.Options)) * (32 + dcos.MaxVolumeText)
		}
	}
	if l.Pause != nil {
		n += 32 + len(l.Pause.Before) + len(l.Pause.After)
	}
	for _, f := range l.Files {
		n += 32 + len(f.Path) + len(f.Text)
	}
	for i := range l.Containers {
		n += launchSize(&l.Containers[i].Launch)
	}
	return n
}

// volumesDestroyed records volumes that a node has destroyed. The agent repeats
// them until it is no longer told to destroy them.
func (c *Core) volumesDestroyed(s *session, gone []dcos.VolumeID) {
	cmd := state.VolumesGone{Node: s.node()}
	for _, id := range gone {
		if v, ok := c.view.Volume(id); ok && v.Dropped && v.Node == s.node() {
			cmd.Volumes = append(cmd.Volumes, v.ID)
		}
	}
	if len(cmd.Volumes) > 0 {
		c.proposeAlone(s.node(), cmd)
	}
}

// droppedVolumes returns the volumes that a node must destroy, sorted by id.
func (c *Core) droppedVolumes(n dcos.NodeID) []dcos.VolumeID {
	var out []dcos.VolumeID
	for r := range c.view.ReservationsOn(n) {
		for v := range c.view.VolumesOf(r.ID) {
			if c.view.MayDestroy(v) {
				out = append(out, v.ID)
			}
		}
	}
	return out
}
