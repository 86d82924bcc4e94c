package sim

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/sim/invariants"
	"github.com/dcos-go/dcos/pkg/state"
)

// services is the checker's own record of the services: what their steps have done,
// where their instances have their data, and which jobs have begun.
type services struct {
	// former are the tasks of services before a restore. Their agents may still start them.
	former  map[dcos.TaskID]bool
	members map[dcos.TaskID]dcos.Member // of tasks that were placed
	steps   map[stepID]*stepDone
	data    map[dcos.AppID]datum      // by instance
	apps    map[dcos.AppID]bool       // pods of the services that ever were
	drivers map[dcos.TaskID]dcos.Time // the job that a driver belongs to, by its creation
	ran     map[dcos.Time]dcos.TaskID // the driver of each job whose process was started
	next    func()                    // is called when a service changes
}

// stepID names a step of a plan. A plan that is carried out again has another start.
type stepID struct {
	service     dcos.AppID
	plan        string
	started     dcos.Time
	phase, step int
}

// stepDone is what has been done for a step since it was made or retried.
type stepDone struct {
	succeeded int        // commands
	replaced  bool       // the instance was given new volumes
	since     dcos.Epoch // when the step was made or retried
	unsure    bool       // the masters were restored meanwhile (docs/ops/restore.md#what-comes-back)
}

// datum is the newest data of an instance.
type datum struct {
	volumes []dcos.VolumeID
	epoch   dcos.Epoch // of the task that wrote it
	fresh   dcos.Epoch // see dcos.Member
}

func newServices() services {
	return services{
		members: map[dcos.TaskID]dcos.Member{}, steps: map[stepID]*stepDone{}, data: map[dcos.AppID]datum{}, apps: map[dcos.AppID]bool{},
		drivers: map[dcos.TaskID]dcos.Time{}, ran: map[dcos.Time]dcos.TaskID{},
	}
}

// soon calls f shortly after the next change of a service. It reports whether a plan is
// under way.
func (s *services) soon(w *world, f func()) bool {
	l := w.aLeader()
	if l == nil || s.next != nil {
		return false
	}
	for row := range l.store.View().Services() {
		if slices.ContainsFunc(row.Plans, func(p dcos.Plan) bool { return p.EndedAt == 0 }) {
			s.next = func() { w.after(w.rng.between(0, 300*time.Millisecond), "fault in a plan", 0, f) }
			return true
		}
	}
	return false
}

// takesOver counts the plans with which a new leader goes on.
func (c *checker) takesOver(v state.View) {
	for s := range v.Services() {
		for i := range s.Plans {
			if s.Plans[i].EndedAt == 0 {
				c.w.count("service leader changes in " + s.Plans[i].Name)
			}
		}
	}
}

// decided judges the commands of a scheduler by the view that it has seen.
func (c *checker) decided(m *master, v state.View, now dcos.Time, cmds []state.Command) {
	c.trialsKept(v, cmds)
	c.movesKept(v, cmds)
	if !c.w.rules.service {
		return
	}
	for _, cmd := range cmds {
		if all, ok := cmd.(state.All); ok {
			c.noteService(m, all.Commands)
		} else {
			c.noteService(m, []state.Command{cmd})
		}
	}
	// The scheduler decides by command time, which may be ahead of its master's clock.
	now = max(now, c.books.time.Add(c.w.now-c.books.at+time.Second))
	if err := invariants.Stops(v, now, cmds, func(m *dcos.Member) bool { return c.agrees(v, m) }); err != nil {
		c.w.fail("master %d at index %d: %v", m.id, v.Index(), err)
	}
}

// agrees reports whether an instance may be stopped as far as its package is concerned: it
// does not want to be asked, an operator has forced a plan, or its command has said yes
// (docs/reference/services.md#controlling-a-plan).
func (c *checker) agrees(v state.View, m *dcos.Member) bool {
	s, _ := v.Service(m.Service)
	if cfg, ok := v.ServiceConfig(m.Service, m.Config); !ok || cfg.Spec != laterRing ||
		slices.ContainsFunc(s.Plans, func(p dcos.Plan) bool { return p.Forced && p.EndedAt == 0 }) {
		return true
	}
	for row := range v.Members(m.Service) {
		if row.Deleting || commandName(row.App.ID) != "safe" || row.App.Member.Index != m.Index {
			continue
		}
		for k := range v.TasksOf(row.App.ID) {
			if k.State == dcos.TaskFinished {
				c.w.count("service agrees to a stop")
				return true
			}
		}
	}
	return false
}

