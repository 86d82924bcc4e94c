package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// ring is the service that users install. Its processes serve until they are stopped,
// and its commands end after a while.
const ring = `
replace-after: 1m
pods:
  node:
    count: "{{ .options.count }}"
    image: ring:1
    cpus: 0.1
    mem: 64
    grace: 1s
    volumes: {data: {path: /data, size: 100}}
    files: {/etc/ring: "word {{ .options.word }}"}
    command: "serve {{ .previous.ip }}"
    ready: {command: [ready], interval: 2s}
    commands:
      cleanup: {run: [cleanup], retries: 5}
      leave: {run: [leave], retries: 5}
      missing: {run: [missing]}
      save: {run: [save, badly], retries: 1}
    joined: cleanup
    leave: leave
    gone: missing
plans:
  backup:
    phases: [{name: save, command: save, pod: node}, {name: again, pod: node}]
`

// laterRing is the next release. Its service is asked before an instance is stopped. Each
// update changes the lifetime of its certificates, which renews them.
var laterRing = "level: 4\nsecurity: {enabled: true, lifetime: '{{ add 100 .options.word }}h', changeable: true}" + strings.NewReplacer(
	"    commands:\n", "    may-stop: safe\n    settled: settle\n    renewed: settle\n    commands:\n      safe: {run: [safe], timeout: 20s}\n      settle: {run: [settle], retries: 5}\n",
	"[save, badly]", "[save]",
	"plans:\n", "backup: {save: [{command: save, parallel: true}], load: [{command: settle}]}\nplans:\n",
	"word {{ .options.word }}", "word {{ .options.word }} in {{ fact `rack` }} until {{ tls `cert` }}",
).Replace(ring)

const ringID = dcos.AppID("/ring")

// serviceTime is how much longer a cluster with a service needs to come to rest: a new
// leader stops no instance for a while, and the instances are changed one by one.
const serviceTime = 90 * time.Second

// serviceUser simulates the operators of the service.
type serviceUser struct {
	w     *world
	word  int
	most  int  // instances
	keeps bool // they uninstall with --keep-volumes
}

// serves adds the service, and some of its faults.
func (r *rules) serves(g *chance) {
	r.service = true
	r.calm += serviceTime
	r.rest += serviceTime
	r.every = max(r.every, 5*time.Second)
	for _, f := range serviceFaults {
		if g.one(2) {
			r.faults = append(r.faults, f, f, f)
		}
	}
	if r.job = g.one(2); r.job {
		r.faults = append(r.faults, finiteFault, finiteFault, finiteFault)
	}
}

// begin starts the operators of the service, if there is one.
func (u *serviceUser) begin() {
	if u.w.rules.service {
		u.most, u.keeps = min(3, u.w.rules.machines-1), u.w.rng.one(2)
		u.w.often(time.Second, 25*time.Second, "operator of the service", u.act)
		u.retrySteps()
	}
	if u.w.rules.job {
		u.w.often(time.Second, 20*time.Second, "user with an errand", u.errand)
	}
}

// act does what an operator may want, according to any master.
func (u *serviceUser) act() {
	g := &u.w.rng
	u.ask(func(v state.View) (string, state.Command, error) {
		s, ok := v.Service(ringID)
		pod := service.InstanceName("node", uint32(g.below(u.most)))
		switch n := g.below(20); {
		case !ok:
			return u.install(v)
		case n < 6:
			c, err := service.Configure(v, ringID, u.config(v), nil)
			return "configured", c, err
		case n < 9:
			c, err := service.ReplacePod(v, ringID, pod)
			return "pod replaced", c, err
		case n < 11:
			c, err := service.RestartPod(v, ringID, pod)
			return "pod restarted", c, err
		case n < 15 && savesItself(v, s):
			c, err := backUp(v, ringID)
			return "backup asked for", c, err
		case n < 15:
			c, err := service.StartPlan(v, ringID, "backup", nil)
			return "backup started", c, err
		case n < 16:
			c, err := service.StartPlan(v, ringID, service.PlanRestart, nil)
			return "restarted", c, err
		case n < 17:
			c, err := service.Uninstall(v, ringID, u.keeps)
			return "uninstalled", c, err
		}
		if len(s.Plans) == 0 {
			return "", nil, dcos.ErrNotFound
		}
		act := []service.Act{service.Pause, service.Resume, service.Stop, service.Force}[g.below(4)]
		c, err := service.Control(v, ringID, act, s.Plans[g.below(len(s.Plans))].Name, "", "")
		return "plan " + act.String(), c, err
	})
}

