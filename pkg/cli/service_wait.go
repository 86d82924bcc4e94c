package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// serviceTimeout is how long a command waits for a plan: a ring of databases forms
// slowly.
const serviceTimeout = time.Hour

// isService reports whether an id belongs to a service whose instances are pods.
func isService(ctx context.Context, api *client.Client, id string) bool {
	row, err := api.Service(ctx, id)
	return err == nil && row.Kind == kindService
}

// followPlan shows the progress of a plan until it has ended. A service that is gone
// has ended its plan to uninstall it.
func followPlan(ctx context.Context, e *Env, api *client.Client, id, plan string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, context.DeadlineExceeded)
	defer cancel()
	show := treeView{e: e}
	look := fmt.Sprintf("dcos service plan status %s %s", strings.TrimPrefix(id, "/"), plan)
	var last client.ServicePlan
	var lostSince time.Time
	for pause := firstPoll; ; pause = min(pause*3/2, slowestPoll) {
		p, err := api.ServicePlan(ctx, id, plan)
		switch {
		case ctx.Err() != nil:
			return stoppedFollowing(ctx, e, id, plan, look, &last)
		case isNotFound(err):
			show.end()
			return nil // nothing had to be done, or the service is gone
		case !retryable(err) || elapsed(&lostSince, err != nil, time.Now()) > unreachableAfter:
			return err
		case err == nil:
			last = p
			show.update(&p)
		}
		if err == nil && p.Job && plan == "deploy" && p.EndedAt != "" {
			return followFinite(ctx, e, api, id)
		}
		if err == nil {
			switch p.Status {
			case "COMPLETE":
				return nil
			case "STOPPED":
				return explanation{what: fmt.Sprintf("plan %s of %s was stopped", plan, id), why: p.Message, next: look, err: errors.New("stopped")}
			case "ERROR":
				return explanation{
					what: fmt.Sprintf("plan %s of %s has failed steps and waits for you", plan, id), why: strings.Join(p.Errors, "\n     "),
					next: fmt.Sprintf("fix the cause, then: dcos service plan force-restart %s %s PHASE STEP", strings.TrimPrefix(id, "/"), plan),
					err:  errors.New("failed steps"),
				}
			}
		}
		t := time.NewTimer(pause)
		select {
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
		}
	}
}

// followFinite waits for the end of a job, and returns an error if it has failed.
func followFinite(ctx context.Context, e *Env, api *client.Client, id string) error {
	name := strings.TrimPrefix(id, "/")
	var lostSince time.Time
	for pause := firstPoll; ctx.Err() == nil; pause = min(pause*3/2, slowestPoll) {
		s, err := api.Service(ctx, id)
		switch {
		case ctx.Err() != nil:
		case isNotFound(err) || !retryable(err) || elapsed(&lostSince, err != nil, time.Now()) > unreachableAfter:
			return err
		case s.State == "finished":
			fmt.Fprintf(e.Err, "The job %s has finished.\n", id)
			return nil
		case s.State == "failed":
			return explanation{what: "the job " + id + " has failed", why: s.Why, next: "dcos service log " + name, err: errors.New("failed")}
		case pause == firstPoll:
			fmt.Fprintf(e.Err, "Waiting for the job %s to end.\n", id)
		}
		sleep.For(ctx, pause)
	}
	fmt.Fprintf(e.Err, "\nStopped waiting; the job %s goes on. To look at it: dcos service log %s\n", id, name)
	return quietExit(exitTimeout)
}

// stoppedFollowing returns the error for a wait that ended before the plan did.
func stoppedFollowing(ctx context.Context, e *Env, id, plan, look string, last *client.ServicePlan) error {
	if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		why := last.Message
		for _, phase := range last.Phases {
			for _, step := range phase.Steps {
				if why == "" && step.Status != "COMPLETE" {
					why = step.Name + ": " + step.Message
				}
			}
		}
		return explanation{
			what: fmt.Sprintf("plan %s of %s has not ended in time", plan, id), why: why,
			next: look + " (the cluster keeps working on it)", err: context.DeadlineExceeded,
		}
	}
	fmt.Fprintf(e.Err, "\nStopped waiting; the cluster goes on with plan %s of %s. To look at it: %s\n", plan, id, look)
	return quietExit(exitTimeout)
}

// treeView shows the progress of a plan: a tree that is redrawn on a terminal, one
// line for each change elsewhere.
type treeView struct {
	e     *Env
	drawn string
	steps map[string]string // what was said of each step
}

// maxTree is the number of lines of a tree that is redrawn. Longer trees do not
// show what is complete, and are cut.
const maxTree = 20

func (t *treeView) update(p *client.ServicePlan) {
	if !t.e.TTY {
		t.lines(p)
		return
	}
	lines := strings.SplitAfter(planTree(p), "\n")
	lines = lines[:len(lines)-1]
	if len(lines) > maxTree {
		kept := lines[:0]
		for _, l := range lines {
			if !strings.Contains(l, "(COMPLETE)") {
				kept = append(kept, l)
			}
		}
		if len(kept) > maxTree {
			kept = append(kept[:maxTree-1], fmt.Sprintf("and %d more\n", len(kept)-maxTree+1))
		}
		lines = kept
	}
	for i, l := range lines {
		lines[i] = truncate(strings.TrimSuffix(l, "\n"), t.e.Width) + "\n"
	}
	text := strings.Join(lines, "")
	if text == t.drawn {
		return
	}
	if n := strings.Count(t.drawn, "\n"); n > 0 {
		fmt.Fprintf(t.e.Err, "\x1b[%dA\x1b[J", n)
	}
	fmt.Fprint(t.e.Err, text)
	t.drawn = text
}

// lines says what has changed since the last time.
func (t *treeView) lines(p *client.ServicePlan) {
	if t.steps == nil {
		t.steps = make(map[string]string)
	}
	for _, phase := range p.Phases {
		for _, step := range phase.Steps {
			text := step.Name + " (" + step.Status + ")"
			if step.Status != "COMPLETE" && step.Message != "" {
				text += ": " + step.Message
			}
			key := phase.Name + " " + step.Name
			if step.Status == "PENDING" && t.steps[key] == "" || t.steps[key] == text {
				continue
			}
			t.steps[key] = text
			fmt.Fprintln(t.e.Err, printable(p.Name+": "+text))
		}
	}
}

// end removes the tree of a service that is gone.
func (t *treeView) end() {
	if n := strings.Count(t.drawn, "\n"); n > 0 {
		fmt.Fprintf(t.e.Err, "\x1b[%dA\x1b[J", n)
	}
}
