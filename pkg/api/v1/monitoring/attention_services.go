package monitoring

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api/v1/cluster"
	"github.com/dcos-go/dcos/pkg/api/v1/data"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/api/v1/workloads"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/monitoring/waits"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// failedJobsFor is how long a single failure needs attention, of work that nothing starts again.
const failedJobsFor = 24 * time.Hour

// readyWithin is how long an instance may run without passing its checks before it needs attention.
const readyWithin = 15 * time.Minute

// cause is a row in the making. It collects everything with the same cause.
type cause struct {
	client.Attention
	last      string    // the last owner; owners come in order
	newest    dcos.Time // of the failure that the row shows
	instances int
	unstarted bool            // its tasks fail before their processes run
	hosts     map[string]bool // where it failed
	least     resource.Set    // the smallest need, of those without room
	borrows   bool            // those without room are best-effort
	pools     string          // why no pool rents machines for those without room
	home      *dcos.Node      // the drained node that has their volumes
	starved   bool            // the last task died for the memory of its node
	relapse   string          // how they fail, if not soon after each start
	suspects  []dcos.SecretID // see state.View.SuspectSecrets
	quota     string          // the limit that they would pass
}

// causes are rows by their key, in the order in which they were found.
type causes struct {
	byKey map[string]*cause
	order []*cause
	// explainer has been asked about explained apps; nil before the first.
	explainer *scheduler.Explainer
	explained int
}

// of returns the row for a key and counts the owner for it.
func (cs *causes) of(kind, severity, key, owner string) *cause {
	c := cs.byKey[kind+key]
	if c == nil {
		c = &cause{Attention: client.Attention{Severity: severity, Kind: kind, Of: "service", IDs: []string{}}, hosts: map[string]bool{}}
		cs.byKey[kind+key], cs.order = c, append(cs.order, c)
	}
	if c.last != owner {
		c.last, c.IDs = owner, append(c.IDs, owner)
		c.Count++
	}
	return c
}

// serviceAttention returns a row for each cause that keeps services from running as
// defined.
func serviceAttention(v state.View, known *census, now dcos.Time) []client.Attention {
	cs := &causes{byKey: map[string]*cause{}}
	for i := range known.troubles {
		t := &known.troubles[i]
		owner := string(cmp.Or(t.Row.App.Owner(), t.Row.App.ID))
		s := client.Service{Instances: int(t.Row.App.Instances), Running: t.Running, Condition: t.Condition(now)}
		cs.addCare(v, t, now)
		if cs.addNoSecret(v, t, owner) {
			continue
		}
		switch present.AppStatus(t, &s, now) {
		case present.StatusCrashing:
			cs.addCrash(v, t, owner, now)
		case present.StatusUnhealthy:
			cs.addUnhealthy(v, t, owner)
		case present.StatusNoRoom:
			if cs.addHomeless(v, known, t, owner) || cs.addOverQuota(v, t, owner) {
				continue
			}
			if !known.pools || known.unrented[owner] || !known.partial && !cs.addUnrented(v, t, owner, now) {
				cs.addNoRoom(known, t, owner)
			}
		case present.StatusFailed:
			if f := t.Row.LastFailure; f != nil && !t.Row.App.Managed() && now.Sub(f.At) < failedJobsFor {
				cs.addJob(owner, f.Task, f.Message, f.At)
			}
		default:
			cs.addUnready(t, now)
		}
	}
	for s := range v.Services() {
		cs.addFinished(s, now)
	}
	out := make([]client.Attention, len(cs.order))
	for i, c := range cs.order {
		out[i] = c.row(known)
	}
	return worstFirst(slices.Concat(out, workloads.ExpiryAttention(v, now), jobAttention(v, now), runAttention(v, now), frameworkAttention(v, now),
		groupAttention(v, now), data.BackupAttention(v), waitAttention(v)))
}