// noteService writes to the trace what the engine has decided.
func (c *checker) noteService(m *master, cmds []state.Command) {
	for _, cmd := range cmds {
		switch cmd := cmd.(type) {
		case state.PutService:
			for id, st := range steps(&cmd.Service) {
				if st.State == dcos.StepStarted || st.State == dcos.StepFailed {
					c.w.note("master %d: %s %d.%d: %s %s %s is %d since %s %s", m.id, id.plan, id.phase, id.step, id.instance(st), stepKinds[st.Kind], st.Command, st.State, st.Since, st.Message)
				}
			}
		case state.PutApp:
			c.w.note("master %d puts %s", m.id, cmd.App.ID)
		case state.StopTasks:
			c.w.note("master %d stops %s: %s", m.id, cmd.Tasks, cmd.Message)
		case state.DeleteApp:
			c.w.note("master %d deletes %s", m.id, cmd.App)
		}
	}
}

// memberPlaced records an instance or a command of the service that is placed.
func (c *checker) memberPlaced(v state.View, k *dcos.Task) {
	if def, ok := v.AppVersion(k.App, k.Version); ok && def.Member != nil {
		c.services.place(v, k, def)
	}
}

func (s *services) place(v state.View, k *dcos.Task, def *dcos.App) {
	s.members[k.ID], s.apps[k.App] = *def.Member, true
	if row, ok := v.Service(def.Member.Service); ok && def.Once && def.Member.Run == 0 {
		s.drivers[k.ID] = row.CreatedAt
	}
}

// drives reports whether a container is of the driver of a job.
func (s *services) drives(id dcos.TaskID) bool { _, ok := s.drivers[id.Row()]; return ok }

// isMember reports whether a task is an instance or a command of a service.
func (c *checker) isMember(id dcos.TaskID) bool { _, ok := c.services.members[id]; return ok }

// mayEnd reports whether a container may end by itself when the faults are over.
func (c *checker) mayEnd(id dcos.TaskID) bool {
	return containerOf(id) == setup || c.services.members[id.Row()].Run != 0 || c.services.drives(id) || c.runs.tasks[id]
}

// commandEnded counts the successes of a step's command.
func (c *checker) commandEnded(v state.View, k *dcos.Task) {
	m, ok := c.services.members[k.ID]
	if !ok || m.Run == 0 || k.State != dcos.TaskFinished {
		return
	}
	s, ok := v.Service(m.Service)
	if row, exists := v.App(k.App); !ok || !exists || row.Deleting { // it was given up before it succeeded
		return
	}
	for id, st := range steps(s) {
		ofPlan := slices.ContainsFunc(s.Plans, func(p dcos.Plan) bool { return p.Name == id.plan && p.Run == m.Run })
		if ofPlan && st.Kind == dcos.StepCommand && st.State == dcos.StepStarted && st.Pod == m.Pod && st.Index == m.Index && st.Command == commandName(k.App) {
			done := c.services.steps[id]
			if done.succeeded++; done.succeeded > 1 {
				c.w.fail("step %s of plan %s was done again: %s has succeeded %d times", id.instance(st), id.plan, st.Command, done.succeeded)
			}
			return
		}
	}
}

func instanceOf(service dcos.AppID, pod string, index uint32) dcos.AppID {
	return service + dcos.AppID(fmt.Sprintf("/%s-%d", pod, index))
}

// instance returns the pod that a step is about.
func (id stepID) instance(st *dcos.Step) dcos.AppID { return instanceOf(id.service, st.Pod, st.Index) }

