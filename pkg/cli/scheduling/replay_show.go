package scheduling

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/replay"
	"github.com/dcos-go/dcos/pkg/cli/replay/trace"
	"github.com/dcos-go/dcos/pkg/english"
)

func printPacking(e *cmdline.Env, p *replay.Packing, rebalanced bool) error {
	fmt.Fprintf(e.Out, "Tasks:         %d\n", p.Tasks-p.TooLarge)
	if p.TooLarge > 0 {
		fmt.Fprintf(e.Out, "Too large:     %d more\n", p.TooLarge)
	}
	if rebalanced {
		fmt.Fprintf(e.Out, "On arrival:    %s\nMoves:         %d\n", english.Count(p.OnArrival, "machine"), p.Moves)
	}
	_, err := fmt.Fprintf(e.Out, "Machines:      %d\nVolume bound:  %d\nOver bound:    %.4f\n", p.Machines, p.Bound, p.OverBound)
	printNotes(e, p.Notes)
	return err
}

func printNotes(e *cmdline.Env, notes []string) {
	for _, note := range notes {
		fmt.Fprintf(e.Err, "Note: %s\n", cmdline.Printable(note))
	}
}

func printReplay(e *cmdline.Env, r *replay.Result) error {
	defer printNotes(e, r.Notes)
	for _, t := range r.Traces {
		what := map[trace.Kind]string{
			trace.Tasks: english.Count(t.Rows, "task"), trace.Machines: english.Count(t.Rows, "machine"),
			trace.CPU: "the CPU use of " + english.Count(t.Rows, "app"), trace.Memory: "the memory use of " + english.Count(t.Rows, "app"),
		}[t.Kind]
		fmt.Fprintf(e.Out, "%s: %s\n", cmdline.Printable(t.Name), what)
	}
	if r.Pool.Peak == 0 && r.Pool.Waiting == 0 {
		fmt.Fprintln(e.Out, "Nothing ran at any step.")
		return nil
	}
	seconds := func(s float64) string { return (time.Duration(math.Round(s)) * time.Second).String() }
	enough, columns := "for 99 % of that time", []string{"PLAYED", "MACHINES", "MEAN", "PEAK", "GAIN", "OVERLOAD %"}
	if r.WaitSeconds > 0 {
		enough, columns = "for no task to wait longer than "+seconds(r.WaitSeconds), append(columns, "MEAN WAIT", "LONGEST")
	}
	fmt.Fprintf(e.Out, "Judged over %.1f hours. MACHINES were enough %s.\n\n", r.Hours, enough)
	t := cmdline.NewTable(columns...)
	add := func(name string, o *replay.Outcome) {
		if o == nil {
			return
		}
		overload := ""
		if o.Samples > 0 {
			overload = fmt.Sprintf("%.3f", 100*float64(o.Overloaded)/float64(o.Samples))
		}
		t.Add([]string{
			name, strconv.Itoa(o.Machines), fmt.Sprintf("%.1f", o.Mean), strconv.Itoa(o.Peak), fmt.Sprintf("%.2f", o.Gain), overload, seconds(o.MeanWait), seconds(o.LongestWait),
		}[:len(columns)]...)
	}
	add("apart, by request", r.Apart)
	add("one pool, by request", r.Pool)
	add("one pool, right-sized", r.Sized)
	add("one pool, lending", r.Lent)
	if err := t.Write(e, ""); err != nil {
		return err
	}
	if lines := replayFindings(r); len(lines) > 0 {
		fmt.Fprintf(e.Out, "\n%s\n", strings.Join(lines, "\n"))
	}
	return nil
}

// replayGains says what each means gives by itself, where tasks wait.
func replayGains(r *replay.Result) (lines []string) {
	over := func(a, b *replay.Outcome) float64 { return float64(a.Machines) / float64(b.Machines) }
	if r.Apart != nil {
		lines = append(lines, fmt.Sprintf("Sharing:       %.2f, of one pool over machines apart.", over(r.Apart, r.Pool)))
	}
	if r.Sized != nil {
		lines = append(lines, fmt.Sprintf("Right-sizing:  %.2f more, of apps and jobs.", over(r.Pool, r.Sized)))
	}
	if r.Lent != nil {
		lines = append(lines, fmt.Sprintf("Lending:       %.2f more in its place, with all tasks best-effort. %d of %d starts were evicted.", over(r.Pool, r.Lent), r.Lent.Evicted, r.Lent.Started))
	}
	return lines
}

func replayFindings(r *replay.Result) (lines []string) {
	if r.WaitSeconds > 0 {
		if lines = replayGains(r); r.Sized != nil {
			lines = append(lines, "")
		}
	}
	if r.Pool.Waiting > 0 {
		lines = append(lines, fmt.Sprintf("By request, up to %s found no room.", english.Count(r.Pool.Waiting, "task")))
	}
	s := r.Sized
	if s == nil {
		return lines
	}
	if s.Waiting > 0 {
		lines = append(lines, fmt.Sprintf("Right-sized, up to %s found no room.", english.Count(s.Waiting, "task")))
	}
	shares := func(a *replay.Amounts) string {
		return fmt.Sprintf("%.1f %% of that is reserved, and %.1f %% is used.", 100*a.Reserved/a.Asked, 100*a.Used/a.Asked)
	}
	if a := s.CPUs; a != nil {
		lines = append(lines, fmt.Sprintf("CPUs:    %.0f asked for by %s. %s", a.Asked, english.Count(a.Apps, "app"), shares(a)))
	}
	if a := s.Mem; a != nil {
		lines = append(lines, fmt.Sprintf("Memory:  %.0f GiB asked for by %s. %s", a.Asked/1024, english.Count(a.Apps, "app"), shares(a)),
			fmt.Sprintf("         %s (%.1f %%) ever used more than was reserved.", english.Count(a.Above, "app"), 100*float64(a.Above)/float64(a.Apps)))
	}
	if s.Moves > 0 {
		lines = append(lines, fmt.Sprintf("Moves:   %d, as sizes followed use.", s.Moves))
	}
	if c := r.Cost; c != nil && c.VMs > 0 {
		lines = append(lines, fmt.Sprintf("Cost:    one VM for each app costs an estimated %s an hour.", strings.TrimSpace(fmt.Sprintf("%.2f %s", c.VMs, cmdline.Printable(c.Currency)))),
			fmt.Sprintf("         The pool, with %d %% spare, costs %.2f of that by request and %.2f right-sized.", c.SparePercent, c.Pool/c.VMs, c.Sized/c.VMs))
	}
	return lines
}
