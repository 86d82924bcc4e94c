package monitoring

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

// TopView is what `dcos top` shows.
type TopView struct {
	Of, Sort string // app or node; a key of topOrders
	Rows     []client.UseRow
	Cluster  client.UseHistory // without a span if the user may not see it
	Loaded   bool              // Rows belong to of
	trouble  string            // why the last read failed
}

const topOrderNames = "cpus, mem, disk, in, out, requests, errors, latency, tasks or name"

// topOrders returns the value by which rows are sorted, the greatest first. For name it is
// the same for all.
var topOrders = map[string]func(*client.UseRow) *float64{
	"cpus":     func(r *client.UseRow) *float64 { return r.CPUs },
	"mem":      func(r *client.UseRow) *float64 { return r.Mem },
	"disk":     func(r *client.UseRow) *float64 { return r.Disk },
	"in":       func(r *client.UseRow) *float64 { return r.NetIn },
	"out":      func(r *client.UseRow) *float64 { return r.NetOut },
	"requests": func(r *client.UseRow) *float64 { return r.Requests },
	"errors":   func(r *client.UseRow) *float64 { return r.Errors },
	"latency":  func(r *client.UseRow) *float64 { return r.Latency },
	"tasks": func(r *client.UseRow) *float64 {
		n := float64(r.Tasks)
		return &n
	},
	"name": func(*client.UseRow) *float64 { return nil },
}

// topKeys are the keys that change the order.
var topKeys = map[byte]string{
	'c': "cpus", 'm': "mem", 'd': "disk", 'i': "in", 'o': "out", 'r': "requests", 'e': "errors", 'l': "latency", 't': "tasks", 's': "name",
}

// Press obeys a key. It returns false if the user wants to leave.
func (v *TopView) Press(key byte) bool {
	switch key {
	case 'q', 'Q', 3, 4: // Ctrl-C and Ctrl-D
		return false
	case 'a', 'n':
		if of := map[byte]string{'a': "app", 'n': "node"}[key]; of != v.Of {
			v.Of, v.Rows, v.Loaded = of, nil, false
		}
	default:
		if order, ok := topKeys[key]; ok {
			v.Sort = order
		}
	}
	return true
}

// show draws the view over the last one.
func (v *TopView) show(to io.Writer, size func() (width, height int)) error {
	width, height := size()
	text := strings.TrimSuffix(v.Draw(width, height), "\n")
	// Clearing the rest of each line instead of the screen avoids flicker.
	text = "\x1b[H" + strings.ReplaceAll(text, "\n", "\x1b[K\r\n") + "\x1b[K\x1b[J"
	if _, err := io.WriteString(to, text); err != nil {
		return fmt.Errorf("write: %w", err)
	}
	return nil
}

// Draw returns the view as lines of at most width columns; 0 means no limit. With a height,
// rows that do not fit are left out, and the last line names the keys.
func (v *TopView) Draw(width, height int) string {
	var out strings.Builder
	line := func(text string) { out.WriteString(cmdline.Truncate(cmdline.Printable(text), width) + "\n") }
	used := 0
	if v.Cluster.Span != "" {
		s := v.Cluster.Series
		line("CPUs    " + gaugeLine(s.CPUs, v.Cluster.Total.CPUs, newest(s.AllocatedCPUs), cpuText))
		line("Memory  " + gaugeLine(s.Mem, v.Cluster.Total.Mem, newest(s.AllocatedMem), cmdline.ByteText))
		line("")
		used = 3
	}
	rows := v.Sorted()
	if height > 0 {
		rows = rows[:min(len(rows), max(0, height-used-3))] // below: the header, an empty line, the keys
	}
	t := v.table(rows)
	var table bytes.Buffer
	_ = t.Write(&cmdline.Env{Out: &table, Err: &table, Width: width}, "nothing runs") // a Buffer never fails
	if height == 0 {
		return out.String() + table.String()
	}
	if !v.Loaded {
		table.Reset()
		table.WriteString("reading ...\n")
	}
	out.Write(table.Bytes())
	for range height - 1 - strings.Count(out.String(), "\n") {
		line("")
	}
	switch {
	case v.trouble != "":
		line("not up to date: " + strings.ReplaceAll(v.trouble, "\n", " "))
	case v.routed():
		line("q quit  n nodes  sort: c CPUs m memory r requests e errors l latency s name")
	default:
		line("q quit  a apps  n nodes  sort: c CPUs m memory d disk i in o out t tasks s name")
	}
	return out.String()
}