// steps yields the steps of the plans under way, in order.
func steps(s *dcos.Service) func(func(stepID, *dcos.Step) bool) {
	return func(yield func(stepID, *dcos.Step) bool) {
		for i := range s.Plans {
			p := &s.Plans[i]
			for j := range p.Phases {
				for k := range p.Phases[j].Steps {
					if p.EndedAt == 0 && !yield(stepID{s.ID, p.Name, p.StartedAt, j, k}, &p.Phases[j].Steps[k]) {
						return
					}
				}
			}
		}
	}
}

// serviceRow checks a change of the service: plans go on step by step, and a step is
// complete only if what it asks for was done.
func (c *checker) serviceRow(v state.View, ch *state.Change) {
	before, _ := ch.Old.(*dcos.Service)
	after, _ := ch.New.(*dcos.Service)
	if f := c.services.next; f != nil {
		c.services.next = nil
		f()
	}
	if after == nil {
		c.w.count("service gone")
		return
	}
	if before == nil {
		before = &dcos.Service{}
	}
	if after.Revision != before.Revision+1 {
		c.w.fail("revision %d of the service follows revision %d", after.Revision, before.Revision)
	}
	was := map[stepID]dcos.Step{}
	for i := range before.Plans {
		p := &before.Plans[i]
		at := slices.IndexFunc(after.Plans, func(o dcos.Plan) bool { return o.Name == p.Name && o.StartedAt == p.StartedAt })
		newer := func(o dcos.Plan) bool { return o.Name == p.Name && o.Run > p.Run } // takes its place
		if at < 0 && p.EndedAt == 0 && !slices.ContainsFunc(after.Plans, newer) {
			c.w.fail("plan %s of the service was forgotten while it was under way", p.Name)
		}
		for j := range p.Phases {
			for k, st := range p.Phases[j].Steps {
				was[stepID{after.ID, p.Name, p.StartedAt, j, k}] = st
			}
		}
	}
	for i := range after.Plans {
		p := &after.Plans[i]
		for j := range p.Phases {
			for k := range p.Phases[j].Steps {
				id := stepID{after.ID, p.Name, p.StartedAt, j, k}
				c.step(v, p, id, was[id], &p.Phases[j].Steps[k])
			}
		}
	}
	if after.ID == errandID {
		c.finiteState(v, after.ID)
	}
}

// step checks a change of one step.
func (c *checker) step(v state.View, p *dcos.Plan, id stepID, was dcos.Step, st *dcos.Step) {
	w, app, done := c.w, id.instance(st), c.services.steps[id]
	if p.EndedAt != 0 && !p.Stopped && !st.State.Over() {
		w.fail("plan %s has ended without its step %s", p.Name, app)
	}
	if was.Kind != 0 && was.State == st.State {
		return
	}
	switch {
	case was.State.Over():
		w.fail("step %s of plan %s is done again", app, p.Name)
	case st.State == dcos.StepSkipped && newest(v, app) == "":
		w.count("service step overtaken") // its instance was removed
		return
	case st.State == dcos.StepSkipped && p.Name == service.PlanRenew && !hasCertificates(v, app):
		return
	case st.State == dcos.StepSkipped:
		w.fail("step %s of plan %s is skipped, but nobody asked for that", app, p.Name)
	case done == nil || st.State == dcos.StepPending:
		done = &stepDone{unsure: done == nil && was.Kind != 0, since: dcos.Epoch(v.Index())}
		c.services.steps[id] = done
	}
	if st.State != dcos.StepComplete {
		return
	}
	w.count("service step " + stepKinds[st.Kind])
	if !done.unsure {
		if why := notDone(v, p, app, st, done); why != "" {
			w.fail("step %s of plan %s is complete, but %s", app, p.Name, why)
		}
	}
}

// hasCertificates reports whether an instance, which must exist, is of the release with certificates.
func hasCertificates(v state.View, app dcos.AppID) bool {
	row, _ := v.App(app)
	cfg, ok := v.ServiceConfig(row.App.Member.Service, row.App.Member.Config)
	return ok && cfg.Spec == laterRing
}

var stepKinds = map[dcos.StepKind]string{
	dcos.StepRun: "run", dcos.StepCommand: "command", dcos.StepRestart: "restart", dcos.StepReplace: "replace", dcos.StepRemove: "remove",
}

