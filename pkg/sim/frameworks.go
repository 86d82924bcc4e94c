package sim

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// The roles of the frameworks. The first two share a limit, so that offers to both promise more
// than it allows. Runs without a job count towards it too.
const (
	batchRole dcos.RoleID = "batch"
	smallRole dcos.RoleID = "batch/small" // has no settings
	keptRole  dcos.RoleID = "kept"        // has a guarantee
	dataRole  dcos.RoleID = "data"        // reserves
)

// contests gives a contest its rules.
func (r *rules) contests(run Run) {
	if run.Contest != nil {
		*r = rules{
			masters: 3, machines: contestMachines, late: r.late, sync: r.sync, snapshot: 4 << 20, level: state.Level,
			write: time.Minute, calm: calmFor, rest: convergeIn, frameworks: true, contest: run.Contest,
		}
	}
}

// beginFrameworks makes the user and the roles of the frameworks, and starts their schedulers.
func (c *client) beginFrameworks() {
	w := c.w
	if !w.rules.frameworks {
		return
	}
	begin := c.startFrameworks
	if w.rules.contest != nil {
		begin = c.startContest
	}
	c.insist(state.PutUser{User: dcos.User{ID: frameworkUser, PasswordHash: "x"}}, begin, nil)
}

func (c *client) startFrameworks() {
	w, g := c.w, &c.w.rng
	for _, role := range []dcos.RoleID{batchRole, smallRole, keptRole, dataRole, batchRole} {
		o := newOutsider(w, role)
		o.most, o.longest = 2+g.below(8), g.pick(time.Second, 5*time.Second, 30*time.Second)
		o.aware, o.modern, o.failover = g.one(2), g.one(2) || role == dataRole, g.pick(0, 5*time.Second, time.Hour, time.Hour)
		o.groups, o.reserves, o.sloppy = g.one(2), role == dataRole, true
		if len(w.outsiders) > 4 {
			o.most, o.sits = 0, g.one(2)
		}
		o.start(g.between(0, 20*time.Second))
	}
	if g.one(2) { // one that fills the cluster, up to what is guaranteed to others
		o := newOutsider(w, dcos.DefaultRole)
		o.most, o.cpus, o.longest, o.sloppy = math.MaxInt, 0.9, 30*time.Second, true
		o.start(g.between(0, time.Minute))
	}
	c.changeRoles()
	c.reserve()
}

// reserve reserves CPUs as an operator does, without an offer and so without regard for quotas.
// The framework of the role gives them up again.
func (c *client) reserve() {
	w := c.w
	if w.now > w.length-w.rules.calm-quiet {
		return
	}
	some := dcos.Portion{Stack: dcos.Stack{{Role: dataRole}}, Resources: resource.Set{CPUs: resource.Scalar(100 + 100*w.rng.below(8))}}
	c.send(state.ChangeResources{Node: w.aMachine().id, Operation: state.Operation{Kind: dcos.OperationReserve, Resources: []dcos.Portion{some}}}, func(state.Item, error) {})
	w.after(w.rng.between(0, 4*time.Second), "operator", 0, c.reserve)
}

// changeRoles sets the weights and quotas again and again. It forces none, so no role may ever be
// over its limit.
func (c *client) changeRoles() {
	w, g := c.w, &c.w.rng
	if w.now > w.length-w.rules.calm-quiet { // no request may overtake endFrameworks
		return
	}
	for _, role := range []dcos.RoleID{batchRole, keptRole, dataRole} {
		q := dcos.Quota{Limit: resource.Limit{CPUs: new(resource.Scalar(1000 + 100*g.below(15)))}}
		if role == keptRole {
			q.Guarantee.CPUs = *q.Limit.CPUs - resource.Scalar(100*g.below(5))
		}
		c.send(state.All{Commands: []state.Command{state.PutRole{Role: role, Weight: uint32(500 * g.below(6))}, state.PutQuota{Role: role, Quota: q}}}, func(state.Item, error) {})
	}
	w.after(g.between(time.Second, 40*time.Second), "user with a quota", 0, c.changeRoles)
}

// endFrameworks frees what is guaranteed, so that all apps fit, and tears down the frameworks that
// no scheduler knows: the answers to their subscriptions were lost, or a restore has brought them back.
func (c *client) endFrameworks() {
	w := c.w
	if !w.rules.frameworks {
		return
	}
	for _, role := range []dcos.RoleID{batchRole, keptRole} {
		c.insist(state.PutQuota{Role: role}, func() {}, nil)
	}
	var tidy func()
	tidy = func() {
		if l := w.aLeader(); l != nil && !slices.ContainsFunc(w.outsiders, (*outsider).subscribing) {
			for _, id := range w.orphans(l.store.View()) {
				if w.check.orphanShown(l.store.View(), id) {
					c.send(state.TeardownFramework{ID: id, Why: "no scheduler knows it"}, func(state.Item, error) {})
				}
			}
		}
		w.after(time.Second, "operator", 0, tidy)
	}
	tidy()
}

func (w *world) orphans(v state.View) (ids []dcos.FrameworkID) {
	for f := range v.Frameworks() {
		if !f.Removed() && !slices.ContainsFunc(w.outsiders, func(o *outsider) bool { return o.id == f.ID }) {
			ids = append(ids, f.ID)
		}
	}
	return ids
}

// lasting returns a command whose process exits after a time, with a code.
func lasting(d time.Duration, code int) string {
	return fmt.Sprintf("last %d %d", d.Milliseconds(), code)
}

// lastingFate returns what lasting has asked for, if the process has such a command.
func lastingFate(argv []string) (after time.Duration, code int, ok bool) {
	for _, a := range argv {
		var millis int64
		if n, _ := fmt.Sscanf(a, "last %d %d", &millis, &code); n == 2 {
			return time.Duration(millis) * time.Millisecond, code, true
		}
	}
	return 0, 0, false
}
