package workloads

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/english"
)

// show prints the warnings of an answer and, unless --json is given, its difference.
func (a *applying) show(answer *client.Applied) {
	for _, w := range a.warnings(answer) {
		fmt.Fprintf(a.e.Err, "Warning: %s\n", cmdline.Printable(w.String()))
	}
	if *a.asJSON {
		return
	}
	counts := map[string]int{}
	for _, d := range answer.Changes {
		if counts[d.Action]++; d.Runs {
			counts["run"]++
		}
		for _, line := range differenceLines(d, a.request.Remove) {
			fmt.Fprintln(a.e.Out, cmdline.Printable(line))
		}
	}
	var parts []string
	for _, action := range []string{client.ApplyCreate, client.ApplyUpdate, client.ApplyDelete, "run"} {
		if counts[action] > 0 {
			parts = append(parts, fmt.Sprintf("%d to %s", counts[action], action))
		}
	}
	if len(parts) == 0 {
		parts = []string{"Nothing to change"}
	}
	fmt.Fprintf(a.e.Err, "%s, %d unchanged\n", strings.Join(parts, ", "), counts[client.ApplyUnchanged])
}

func differenceLines(d client.Difference, down bool) []string {
	var notes []string
	sign := map[string]string{client.ApplyCreate: "+", client.ApplyUpdate: "~", client.ApplyDelete: "-", client.ApplyLeftover: "?", client.ApplyKeep: "?"}[d.Action]
	switch {
	case d.Action == client.ApplyLeftover:
		notes = []string{"no longer in the files; --prune removes it"}
	case d.Action == client.ApplyKeep && down:
		notes = []string{"stays"}
	case d.Action == client.ApplyKeep:
		notes = []string{"no longer in the files, and stays"}
	case sign == "" && !d.Runs:
		return nil
	case sign == "":
		sign = ">"
	}
	if d.Note != "" {
		notes = append(notes, d.Note)
	}
	if d.Runs {
		notes = append(notes, "runs in this deployment")
	}
	lines := []string{sign + " " + d.Kind + " " + d.ID + cmdline.InParentheses(strings.Join(notes, "; "))}
	for _, f := range d.Fields {
		for _, line := range fieldLines(f) {
			lines = append(lines, "    "+line)
		}
	}
	return lines
}

// The most that is shown of one field; --json has all.
const (
	MaxShownValue = 300
	maxShownLines = 20
)

func fieldLines(f client.FieldDifference) []string {
	var before, after string
	_, _ = json.Unmarshal(f.From, &before), json.Unmarshal(f.To, &after) // only texts have lines
	from, to := shownValue(f.From), shownValue(f.To)
	switch {
	case f.From == nil && f.To == nil:
		return []string{"~ " + f.Path + " (you have no grant to read it)"}
	case f.From == nil:
		return []string{"+ " + f.Path + ": " + to}
	case f.To == nil:
		return []string{"- " + f.Path + ": " + from}
	case strings.Contains(before, "\n") && strings.Contains(after, "\n"):
		return append([]string{"~ " + f.Path + ":"}, changedLines(strings.Split(before, "\n"), strings.Split(after, "\n"))...)
	}
	if from == to { // they differ beyond what is shown
		same := 0
		for same < min(len(f.From), len(f.To)) && f.From[same] == f.To[same] {
			same++
		}
		same = max(same-MaxShownValue/10, 0)
		from, to = "..."+strings.ToValidUTF8(shownValue(f.From[same:]), ""), "..."+strings.ToValidUTF8(shownValue(f.To[same:]), "")
	}
	return []string{"~ " + f.Path + ": " + from + " -> " + to}
}

// shownValue returns JSON without the escapes that are only for HTML.
func shownValue(doc json.RawMessage) string {
	return cmdline.Truncate(strings.NewReplacer(`\\`, `\\`, `\u003c`, "<", `\u003e`, ">", `\u0026`, "&").Replace(string(doc)), MaxShownValue)
}

// changedLines returns what lies between the common beginning and the common end of two texts.
func changedLines(before, after []string) []string {
	for len(before) > 0 && len(after) > 0 && before[0] == after[0] {
		before, after = before[1:], after[1:]
	}
	for len(before) > 0 && len(after) > 0 && before[len(before)-1] == after[len(after)-1] {
		before, after = before[:len(before)-1], after[:len(after)-1]
	}
	marked := func(sign string, lines []string) (out []string) {
		for _, line := range lines[:min(len(lines), maxShownLines)] {
			out = append(out, "    "+sign+" "+cmdline.Truncate(strings.ReplaceAll(line, "\t", "    "), MaxShownValue))
		}
		if more := len(lines) - len(out); more > 0 {
			out = append(out, fmt.Sprintf("    %s ... and %s", sign, english.Count(more, "more line")))
		}
		return out
	}
	return slices.Concat(marked("-", before), marked("+", after))
}