// notDone returns what a complete step lacks.
func notDone(v state.View, p *dcos.Plan, app dcos.AppID, st *dcos.Step, done *stepDone) string {
	row, exists := v.App(app)
	last, _ := v.Task(newest(v, app))
	switch {
	case st.Kind == dcos.StepCommand && done.succeeded != 1:
		return fmt.Sprintf("%s has succeeded %d times", st.Command, done.succeeded)
	case st.Kind == dcos.StepRun && (!exists || row.App.Member.Config != p.Config):
		return fmt.Sprintf("the instance is not of configuration %d", p.Config)
	case st.Kind == dcos.StepRestart && (last == nil || last.Epoch <= done.since):
		return "the instance was not restarted"
	case st.Kind == dcos.StepReplace && !done.replaced:
		return "the instance has kept its volumes"
	case st.Kind == dcos.StepRemove && exists:
		return "the instance exists"
	}
	return ""
}

// newest returns the task of an instance.
func newest(v state.View, app dcos.AppID) dcos.TaskID {
	var last dcos.TaskID
	for k := range v.TasksOf(app) {
		if !k.Final {
			last = k.ID
		}
	}
	return last
}

// memberRow checks that only a step that replaces an instance gives up its volumes.
func (c *checker) memberRow(v state.View, ch *state.Change) {
	before, _ := ch.Old.(*state.AppRow)
	after, _ := ch.New.(*state.AppRow)
	if after == nil {
		c.services.data[dcos.AppID(ch.Key)] = datum{epoch: dcos.Epoch(v.Index())} // its last task may yet start
		return
	}
	if before == nil || after.App.Member == nil || before.App.Member == nil || after.App.Member.Fresh == before.App.Member.Fresh {
		return
	}
	if s, ok := v.Service(after.App.Member.Service); ok {
		for id, st := range steps(s) {
			if st.Kind == dcos.StepReplace && st.State == dcos.StepStarted && id.instance(st) == after.App.ID {
				c.services.steps[id].replaced = true
				return
			}
		}
	}
	c.w.fail("%s gives up its volumes, but no plan replaces it", after.App.ID)
}

// instanceStarts checks that an instance starts with its newest data, and with empty
// volumes only if it is new or was replaced.
func (c *checker) instanceStarts(m *machine, task dcos.TaskID) {
	k, ok := c.services.members[task]
	if !ok || k.Run != 0 || c.driverStarts(m, task) || c.copied[m.id] {
		return
	}
	app := instanceOf(k.Service, k.Pod, k.Index)
	now := datum{volumes: m.disk.of[task], epoch: c.placed[seat{m.id, task}], fresh: k.Fresh}
	had := c.services.data[app]
	if now.epoch < had.epoch {
		return // an earlier task, on a machine that has not heard of its end
	}
	used := false
	for _, id := range now.volumes {
		used = used || m.disk.all[id].used
		m.disk.all[id].used = true
	}
	c.services.data[app] = now
	switch {
	case had.volumes == nil:
	case had.fresh != now.fresh && used:
		c.w.fail("agent %s: %s was replaced, but starts on the old volumes %v", m.addr(), app, now.volumes)
	case had.fresh == now.fresh && !slices.Equal(had.volumes, now.volumes):
		c.w.fail("agent %s: %s starts with the volumes %v, but its data is in %v, and nobody has replaced it", m.addr(), app, now.volumes, had.volumes)
	case had.fresh == now.fresh && !used:
		c.w.fail("agent %s: %s has lost its data in %v", m.addr(), app, now.volumes)
	}
}

// restored makes the checker know the services of a state from which the masters
// continue.
func (s *services) restored(v state.View) {
	former := map[dcos.TaskID]bool{}
	maps.Copy(former, s.former)
	for id := range s.members {
		former[id] = true
	}
	*s = newServices()
	s.former = former
	for k := range v.Tasks() {
		if def, ok := v.AppVersion(k.App, k.Version); ok && def.Member != nil {
			if s.place(v, k, def); k.StartedAt != 0 && s.drives(k.ID) {
				s.ran[s.drivers[k.ID]] = k.ID
			}
		}
	}
	for row := range v.Services() {
		for id := range steps(row) {
			s.steps[id] = &stepDone{unsure: true}
		}
	}
}

