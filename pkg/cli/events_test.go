package cli

import (
	"context"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestEventsThatAreMissedAreSaidToBe(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	e, _, errs := w.env("", "events", "--follow")
	e.Err = &hook{errs, "are not shown", cancel}
	code := make(chan int, 1)
	go func() { code <- Run(ctx, e) }() // ends with the message
	for ctx.Err() == nil {
		w.cluster.Do(state.PutNode{Node: apitest.Node("n1")}, state.PutNode{Node: apitest.Node("n2")})
		w.cluster.Forget()
	}
	if got := <-code; got != cmdline.ExitOK || !strings.Contains(errs.String(), "are not shown") {
		t.Errorf("exit code %d: %s", got, errs)
	}
}

func TestATopicThatTheUserMayNotSeeIsReportedOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.run(cmdline.ExitOK, "yet another secret", "user", "create", "ann", "--password-file", "-", "--grant", "/nodes=read")
	w.run(cmdline.ExitOK, "", "auth", "login", "--username", "ann", "--password", "yet another secret")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	e, _, errs := w.env("", "events", "--follow", "--topic", "nodes,tasks")
	e.Err = &hook{errs, "are not shown", cancel}
	if code := Run(ctx, e); code != cmdline.ExitOK || strings.Count(errs.String(), "tasks are not shown") != 1 {
		t.Errorf("exit code %d: %s", code, errs)
	}
}
