package control_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// master is a real state whose leader can be deposed, and whose disk can be full.
type master struct {
	*apitest.Cluster
	runtime       control.Runtime
	deposed, full atomic.Bool
	log           bytes.Buffer
}

func (m *master) Propose(ctx context.Context, by state.Origin, cmds ...state.Command) (state.Result, error) {
	if m.full.Load() {
		return state.Result{}, errors.New("the disk is full")
	}
	return m.Cluster.Propose(ctx, by, cmds...)
}

func lead(t *testing.T, c control.Controller, step control.Step) *master {
	m := &master{Cluster: apitest.New()}
	m.runtime = control.Runtime{Proposer: m, Feed: m, Leads: func() bool { return !m.deposed.Load() }, Log: slog.New(slog.NewTextHandler(&m.log, nil))}
	c.Name, c.Begin = "test", func(dcos.Time) control.Step { return step }
	go m.runtime.Run(t.Context(), c)
	return m
}

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func token(id string) state.Command {
	return state.PutToken{Token: dcos.JoinToken{ID: id, Role: dcos.RoleAgent, SecretHash: []byte("x")}}
}

func TestAStepSeesWhatTheAnswersBeforeItHaveProposed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var orders atomic.Int32
		lead(t, control.Controller{Every: time.Second}, func(u *control.Turn) {
			if _, done := u.View.Token("a"); done {
				return
			}
			u.Order(control.Order{Do: func(ctx context.Context, _ state.View) control.Step {
				orders.Add(1)
				sleep.For(ctx, 5*time.Second) // longer than several steps
				return func(u *control.Turn) { u.Propose(token("a")); u.Again() }
			}})
		})
		if pass(time.Minute); orders.Load() != 1 {
			t.Errorf("the order was given %d times", orders.Load())
		}
	})
}

func TestOrdersAreBoundedCancelledAndConfirmed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var running atomic.Int32
		c := control.Controller{Every: time.Second, AtOnce: 2, Bell: control.NewBell(), Urgent: func(u *control.Turn) {
			for key := range 5 {
				u.Cancel(key)
			}
		}}
		m := lead(t, c, func(u *control.Turn) {
			for key := range 5 {
				u.Order(control.Order{Key: key, Confirm: true, Do: func(ctx context.Context, _ state.View) control.Step {
					running.Add(1)
					<-ctx.Done()
					running.Add(-1)
					return nil
				}})
			}
		})
		if pass(time.Minute); running.Load() != 2 || m.runtime.Statuses()[0].Orders != 5 {
			t.Errorf("%d orders run: %+v", running.Load(), m.runtime.Statuses())
		}
		m.deposed.Store(true)
		c.Bell.Ring()
		if pass(time.Minute); running.Load() != 0 {
			t.Errorf("%d orders of a deposed leader run", running.Load())
		}
	})
}

func TestALastingFailureIsLoggedOnceAndCountedEachTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := lead(t, control.Controller{Every: time.Second}, func(u *control.Turn) { u.Propose(state.RemoveReceiver{Name: "gone"}) })
		pass(5 * time.Second) // what is not found is no failure
		m.full.Store(true)
		pass(10 * time.Second)
		if s := m.runtime.Statuses()[0]; s.Failures != 10 || s.Failure != "the disk is full" || strings.Count(m.log.String(), "\n") != 1 {
			t.Errorf("%+v, with the log %s", s, &m.log)
		}
	})
}

func TestAWatcherGetsABurstOfChangesInOneStep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var steps []string
		m := lead(t, control.Controller{Watch: func(c state.Commit) ([]state.Change, bool) { return c.Changes[:1], true }}, func(u *control.Turn) {
			steps = append(steps, fmt.Sprint(u.Reset, len(u.Changes)))
		})
		pass(time.Hour)
		m.Do(token("a"))
		m.Do(token("b"))
		if pass(time.Hour); !slices.Equal(steps, []string{"true 0", "false 2"}) {
			t.Errorf("steps: %q", steps)
		}
	})
}