// servicesUnrest returns why a service is not as its configuration says, or what one has
// left behind.
func (c *checker) servicesUnrest(v state.View) string {
	wanted := 0
	for s := range v.Services() {
		for i := range s.Plans {
			if p := &s.Plans[i]; p.EndedAt == 0 {
				return fmt.Sprintf("plan %s of %s is under way: %s", p.Name, s.ID, waitingFor(v, s.ID, v.Time()))
			}
		}
		if s.ID == errandID { // its driver ends by itself
			if now := c.finiteState(v, s.ID); now != "finished" && now != "failed" {
				return fmt.Sprintf("job %s is %s", s.ID, now)
			}
			continue
		}
		cfg, _ := v.ServiceConfig(s.ID, s.Target)
		var options struct{ Count int }
		if err := json.Unmarshal(cfg.Options, &options); err != nil {
			return err.Error()
		}
		if s.Deployed != s.Target {
			return fmt.Sprintf("service %s is at configuration %d, wants %d", s.ID, s.Deployed, s.Target)
		}
		if cfg.Restore != nil {
			return fmt.Sprintf("service %s is deployed, but still tied to its backup", s.ID)
		}
		if b := v.ActiveSeries(s.ID); b != nil && (b.Attempt != nil || b.Due != 0 && savesItself(v, s)) {
			return fmt.Sprintf("a backup of %s is due or under way", s.ID)
		}
		wanted += options.Count
	}
	on := map[dcos.NodeID]dcos.AppID{}
	for row := range v.Apps() {
		if row.App.Member == nil || row.App.Once { // nothing else is left of a job
			continue
		}
		if why := invariants.NotWorking(v, row); why != "" {
			return fmt.Sprintf("%s does not work: %s", row.App.ID, why)
		}
		k, _ := v.Task(newest(v, row.App.ID))
		if o := on[k.Node]; o != "" {
			return fmt.Sprintf("%s and %s share node %s", row.App.ID, o, k.Node)
		}
		on[k.Node] = row.App.ID
	}
	if len(on) != wanted {
		return fmt.Sprintf("the services have %d instances, want %d", len(on), wanted)
	}
	for vol := range v.Volumes() {
		if vol.Task == "" && !spared(v, vol, wanted) && !c.w.keptUnused(vol) {
			return fmt.Sprintf("volume %s on %s belongs to nobody (dropped %v)", vol.ID, vol.Node, vol.Dropped)
		}
	}
	for _, m := range c.w.machines {
		if c.era != 0 || c.copied[m.id] {
			continue // restored masters do not know later volumes, and a copy may have destroyed only its own
		}
		for _, id := range slices.Sorted(maps.Keys(m.disk.all)) {
			if _, ok := v.Volume(id); !ok {
				return fmt.Sprintf("agent %s still has volume %s", m.addr(), id)
			}
		}
	}
	return ""
}

// spared reports whether a volume is kept for the operator because its instance was
// replaced without enough peers (docs/reference/services.md#failures).
func spared(v state.View, vol *dcos.Volume, instances int) bool {
	r, ok := v.Reservation(vol.Reservation)
	if !ok || vol.Dropped {
		return false
	}
	row, ok := v.App(r.App)
	return ok && row.App.Member != nil && vol.Epoch <= row.App.Member.Fresh && (row.App.Member.KeepFormer || instances == 1)
}

func waitingFor(v state.View, id dcos.AppID, now dcos.Time) string {
	s, err := service.StatusOf(v, id, now)
	if err != nil {
		return err.Error()
	}
	var open []string
	for _, p := range s.Plans {
		for _, ph := range p.Phases {
			for _, st := range ph.Steps {
				if st.State != service.StateComplete {
					open = append(open, fmt.Sprintf("%s of %s is %s: %s", st.Name, p.Name, st.State, st.Why))
				}
			}
		}
	}
	return strings.Join(open, "; ")
}