// addCrash adds an app whose instances fail again and again. Processes that end by
// themselves have a cause in their app; what keeps tasks from starting may be the same
// for many.
func (cs *causes) addCrash(v state.View, t *present.Trouble, owner string, now dcos.Time) {
	var last *dcos.Task
	since := dcos.Time(0)
	for k := range v.EndedTasksOf(t.Row.App.ID) { // newest first
		if last == nil {
			last = k
		} else if since.Sub(k.EndedAt) > time.Duration(t.Row.App.Backoff.MaxDelay())*time.Millisecond+time.Minute {
			break // an earlier series of failures
		}
		since = k.EndedAt
	}
	relapse := ""
	if t.Relapses(now) {
		last, relapse, since = t.Relapse.Last, t.Relapse.Words, cmp.Or(since, t.Relapse.Last.EndedAt)
	}
	if last == nil {
		c := cs.of(problem.Crashing, "bad", owner, owner)
		c.instances += int(t.Row.App.Instances)
		return
	}
	host := ""
	if n, ok := v.Node(last.Node); ok {
		host = n.Hostname
	}
	key, text, severity := owner, cmp.Or(last.Message, exitWords(last)), "bad"
	if last.State == dcos.TaskFinished {
		severity = "warn"
	}
	if !last.EndedItself() && last.Reason != dcos.ReasonHealth {
		key = "error " + strings.NewReplacer(string(last.ID), "", string(last.Node), "", cmp.Or(host, string(last.Node)), "").Replace(text)
	}
	c := cs.of(problem.Crashing, severity, key, owner)
	c.instances += int(t.Row.App.Instances)
	c.hosts[host], c.unstarted = true, !last.EndedItself() && last.StartedAt == 0
	c.Since = present.Earliest(c.Since, since.String())
	c.show(last.ID, text, last.EndedAt)
	c.relapse, c.suspects, c.starved = relapse, v.SuspectSecrets(t.Row), last.Reason == dcos.ReasonNodeMemory
}

// addUnready adds an app with an instance that never gets ready. Those of services may copy data for hours.
func (cs *causes) addUnready(t *present.Trouble, now dcos.Time) {
	k, id := t.Slowest, string(t.Row.App.ID)
	if k == nil || t.Row.App.Managed() || now.Sub(k.StartedAt) < readyWithin {
		return
	}
	c := cs.of(problem.NotReady, "warn", id, id)
	c.Title, c.Cause, c.Since = id+" does not get ready", "The checks of "+english.Many(t.Unready, "running instance")+" have not passed.", k.StartedAt.String()
	c.Act, c.Command = "Read the log of the instance and see what the check asks for.", "dcos why "+id
	c.show(k.ID, k.Message, k.StartedAt)
}

// exitWords describes how a task without a message ended.
func exitWords(k *dcos.Task) string {
	if k.Exit != nil {
		return k.Exit.String()
	}
	return present.TaskStatus(k)
}

// show shows an error in the row unless it has a newer one.
func (c *cause) show(task dcos.TaskID, text string, at dcos.Time) {
	if c.Task == "" || at > c.newest {
		c.Task, c.LastError, c.newest = string(task), present.LastLine(text), at
	}
}

func (cs *causes) addUnhealthy(v state.View, t *present.Trouble, owner string) {
	if t.Unhealthy == 0 {
		if !v.AwaitsReboot(t.Row.App.ID) {
			cs.of(problem.NodesLost, "bad", "", owner).instances += t.Unreachable
		}
		return
	}
	c := cs.of(problem.Unhealthy, "bad", owner, owner)
	c.instances += t.Unhealthy
	for k := range v.TasksOf(t.Row.App.ID) {
		if present.IsUnhealthy(k) {
			c.show(k.ID, cmp.Or(k.Message, "its health check fails"), k.StartedAt)
		}
	}
}

// addHomeless reports whether an app waits because the node with its volumes is drained, and adds
// it unless that is for a reboot.
func (cs *causes) addHomeless(v state.View, known *census, t *present.Trouble, owner string) bool {
	var n *dcos.Node
	if known.drained != nil { // the search reads all tasks of the app
		n = cluster.DrainedHome(v, t.Row.App.ID)
	}
	if n == nil {
		return v.AwaitsReboot(t.Row.App.ID) || data.AwaitsSurvey(v, t.Row.App)
	}
	c := cs.of(problem.NoRoom, "warn", "node "+string(n.ID), owner)
	c.home, c.instances, c.Since = n, c.instances+t.Waiting, present.Earliest(c.Since, t.Oldest.String())
	return true
}

// addOverQuota adds an app whose instances wait for the limit of a role, and reports whether they do.
func (cs *causes) addOverQuota(v state.View, t *present.Trouble, owner string) bool {
	a := t.Row.App
	for role := string(a.EffectiveRole()); role != "" && !a.BestEffort(); role = role[:max(0, strings.LastIndexByte(role, '/'))] {
		info, ok := v.Role(dcos.RoleID(role))
		if !ok {
			continue
		}
		kind, over := info.Quota.Limit.Exceeded(present.PlusWithoutPorts(present.PlusWithoutPorts(v.Consumed(info.ID)), t.Row.Allocation(a).Need.Amounts()))
		if over && !slices.ContainsFunc(v.Homes(a.ID), func(h state.Home) bool { return !h.InUse }) { // those count already
			quota := "the quota of role " + role + " for " + string(kind)
			c := cs.of(problem.NoRoom, "warn", quota, owner)
			c.quota, c.instances, c.Since = quota, c.instances+t.Waiting, present.Earliest(c.Since, t.Oldest.String())
			return true
		}
	}
	return false
}