// keepsData reports whether a pod goes by an uninstall that is to keep its volumes.
func (u *serviceUser) keepsData(v state.View, pod *dcos.App) bool {
	s, ok := v.Service(ringID)
	return ok && u.keeps && pod.Member.Service == ringID && slices.ContainsFunc(s.Plans, func(p dcos.Plan) bool { return p.Name == service.PlanUninstall })
}

// install creates the service, now and then from a backup.
func (u *serviceUser) install(v state.View) (string, state.Command, error) {
	what, cfg := "installed", u.config(v)
	if cfg.Spec == laterRing && u.w.rng.one(2) {
		what, cfg.Restore = "restored", &dcos.BackupSource{Place: dcos.BackupPlace{URL: "/backups/earlier"}, Name: "20270101T000000Z"}
		for i := 0; i < u.most && v.MayHaveNewer("", nil) != nil; i++ { // it awaits no node: docs/ops/restore.md#newer-data
			u.w.data.of(instanceOf(ringID, "node", uint32(i))).extra++
		}
	}
	c, err := service.Install(v, cfg, nil)
	return what, c, err
}

// config returns a configuration that differs in the size, in what processes see, or in
// nothing. It is of the later release if the cluster allows that, except now and then.
func (u *serviceUser) config(v state.View) dcos.ServiceConfig {
	g := &u.w.rng
	if g.one(2) {
		u.word++
	}
	options := fmt.Appendf(nil, `{"count":%d,"word":"%d"}`, 1+g.below(u.most), u.word)
	c := dcos.ServiceConfig{Service: ringID, Package: "ring", Version: "1", Spec: ring, Options: options}
	if !g.one(3) && !service.TooNew(v, laterRing) || beingRestored(v) {
		c.Version, c.Spec = "1-1", laterRing
	}
	return c
}

// ask sends what do makes from the state of any master, which may be old.
func (u *serviceUser) ask(do func(v state.View) (what string, c state.Command, err error)) {
	m := u.w.client.any()
	if !m.up {
		return
	}
	v := m.store.View()
	if info, ok := v.Cluster(); !ok || info.Level < 3 {
		return
	}
	what, cmd, err := do(v)
	switch {
	case errors.Is(err, dcos.ErrConflict), errors.Is(err, dcos.ErrNotFound):
		return
	case err != nil:
		u.w.fail("an operator of the service is refused: %v", err)
	case cmd == nil:
		return
	}
	u.w.client.sendAs(state.Origin{Principal: "user"}, []state.Command{cmd}, func(items []state.Item, err error) {
		if err == nil && items[0].Err == nil {
			u.w.count("service " + what)
			u.w.note("user: the service is %s", what)
		}
	})
}

// commandFate decides when and how a command of the service exits.
func (c *client) commandFate(argv []string) (after time.Duration, code int, ends bool) {
	g := &c.w.rng
	if !c.w.calm && g.one(8) || slices.Contains(argv, "missing") && g.one(4) {
		code = 1
	}
	if slices.Contains(argv, "badly") && !c.w.calm && !g.one(4) { // so that steps fail for good
		code = 1
	}
	if slices.Contains(argv, "safe") {
		return g.between(50*time.Millisecond, time.Second), code, true
	}
	return g.between(50*time.Millisecond, 6*time.Second), code, true
}

// commandName returns the name of the command that a pod runs, "" if it is none.
func commandName(app dcos.AppID) string {
	if strings.HasPrefix(string(app), string(storeID)+"/backup.") {
		return "backup"
	}
	_, name, _ := strings.Cut(string(app[strings.LastIndexByte(string(app), '/')+1:]), ".")
	return strings.TrimSuffix(strings.TrimRight(name, ".-0123456789"), "-ask")
}

// serviceFaults strike while a plan is under way.
var serviceFaults = []fault{
	{"leader killed in a plan", func(w *world) bool {
		return w.check.services.soon(w, func() {
			if l := w.aLeader(); l != nil {
				w.note("master %d is killed in a plan", l.id)
				l.end(w.rng.between(50*time.Millisecond, 3*time.Second))
			}
		})
	}},
	{"machine lost in a plan", func(w *world) bool {
		return w.check.services.soon(w, func() {
			if m := w.aMachine(); m.power && !w.calm {
				w.note("machine %s is lost in a plan", m.addr())
				m.restartPower(w.rng.between(70*time.Second, 140*time.Second))
			}
		})
	}},
}
