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

// Plan shows the progress of a service's plan until it has ended, by default for ServiceTimeout.
// A service that is gone has ended its plan to uninstall it.
func (w *WaitOptions) Plan(ctx context.Context, e *Env, api *client.Client, id, plan string) error {
	name := strings.TrimPrefix(id, "/")
	if w.NoWait {
		fmt.Fprintf(e.Err, "To look at its progress: dcos service plan status %s\n", name)
		return nil
	}
	f := w.FollowWorkload(e, "plan "+plan+" of "+id, "dcos service plan status "+name+" "+plan)
	if !w.timeoutGiven() {
		f.options.Timeout = ServiceTimeout
	}
	f.WakeOn(api, id)
	show, jobRuns := TreeView{E: e}, false
	return f.Until(ctx, func(ctx context.Context) (bool, error) {
		if jobRuns {
			return f.jobEnded(ctx, api, id)
		}
		p, err := api.ServicePlan(ctx, id, plan)
		if IsNotFound(err) { // nothing had to be done, or the service is gone
			show.end()
			return true, nil
		} else if err != nil {
			return false, err
		}
		f.End()
		show.Update(&p)
		f.Why = waitsFor(&p)
		switch jobRuns = p.Job && plan == "deploy" && p.EndedAt != ""; {
		case jobRuns:
			return f.jobEnded(ctx, api, id)
		case p.Status == "STOPPED":
			return false, Explanation{What: f.What + " was stopped", Why: p.Message, Next: f.Check, Err: errors.New("stopped")}
		case p.Status == "ERROR":
			return false, Explanation{
				What: f.What + " has failed steps and waits for you", Why: strings.Join(p.Errors, "\n     "),
				Next: fmt.Sprintf("fix the cause, then: dcos service plan force-restart %s %s PHASE STEP", name, plan),
				Err:  errors.New("failed steps"),
			}
		}
		return p.Status == "COMPLETE", nil
	})
}

// jobEnded is the look at a service that runs to an end.
func (f *Follower) jobEnded(ctx context.Context, api *client.Client, id string) (bool, error) {
	f.What, f.Check = "the job "+id, "dcos service log "+strings.TrimPrefix(id, "/")
	switch s, err := api.Service(ctx, id); {
	case err != nil:
		return false, err
	case s.State == "failed":
		return false, Explanation{What: f.What + " has failed", Why: s.Why, Next: f.Check, Err: errors.New("failed")}
	case s.State != "finished":
		f.Say("Waiting for the job %s to end.", id)
		return false, nil
	}
	f.End()
	fmt.Fprintf(f.E.Err, "The job %s has finished.\n", id)
	return true, nil
}

// waitsFor returns the message of a plan, or else that of its first step that is not complete.
func waitsFor(p *client.ServicePlan) string {
	for _, phase := range p.Phases {
		for _, step := range phase.Steps {
			if p.Message == "" && step.Status != "COMPLETE" {
				return step.Name + ": " + step.Message
			}
		}
	}
	return p.Message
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
	t.end()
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

// end removes the tree from the terminal.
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