// routed reports whether the requests of some app are known.
func (v *TopView) routed() bool {
	return slices.ContainsFunc(v.Rows, func(r client.UseRow) bool { return r.Requests != nil })
}

// table returns some of the rows as a table. Requests take the place of the disk, which
// is not known for apps.
func (v *TopView) table(rows []client.UseRow) *cmdline.Table {
	routed, more := v.routed(), []string{"DISK"}
	if routed {
		more = []string{"REQ/S", "ERR/S", "LATENCY"}
	}
	t := cmdline.NewTable(slices.Concat([]string{strings.ToUpper(v.Of), "TASKS", "CPUS", "OF", "MEM", "OF"}, more, []string{"IN/S", "OUT/S"})...)
	for i := range rows {
		r := &rows[i]
		if more = []string{cmdline.ByteText(r.Disk)}; routed {
			more = []string{cpuText(r.Requests), cpuText(r.Errors), latencyText(r.Latency)}
		}
		first := []string{cmp.Or(r.Name, r.ID), fmt.Sprint(r.Tasks), cpuText(r.CPUs), cpuText(&r.Total.CPUs), cmdline.ByteText(r.Mem), cmdline.ByteText(&r.Total.Mem)}
		t.Add(slices.Concat(first, more, []string{cmdline.ByteText(r.NetIn), cmdline.ByteText(r.NetOut)})...)
	}
	return t
}

// latencyText formats a time in seconds; nil is not known.
func latencyText(v *float64) string {
	switch {
	case v == nil:
		return "-"
	case *v >= 1:
		return fmt.Sprintf("%.1f s", *v)
	}
	return fmt.Sprintf("%.1f ms", *v*1000)
}

// Sorted returns the rows by the chosen order. Those whose value is not known are last.
func (v *TopView) Sorted() []client.UseRow {
	value := func(r client.UseRow) float64 {
		if p := topOrders[v.Sort](&r); p != nil {
			return *p
		}
		return -1
	}
	rows := slices.Clone(v.Rows)
	slices.SortStableFunc(rows, func(a, b client.UseRow) int {
		return cmp.Or(cmp.Compare(value(b), value(a)), cmp.Compare(cmp.Or(a.Name, a.ID), cmp.Or(b.Name, b.ID)))
	})
	return rows
}

// newest returns the last known value of the last minute, or nil.
func newest(values []*float64) *float64 {
	for i := len(values) - 1; i >= max(0, len(values)-4); i-- {
		if values[i] != nil {
			return values[i]
		}
	}
	return nil
}

// gaugeLine describes the use of a resource in 72 columns: a bar, the numbers, and the last
// hour.
func gaugeLine(values []*float64, total float64, allocated *float64, text func(*float64) string) string {
	const bar, hour = 12, 16
	now, share := newest(values), 0.0
	if now != nil && total > 0 {
		share = min(1, *now/total)
	}
	full := int(math.Round(share * bar))
	numbers := fmt.Sprintf("%s of %s, reserved %s", text(now), text(&total), text(allocated))
	return fmt.Sprintf("[%-*s] %-40s %s", bar, strings.Repeat("|", full), numbers, sparks(values, total, hour))
}

// sparks draws values as a line of n characters, up to total. What is not known is blank.
func sparks(values []*float64, total float64, n int) string {
	levels := []rune("\u2581\u2582\u2583\u2584\u2585\u2586\u2587\u2588")
	out := make([]rune, n)
	for i := range out {
		most := -1.0
		for _, v := range values[i*len(values)/n : (i+1)*len(values)/n] {
			if v != nil {
				most = max(most, *v)
			}
		}
		out[i] = ' '
		if most >= 0 && total > 0 {
			out[i] = levels[min(len(levels)-1, int(most/total*float64(len(levels))))]
		}
	}
	return strings.TrimRight(string(out), " ")
}

// cpuText formats a number of cores, or a rate; nil is not known.
func cpuText(v *float64) string {
	if v == nil {
		return "-"
	}
	return fmt.Sprintf("%.2f", *v)
}
