package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/monitoring"
	"github.com/dcos-go/dcos/pkg/client"
)

func number(v float64) *float64 { return &v }

// busy returns a view of some apps and the last hour of the cluster.
func busy() monitoring.TopView {
	half := make([]*float64, 240)
	for i := 120; i < len(half); i++ {
		half[i] = number(8)
	}
	return monitoring.TopView{
		Of: "app", Sort: "cpus", Loaded: true,
		Rows: []client.UseRow{
			{ID: "/idle", Name: "/idle", Tasks: 1},
			{ID: "/web", Name: "/web", Tasks: 3, CPUs: number(1.5), Mem: number(2 << 30), NetIn: number(0), Total: client.UseTotal{CPUs: 3, Mem: 4 << 30}},
			{ID: "/db", Name: "/db\x1b[31m", Tasks: 2, CPUs: number(0.25), Mem: number(8 << 30)},
		},
		Cluster: client.UseHistory{Span: "hour", Total: client.UseTotal{CPUs: 16, Mem: 16}, Series: client.UseSeries{CPUs: half, Mem: half}},
	}
}

func TestTopFitsItsTerminal(t *testing.T) {
	t.Parallel()
	v := busy()
	for _, size := range [][2]int{{80, 24}, {200, 60}, {40, 8}, {80, 3}} {
		text := v.Draw(size[0], size[1])
		lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
		if len(lines) > max(size[1], 5) {
			t.Errorf("%v: %d lines:\n%s", size, len(lines), text)
		}
		for _, l := range lines {
			if utf8.RuneCountInString(l) > size[0] || strings.Contains(l, "\x1b") {
				t.Errorf("%v: line %q", size, l)
			}
		}
	}
	contains(t, v.Draw(80, 24), "[||||||      ] 8.00 of 16.00, reserved -", "\u2585\u2585\n", "/web          3  1.50  3.00  2.0 GiB  4.0 GiB", "q quit")
}

func TestTopSortsTheGreatestFirstAndTheUnknownLast(t *testing.T) {
	t.Parallel()
	for order, want := range map[string]string{"cpus": "/web /db /idle", "mem": "/db /web /idle", "in": "/web /db /idle", "tasks": "/web /db /idle", "name": "/db /idle /web"} {
		v := busy()
		v.Sort = order
		var got []string
		for _, r := range v.Sorted() {
			got = append(got, r.ID)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("by %s: %q, want %s", order, got, want)
		}
	}
}

func TestTopShowsRequestsOnceAnAppHasSome(t *testing.T) {
	t.Parallel()
	v := busy()
	if text := v.Draw(0, 0); strings.Contains(text, "REQ/S") {
		t.Errorf("without routes:\n%s", text)
	}
	v.Rows[0].Requests, v.Rows[0].Errors, v.Rows[0].Latency = number(120), number(0.5), number(0.0123)
	v.Press('e')
	contains(t, v.Draw(100, 24), "REQ/S  ERR/S  LATENCY", "120.00   0.50  12.3 ms", "e errors")
	if first := v.Sorted()[0].ID; first != "/idle" {
		t.Errorf("by errors, %s is first", first)
	}
}

func TestTopFollowsUntilTheUserLeaves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		keys, asked := make(chan byte), []string{}
		fetch := func(_ context.Context, v *monitoring.TopView) error {
			asked = append(asked, v.Of)
			if len(asked) == 3 {
				return errors.New("no master answers")
			}
			b := busy()
			v.Rows, v.Cluster = b.Rows, b.Cluster
			return nil
		}
		var out bytes.Buffer
		done := make(chan error)
		v := monitoring.TopView{Of: "app", Sort: "cpus"}
		go func() { done <- v.Follow(t.Context(), &out, keys, func() (int, int) { return 100, 20 }, fetch) }()
		synctest.Wait()
		for _, key := range []byte("mn") {
			keys <- key
			synctest.Wait()
		}
		<-time.After(monitoring.TopEvery + monitoring.TopDraws)
		synctest.Wait()
		keys <- 'q'
		if err := <-done; err != nil || strings.Join(asked, " ") != "app node node" {
			t.Errorf("%v, asked for %q", err, asked)
		}
		contains(t, out.String(), "/web", "NODE", "not up to date: no master answers")
	})
}

func TestTopPrintsATableOrJSONElsewhere(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	out, _ := w.run(cmdline.ExitOK, "", "top")
	if strings.Contains(out, "quit") || strings.Contains(out, "\x1b") {
		t.Errorf("not a plain table: %q", out)
	}
	out, _ = w.run(cmdline.ExitOK, "", "top", "nodes", "--once")
	contains(t, out, "NODE", "n1.example", "4.00")
	out, _ = w.run(cmdline.ExitOK, "", "top", "nodes", "--json")
	var now client.UseNow
	if err := json.Unmarshal([]byte(out), &now); err != nil || len(now.Items) != 1 || now.Items[0].CPUs != nil {
		t.Errorf("%v: %s", err, out)
	}
	w.run(cmdline.ExitUsage, "", "top", "tasks")
	w.run(cmdline.ExitUsage, "", "top", "--sort", "colour")
}
