package cmdline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// ServiceTimeout is how long a command waits for a plan: a ring of databases forms
// slowly.
const ServiceTimeout = time.Hour

// IsService reports whether an id belongs to a service whose instances are pods.
func IsService(ctx context.Context, api *client.Client, id string) bool {
	row, err := api.Service(ctx, id)
	return err == nil && row.Kind == KindService
}

// FollowPlan shows the progress of a plan until it has ended. A service that is gone
// has ended its plan to uninstall it.
func FollowPlan(ctx context.Context, e *Env, api *client.Client, id, plan string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, context.DeadlineExceeded)
	defer cancel()
	show := TreeView{E: e}
	look := fmt.Sprintf("dcos service plan status %s %s", strings.TrimPrefix(id, "/"), plan)
	var last client.ServicePlan
	for f := new(Follower); ; {
		p, err := api.ServicePlan(ctx, id, plan)
		switch {
		case ctx.Err() != nil:
			return stoppedFollowing(ctx, e, id, plan, look, &last)
		case IsNotFound(err):
			show.end()
			return nil // nothing had to be done, or the service is gone
		case f.GivesUp(err):
			return err
		case err == nil:
			last = p
			show.Update(&p)
		}
		if err == nil && p.Job && plan == "deploy" && p.EndedAt != "" {
			return followFinite(ctx, e, api, id)
		}
		if err == nil {
			switch p.Status {
			case "COMPLETE":
				return nil
			case "STOPPED":
				return Explanation{What: fmt.Sprintf("plan %s of %s was stopped", plan, id), Why: p.Message, Next: look, Err: errors.New("stopped")}
			case "ERROR":
				return Explanation{
					What: fmt.Sprintf("plan %s of %s has failed steps and waits for you", plan, id), Why: strings.Join(p.Errors, "\n     "),
					Next: fmt.Sprintf("fix the cause, then: dcos service plan force-restart %s %s PHASE STEP", strings.TrimPrefix(id, "/"), plan),
					Err:  errors.New("failed steps"),
				}
			}
		}
		f.Pause(ctx)
	}
}

// followFinite waits for the end of a job, and returns an error if it has failed.
func followFinite(ctx context.Context, e *Env, api *client.Client, id string) error {
	name := strings.TrimPrefix(id, "/")
	for f := new(Follower); ctx.Err() == nil; {
		s, err := api.Service(ctx, id)
		switch {
		case ctx.Err() != nil:
		case IsNotFound(err) || f.GivesUp(err):
			return err
		case s.State == "finished":
			fmt.Fprintf(e.Err, "The job %s has finished.\n", id)
			return nil
		case s.State == "failed":
			return Explanation{What: "the job " + id + " has failed", Why: s.Why, Next: "dcos service log " + name, Err: errors.New("failed")}
		case f.looks == 0:
			fmt.Fprintf(e.Err, "Waiting for the job %s to end.\n", id)
		}
		f.Pause(ctx)
	}
	fmt.Fprintf(e.Err, "\nStopped waiting; the job %s goes on. To look at it: dcos service log %s\n", id, name)
	return QuietExit(ExitTimeout)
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
		return Explanation{
			What: fmt.Sprintf("plan %s of %s has not ended in time", plan, id), Why: why,
			Next: look + " (the cluster keeps working on it)", Err: context.DeadlineExceeded,
		}
	}
	fmt.Fprintf(e.Err, "\nStopped waiting; the cluster goes on with plan %s of %s. To look at it: %s\n", plan, id, look)
	return QuietExit(ExitTimeout)
}

// TreeView shows the progress of a plan: a tree that is redrawn on a terminal, one
// line for each change elsewhere.
type TreeView struct {
	E     *Env
	drawn string
	steps map[string]string // what was said of each step
}

// MaxTree is the number of lines of a tree that is redrawn. Longer trees do not
// show what is complete, and are cut.
const MaxTree = 20

// Update redraws the plan on a terminal, and prints what has changed elsewhere.
func (t *TreeView) Update(p *client.ServicePlan) {
	if !t.E.TTY {
		t.lines(p)
		return
	}
	lines := strings.SplitAfter(PlanTree(p), "\n")
	lines = lines[:len(lines)-1]
	if len(lines) > MaxTree {
		kept := lines[:0]
		for _, l := range lines {
			if !strings.Contains(l, "(COMPLETE)") {
				kept = append(kept, l)
			}
		}
		if len(kept) > MaxTree {
			kept = append(kept[:MaxTree-1], fmt.Sprintf("and %d more\n", len(kept)-MaxTree+1))
		}
		lines = kept
	}
	for i, l := range lines {
		lines[i] = Truncate(strings.TrimSuffix(l, "\n"), t.E.Width) + "\n"
	}
	text := strings.Join(lines, "")
	if text == t.drawn {
		return
	}
	if n := strings.Count(t.drawn, "\n"); n > 0 {
		fmt.Fprintf(t.E.Err, "\x1b[%dA\x1b[J", n)
	}
	fmt.Fprint(t.E.Err, text)
	t.drawn = text
}

// lines says what has changed since the last time.
func (t *TreeView) lines(p *client.ServicePlan) {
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
			fmt.Fprintln(t.E.Err, Printable(p.Name+": "+text))
		}
	}
}

// end removes the tree of a service that is gone.
func (t *TreeView) end() {
	if n := strings.Count(t.drawn, "\n"); n > 0 {
		fmt.Fprintf(t.E.Err, "\x1b[%dA\x1b[J", n)
	}
}

// Uninstalled waits until the app or the service of a package is gone.
func (w *WaitOptions) Uninstalled(ctx context.Context, e *Env, api *client.Client, id string) error {
	if !IsService(ctx, api, id) {
		return w.removed(ctx, e, api, id)
	}
	if err := w.Plan(ctx, e, api, id, "uninstall"); err != nil || w.NoWait {
		return err
	}
	return w.removed(ctx, e, api, id)
}

// KindService is the kind of services whose instances are pods.
const KindService = "service"

// ServiceStatus returns the word for a service's state, also from a master that does not
// send a status yet.
func ServiceStatus(s client.Service) string { return cmp.Or(s.Status, s.Condition, s.State) }

// PlanTree draws a plan as the DC/OS SDK's command line did, with what its steps wait
// for.
func PlanTree(p *client.ServicePlan) string {
	var b strings.Builder
	line := func(indent, branch, name, status, why string) {
		text := fmt.Sprintf("%s%s%s (%s)", indent, branch, name, status)
		if why != "" && status != "COMPLETE" {
			text += ": " + strings.ReplaceAll(why, "\n", " ")
		}
		b.WriteString(Printable(text) + "\n")
	}
	line("", "", p.Name, p.Status, p.Message)
	for i, phase := range p.Phases {
		branch, indent := branchOf(i, len(p.Phases))
		line("", branch, phase.Name, phase.Status, "")
		for j, step := range phase.Steps {
			branch, _ := branchOf(j, len(phase.Steps))
			line(indent, branch, step.Name, step.Status, step.Message)
		}
	}
	return b.String()
}

// branchOf returns what stands before element i of n in a tree, and before all that
// is below it.
func branchOf(i, n int) (branch, below string) {
	if i == n-1 {
		return "└─ ", "   "
	}
	return "├─ ", "│  "
}