// addNoRoom adds an app whose instances no node can take. Without any node that accepts
// tasks, that is the cause, which has a row of its own unless there are pools.
func (cs *causes) addNoRoom(known *census, t *present.Trouble, owner string) {
	if known.accepting == 0 && !known.pools && !known.partial {
		return
	}
	need, key, borrows := t.Row.Allocation(t.Row.App).Need.Amounts(), owner, t.Row.App.BestEffort()
	if borrows {
		key = dcos.PriorityBestEffort.String()
	} else if kind, lacks := need.Lacking(known.room); lacks {
		key = string(kind)
	}
	c := cs.of(problem.NoRoom, "warn", key, owner)
	if c.instances == 0 {
		c.least, c.borrows = need, borrows
	}
	c.instances += t.Waiting
	c.least.CPUs, c.least.Mem = min(c.least.CPUs, need.CPUs), min(c.least.Mem, need.Mem)
	c.least.Disk = min(c.least.Disk, need.Disk)
	c.least = c.least.WithGPUs(min(c.least.AllGPUs(), need.AllGPUs()))
	c.Since = present.Earliest(c.Since, t.Oldest.String())
}

func (cs *causes) addJob(owner string, task dcos.TaskID, text string, at dcos.Time) {
	c := cs.of(problem.JobFailed, "warn", "", owner)
	c.Since = present.Earliest(c.Since, at.String())
	c.show(task, text, at)
}

// addFinished adds a service that is a job and has failed.
func (cs *causes) addFinished(s *dcos.Service, now dcos.Time) {
	for i := range s.Plans {
		p := &s.Plans[i]
		if p.Name == service.PlanFinish && p.Why != "" && now.Sub(p.StartedAt) < failedJobsFor {
			cs.addJob(string(s.ID), "", p.Why, p.StartedAt)
		}
	}
}

// waitAttention returns the plans and the moves of volumes that wait for an operator.
func waitAttention(v state.View) (out []client.Attention) {
	for s := range v.Services() {
		out = append(out, waits.Plans(v, s)...)
	}
	for m := range v.VolumeMoves() {
		if row, ok := waits.Move(v, m); ok {
			out = append(out, row)
		}
	}
	for i := range out {
		out[i].LastError = present.LastLine(out[i].LastError)
	}
	return out
}

// row completes the row with its sentences.
func (c *cause) row(known *census) client.Attention {
	one := c.Count == 1
	who, is := english.Many(c.Count, "app"), " are "
	if one {
		who, is = c.IDs[0], " is "
	}
	switch c.Kind {
	case problem.Crashing:
		c.Title, c.Command = who+is+present.StatusCrashing, "dcos why "+c.IDs[0]
		c.Cause = english.Plural(c.instances, "Its instance fails", "Instances fail") + " repeatedly soon after starting."
		if !one {
			c.Title += " with the same error"
		} else if c.relapse != "" {
			c.Cause = english.Sentence(c.relapse)
		}
		if len(c.hosts) == 1 && c.instances > 1 && known.accepting > 1 {
			for host := range c.hosts {
				c.Cause += " The last failures were all on node " + host + "."
			}
		}
		c.Act = "Read the log, then change the definition or return to an earlier version."
		if c.unstarted {
			c.Act = "Fix what the error names: the tasks fail before their processes run."
		} else if c.starved {
			c.Cause, c.Act = "Tasks keep dying because their nodes run out of memory.", "Look for other programs on the machines, and for tasks that use more than their mem."
		}
		if c.Severity == "warn" { // the exit code is 0
			c.Title = who + " keeps exiting"
			c.Cause = "Its process ends with exit code 0 soon after starting, and is started again."
			c.Act = "Keep the app's process in the foreground. For work that ends, use a job."
		}
	case problem.Unhealthy:
		c.Title, c.Command = who+is+present.StatusUnhealthy, "dcos why "+c.IDs[0]
		c.Cause = "The health checks of " + english.Many(c.instances, "running instance") + " fail."
		c.Act = "Read the log of the instance and see what the check asks for."
	case problem.NodesLost:
		c.Title, c.Command = who+english.Plural(c.Count, " waits", " wait")+" for lost nodes", "dcos why "+c.IDs[0]
		c.Cause = english.Many(c.instances, "instance") + english.Plural(c.instances, " is", " are") + " not given up yet, because of volumes or an unreachableStrategy."
		c.Act = "An operator can bring the machines back, or declare them gone."
	case problem.NoRoom:
		c.noRoom(known, who+english.Plural(c.Count, " has", " have"))
	case problem.JobFailed:
		c.Title, c.Act, c.Command = english.Many(c.Count, "job")+" failed", "Read the log, and run it again once the cause is fixed.", "dcos why "+c.IDs[0]
		if one {
			c.Title = "Job " + c.IDs[0] + " failed"
		}
	}
	if one && len(c.suspects) > 0 {
		c.Cause += " " + english.Sentence(workloads.SuspectWords(c.suspects))
		c.Act, c.Command = "Set a value that works, or restore the one before. If the value is right, restart the app.", "dcos secret restore "+string(c.suspects[0])
	}
	return c.Attention
}

