package v1

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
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
		owner := string(cmp.Or(t.row.App.Owner(), t.row.App.ID))
		s := client.Service{Instances: int(t.row.App.Instances), Running: t.running, Condition: t.condition(now)}
		cs.addCare(v, t, now)
		if cs.addNoSecret(v, t, owner) {
			continue
		}
		switch appStatus(t, &s, now) {
		case statusCrashing:
			cs.addCrash(v, t, owner, now)
		case statusUnhealthy:
			cs.addUnhealthy(v, t, owner)
		case statusNoRoom:
			if cs.addHomeless(v, known, t, owner) || cs.addOverQuota(v, t, owner) {
				continue
			}
			if !known.pools || known.unrented[owner] || !known.partial && !cs.addUnrented(v, t, owner, now) {
				cs.addNoRoom(known, t, owner)
			}
		case statusFailed:
			if f := t.row.LastFailure; f != nil && !t.row.App.Managed() && now.Sub(f.At) < failedJobsFor {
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
	return worstFirst(slices.Concat(out, expiryAttention(v, now), jobAttention(v, now), runAttention(v, now), frameworkAttention(v, now),
		groupAttention(v, now), backupAttention(v), waitAttention(v)))
}

// addCrash adds an app whose instances fail again and again. Processes that end by
// themselves have a cause in their app; what keeps tasks from starting may be the same
// for many.
func (cs *causes) addCrash(v state.View, t *trouble, owner string, now dcos.Time) {
	var last *dcos.Task
	since := dcos.Time(0)
	for k := range v.EndedTasksOf(t.row.App.ID) { // newest first
		if last == nil {
			last = k
		} else if since.Sub(k.EndedAt) > time.Duration(t.row.App.Backoff.MaxDelay())*time.Millisecond+time.Minute {
			break // an earlier series of failures
		}
		since = k.EndedAt
	}
	relapse := ""
	if t.relapses(now) {
		last, relapse, since = t.relapse.Last, t.relapse.Words, cmp.Or(since, t.relapse.Last.EndedAt)
	}
	if last == nil {
		c := cs.of(problem.Crashing, "bad", owner, owner)
		c.instances += int(t.row.App.Instances)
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
	c.instances += int(t.row.App.Instances)
	c.hosts[host], c.unstarted = true, !last.EndedItself() && last.StartedAt == 0
	c.Since = earliest(c.Since, since.String())
	c.show(last.ID, text, last.EndedAt)
	c.relapse, c.suspects, c.starved = relapse, v.SuspectSecrets(t.row), last.Reason == dcos.ReasonNodeMemory
}

// addUnready adds an app with an instance that never gets ready. Those of services may copy data for hours.
func (cs *causes) addUnready(t *trouble, now dcos.Time) {
	k, id := t.slowest, string(t.row.App.ID)
	if k == nil || t.row.App.Managed() || now.Sub(k.StartedAt) < readyWithin {
		return
	}
	c := cs.of(problem.NotReady, "warn", id, id)
	c.Title, c.Cause, c.Since = id+" does not get ready", "The checks of "+many(t.unready, "running instance")+" have not passed.", k.StartedAt.String()
	c.Act, c.Command = "Read the log of the instance and see what the check asks for.", "dcos why "+id
	c.show(k.ID, k.Message, k.StartedAt)
}

// exitWords describes how a task without a message ended.
func exitWords(k *dcos.Task) string {
	if k.Exit != nil {
		return k.Exit.String()
	}
	return taskStatus(k)
}

// show shows an error in the row unless it has a newer one.
func (c *cause) show(task dcos.TaskID, text string, at dcos.Time) {
	if c.Task == "" || at > c.newest {
		c.Task, c.LastError, c.newest = string(task), lastLine(text), at
	}
}

func (cs *causes) addUnhealthy(v state.View, t *trouble, owner string) {
	if t.unhealthy == 0 {
		if !v.AwaitsReboot(t.row.App.ID) {
			cs.of(problem.NodesLost, "bad", "", owner).instances += t.unreachable
		}
		return
	}
	c := cs.of(problem.Unhealthy, "bad", owner, owner)
	c.instances += t.unhealthy
	for k := range v.TasksOf(t.row.App.ID) {
		if isUnhealthy(k) {
			c.show(k.ID, cmp.Or(k.Message, "its health check fails"), k.StartedAt)
		}
	}
}

// addHomeless reports whether an app waits because the node with its volumes is drained, and adds
// it unless that is for a reboot.
func (cs *causes) addHomeless(v state.View, known *census, t *trouble, owner string) bool {
	var n *dcos.Node
	if known.drained != nil { // the search reads all tasks of the app
		n = drainedHome(v, t.row.App.ID)
	}
	if n == nil {
		return v.AwaitsReboot(t.row.App.ID) || awaitsSurvey(v, t.row.App)
	}
	c := cs.of(problem.NoRoom, "warn", "node "+string(n.ID), owner)
	c.home, c.instances, c.Since = n, c.instances+t.waiting, earliest(c.Since, t.oldest.String())
	return true
}

// addOverQuota adds an app whose instances wait for the limit of a role, and reports whether they do.
func (cs *causes) addOverQuota(v state.View, t *trouble, owner string) bool {
	a := t.row.App
	for role := string(a.EffectiveRole()); role != "" && !a.BestEffort(); role = role[:max(0, strings.LastIndexByte(role, '/'))] {
		info, ok := v.Role(dcos.RoleID(role))
		if !ok {
			continue
		}
		kind, over := info.Quota.Limit.Exceeded(plusWithoutPorts(plusWithoutPorts(v.Consumed(info.ID)), t.row.Allocation(a).Need.Amounts()))
		if over && !slices.ContainsFunc(v.Homes(a.ID), func(h state.Home) bool { return !h.InUse }) { // those count already
			quota := "the quota of role " + role + " for " + string(kind)
			c := cs.of(problem.NoRoom, "warn", quota, owner)
			c.quota, c.instances, c.Since = quota, c.instances+t.waiting, earliest(c.Since, t.oldest.String())
			return true
		}
	}
	return false
}

// addNoRoom adds an app whose instances no node can take. Without any node that accepts
// tasks, that is the cause, which has a row of its own unless there are pools.
func (cs *causes) addNoRoom(known *census, t *trouble, owner string) {
	if known.accepting == 0 && !known.pools && !known.partial {
		return
	}
	need, key, borrows := t.row.Allocation(t.row.App).Need.Amounts(), owner, t.row.App.BestEffort()
	if borrows {
		key = dcos.PriorityBestEffort.String()
	} else if kind, lacks := need.Lacking(known.room); lacks {
		key = string(kind)
	}
	c := cs.of(problem.NoRoom, "warn", key, owner)
	if c.instances == 0 {
		c.least, c.borrows = need, borrows
	}
	c.instances += t.waiting
	c.least.CPUs, c.least.Mem = min(c.least.CPUs, need.CPUs), min(c.least.Mem, need.Mem)
	c.least.Disk, c.least.GPUs = min(c.least.Disk, need.Disk), min(c.least.GPUs, need.GPUs)
	c.Since = earliest(c.Since, t.oldest.String())
}

func (cs *causes) addJob(owner string, task dcos.TaskID, text string, at dcos.Time) {
	c := cs.of(problem.JobFailed, "warn", "", owner)
	c.Since = earliest(c.Since, at.String())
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
		out[i].LastError = lastLine(out[i].LastError)
	}
	return out
}

// row completes the row with its sentences.
func (c *cause) row(known *census) client.Attention {
	one := c.Count == 1
	who, is := many(c.Count, "app"), " are "
	if one {
		who, is = c.IDs[0], " is "
	}
	switch c.Kind {
	case problem.Crashing:
		c.Title, c.Command = who+is+statusCrashing, "dcos why "+c.IDs[0]
		c.Cause = plural(c.instances, "Its instance fails", "Instances fail") + " repeatedly soon after starting."
		if !one {
			c.Title += " with the same error"
		} else if c.relapse != "" {
			c.Cause = sentence(c.relapse)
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
		c.Title, c.Command = who+is+statusUnhealthy, "dcos why "+c.IDs[0]
		c.Cause = "The health checks of " + many(c.instances, "running instance") + " fail."
		c.Act = "Read the log of the instance and see what the check asks for."
	case problem.NodesLost:
		c.Title, c.Command = who+plural(c.Count, " waits", " wait")+" for lost nodes", "dcos why "+c.IDs[0]
		c.Cause = many(c.instances, "instance") + plural(c.instances, " is", " are") + " not given up yet, because of volumes or an unreachableStrategy."
		c.Act = "An operator can bring the machines back, or declare them gone."
	case problem.NoRoom:
		c.noRoom(known, who+plural(c.Count, " has", " have"))
	case problem.JobFailed:
		c.Title, c.Act, c.Command = many(c.Count, "job")+" failed", "Read the log, and run it again once the cause is fixed.", "dcos why "+c.IDs[0]
		if one {
			c.Title = "Job " + c.IDs[0] + " failed"
		}
	}
	if one && len(c.suspects) > 0 {
		c.Cause += " " + sentence(suspectWords(c.suspects))
		c.Act, c.Command = "Set a value that works, or restore the one before. If the value is right, restart the app.", "dcos secret restore "+string(c.suspects[0])
	}
	return c.Attention
}

// noRoom completes a row for services without room. who is the beginning of its title.
func (c *cause) noRoom(known *census, who string) {
	c.Title, c.Command = who+" no room for "+many(c.instances, "instance"), "dcos why "+c.IDs[0]
	c.Act = "Ask for less, stop something else, or add a node."
	if c.quota != "" {
		c.Cause, c.Act = "Another instance would exceed "+c.quota+".", "Ask for less, stop something else in that role, or have an operator raise the quota."
		return
	}
	if n := c.home; n != nil {
		c.Cause = plural(c.Count, "Its", "Their") + " volumes are on node " + cmp.Or(n.Hostname, string(n.ID)) + ", which is drained."
		c.Act, c.Command = "An operator can end the drain, or move the volumes.", "dcos node drain "+string(n.ID)+" --undo"
		return
	}
	if c.pools != "" {
		c.Cause, c.Act = sentence(c.pools), "Otherwise ask for less, stop something else, or add a node."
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
		need, most, unit = strconv.FormatInt(c.least.GPUs, 10), strconv.FormatInt(known.room.GPUs, 10), "GPUs"
	}
	c.Cause = "No node has " + need + " " + unit + " free, which " + plural(c.Count, "each instance needs", "the smallest of them needs") + "; the most is " + most + "."
}
