package scheduler_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

const oneDay = 24 * time.Hour

func lockedRing(t *testing.T, count int, hook string) *serviceWorld {
	t.Helper()
	w, cfg := newServiceWorld(t, count), ringConfig(count, "one")
	cfg.Spec = "level: 4\nsecurity: {enabled: true}" + strings.Replace(ring, "    joined:", "    files: {/cert: '{{ tls `cert` }}'}\n    renewed: "+hook+"\n    joined:", 1)
	w.do(service.Install(w.store.View(), cfg, nil))
	w.settleService()
	w.wantRunning(count)
	return w
}

// days lets time pass, and returns the service's row.
func (w *serviceWorld) days(n int) *dcos.Service {
	for range 2 * n {
		w.live(w.now.Add(oneDay / 2))
		w.must(state.All{}) // as the leader of an idle cluster does, to keep its time
	}
	s, _ := w.store.View().Service(ringID)
	return s
}

func TestCertificatesAreRenewedForAYearWithoutARestart(t *testing.T) {
	t.Parallel()
	w := lockedRing(t, 1, "cleanup")
	before := w.tasksOfRing()
	for day := range 366 {
		if c := w.days(1).Certificates; c.InUseUntil.Sub(w.now) < 59*oneDay || service.Overdue(c, w.now) {
			t.Fatalf("day %d: %+v at %s", day, c, w.now)
		}
	}
	if after := w.tasksOfRing(); len(w.ran) != 12 || !slices.Equal(before, after) {
		t.Errorf("ran %v; the tasks were %v, and are %v", w.ran, before, after)
	}
}

func TestARenewalByRestartStopsOneInstanceAtATime(t *testing.T) {
	t.Parallel()
	w := lockedRing(t, 3, "restart")
	before := w.tasksOfRing()
	c := w.days(31).Certificates
	if kept := slices.ContainsFunc(w.tasksOfRing(), func(id dcos.TaskID) bool { return slices.Contains(before, id) }); kept || w.most != 1 || c.InUseUntil != c.Until {
		t.Errorf("a task was kept: %t; %d were down at a time; %+v", kept, w.most, c)
	}
}

func TestFailedRenewalsAreToldBeforeTheExpiryAndTriedAgain(t *testing.T) {
	t.Parallel()
	w := lockedRing(t, 1, "cleanup")
	w.failed["cleanup"] = 6 // three renewals
	for _, c := range []struct {
		days    int
		overdue bool
		why     string
	}{{31, false, "old ones expire at"}, {30, true, "old ones expire at"}, {30, true, "expired at"}, {30, false, "are renewed at"}} {
		s := w.days(c.days)
		if why := service.Expiry(s, w.now)[0]; !strings.Contains(why, c.why) || service.Overdue(s.Certificates, w.now) != c.overdue {
			t.Errorf("%q, want %+v", why, c)
		}
	}
}

func TestCertificatesWaitForTheEndOfAnUpgrade(t *testing.T) {
	t.Parallel()
	w, cfg := worldAt(t, 3), ringConfig(1, "one")
	for head, want := range map[string]string{
		"security: {enabled: true}":           "needs `level: 4`",
		"logins: [admin]":                     "needs `level: 4`",
		"level: 4\nsecurity: {enabled: true}": "dcos upgrade finish",
	} {
		cfg.Spec = head + ring
		if _, err := service.Install(w.store.View(), cfg, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", head, err, want)
		}
	}
}

func TestARenewalEndsWhenAnUpdateTakesItsCommandAway(t *testing.T) {
	t.Parallel()
	w, cfg := newServiceWorld(t, 1), ringConfig(1, "one")
	cfg.Spec = "level: 4\nsecurity: {enabled: true, changeable: true}" + strings.Replace(ring, "    commands:\n",
		"    files: {/cert: '{{ tls `cert` }}'}\n    renewed: reload\n    commands:\n      reload: {run: [reload], retries: 1}\n", 1)
	w.do(service.Install(w.store.View(), cfg, nil))
	w.settleService()
	w.failed["reload"] = 9
	w.days(30)
	if p := w.plan(service.PlanRenew); p.State == service.StateComplete {
		t.Fatalf("the renewal is over before the update: %+v", p)
	}
	cfg.Spec = "level: 4\nsecurity: {enabled: false, changeable: true}" + ring
	w.do(service.Configure(w.store.View(), ringID, cfg, nil))
	w.settleService()
	w.do(service.Control(w.store.View(), ringID, service.Retry, service.PlanRenew, "load", "node-0"))
	w.settleService()
	if p := w.plan(service.PlanRenew); p.State != service.StateComplete {
		t.Errorf("%+v", p)
	}
	w.wantRunning(1)
}

func TestARenewalFollowsAnUpdateThatRenamesItsCommand(t *testing.T) {
	t.Parallel()
	w, cfg := newServiceWorld(t, 1), ringConfig(1, "one")
	cfg.Spec = "level: 4\nsecurity: {enabled: true}" + strings.Replace(ring, "    commands:\n",
		"    files: {/cert: '{{ tls `cert` }}'}\n    renewed: reload\n    commands:\n      reload: {run: [reload], retries: 1}\n", 1)
	w.do(service.Install(w.store.View(), cfg, nil))
	w.settleService()
	w.failed["reload"] = 9
	if c := w.days(31).Certificates; c.InUseUntil == c.Until {
		t.Fatalf("the renewal is over before the update: %+v", c)
	}
	cfg.Spec = strings.ReplaceAll(cfg.Spec, "reload", "reread")
	w.do(service.Configure(w.store.View(), ringID, cfg, nil))
	if c := w.days(1).Certificates; c.InUseUntil != c.Until {
		t.Errorf("%+v", w.plan(service.PlanRenew))
	}
}