// noRoom completes a row for services without room. who is the beginning of its title.
func (c *cause) noRoom(known *census, who string) {
	c.Title, c.Command = who+" no room for "+english.Many(c.instances, "instance"), "dcos why "+c.IDs[0]
	c.Act = "Ask for less, stop something else, or add a node."
	if c.quota != "" {
		c.Cause, c.Act = "Another instance would exceed "+c.quota+".", "Ask for less, stop something else in that role, or have an operator raise the quota."
		return
	}
	if n := c.home; n != nil {
		c.Cause = english.Plural(c.Count, "Its", "Their") + " volumes are on node " + cmp.Or(n.Hostname, string(n.ID)) + ", which is drained."
		c.Act, c.Command = "An operator can end the drain, or move the volumes.", "dcos node drain "+string(n.ID)+" --undo"
		return
	}
	if c.pools != "" {
		c.Cause, c.Act = english.Sentence(c.pools), "Otherwise ask for less, stop something else, or add a node."
		return
	}
	if c.borrows {
		c.Cause = "Best-effort work runs only in what others leave idle, and no node that suits it can lend enough now."
		c.Act = "Wait, ask for less, or give it another priority."
		return
	}
	kind, lacks := c.least.Lacking(known.room)
	if !lacks {
		c.Cause = "Some nodes have enough memory, cores and disk free, but not all at once, or constraints, ports or a limit exclude them."
		c.Act = "See what each node lacks, and the smallest change that helps."
		return
	}
	need, most, unit := "", "", ""
	switch kind {
	case resource.CPUs:
		need, most, unit = c.least.CPUs.String(), known.room.CPUs.String(), "cores"
	case resource.Mem:
		need, most, unit = c.least.Mem.String(), known.room.Mem.String(), "MiB of memory"
	case resource.Disk:
		need, most, unit = c.least.Disk.String(), known.room.Disk.String(), "MiB of disk"
	default:
		need, most, unit = c.least.AllGPUs().String(), known.room.AllGPUs().String(), "GPUs"
	}
	c.Cause = "No node has " + need + " " + unit + " free, which " + english.Plural(c.Count, "each instance needs", "the smallest of them needs") + "; the most is " + most + "."
}

// addCare adds an app whose canaries wait, or whose deployment was taken back.
func (cs *causes) addCare(v state.View, t *present.Trouble, now dcos.Time) {
	if t.TrialFrom == 0 && t.ReturnUntil == 0 {
		return
	}
	id := string(t.Row.App.ID)
	care, back := present.CareOf(v, t.Row)
	if _, waiting := waits.Canary(v, t.Row.App, now); waiting && care != nil {
		c := cs.of(problem.CanaryWaits, "warn", id, id)
		c.Title, c.Cause, c.Since = "The canary of "+id+" waits", english.Sentence(care.Text), t.TrialFrom.String()
		c.Act, c.Command = "Promote the deployment, or roll it back.", "dcos why "+id
	}
	if back != nil && now < t.ReturnUntil {
		c := cs.of(problem.TakenBack, "warn", id, id)
		c.Title, c.Cause, c.Since, c.Task = "The new version of "+id+" was rolled back", english.Sentence(present.LastLine(back.Why)), back.At, back.Task
		c.Act, c.Command = "Fix the new version and deploy it again.", "dcos why "+id
		if c.suspects = v.SuspectSecrets(t.Row); len(c.suspects) > 0 {
			c.Title = "The restart of " + id + " for a secret was rolled back"
		}
	}
}

// addNoSecret adds an app whose instances or deployment wait for a secret, and reports whether instances do.
func (cs *causes) addNoSecret(v state.View, t *present.Trouble, owner string) bool {
	missing := waits.Secrets(v, t.Row)
	if len(missing) == 0 {
		return false
	}
	id := string(missing[0])
	c := cs.of(problem.SecretMissing, "bad", id, owner)
	c.instances += max(t.Waiting, 1)
	c.Title, c.Cause = "The secret "+id+" is missing", english.Many(c.instances, "instance")+" cannot start without it."
	c.Act, c.Command, c.Since = "Set it; they then start by themselves.", "dcos secret set "+id, present.Earliest(c.Since, max(t.Oldest, t.Stalled).String())
	if _, removed := v.KeptSecret(missing[0]); removed {
		c.Act, c.Command = "Restore it; they then start by themselves.", "dcos secret restore "+id
	}
	return t.Waiting > 0
}
