//go:build proof

package integration

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

const (
	latencyRole    = "LATENCY_ROLE" // makes this program the server or its client
	latencyAddress = "127.0.0.1:8099"
	latencyProgram = "/usr/local/bin/latency"
	latencyRounds  = 5
	latencyAsks    = 1000 // in a round, one every latencyEvery
	latencyEvery   = 4 * time.Millisecond
)

func init() {
	var err error
	switch os.Getenv(latencyRole) {
	case "":
		return
	case "server":
		page := make([]byte, 256<<10)
		err = http.ListenAndServe(latencyAddress, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, "%x", sha256.Sum256(page))
		}))
	default:
		err = timeRequests(os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// timeRequests asks the server at a steady rate, and writes the nanoseconds of each answer.
func timeRequests(out io.Writer) error {
	asker, tick := &http.Client{Timeout: time.Minute}, time.NewTicker(latencyEvery)
	defer tick.Stop()
	const warmUp = 50
	var took []int64
	for range warmUp + latencyAsks {
		<-tick.C
		began := time.Now()
		answer, err := asker.Get("http://" + latencyAddress)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, answer.Body)
		answer.Body.Close()
		if err != nil {
			return err
		}
		took = append(took, int64(time.Since(began)))
	}
	_, err := fmt.Fprintln(out, strings.Trim(fmt.Sprint(took[warmUp:]), "[]"))
	return err
}

// TestEfficiencyLatencyBesideBestEffortWork measures a guaranteed server, alone and beside a
// best-effort app that spins on every CPU, in turns. The client is a guaranteed task too. The
// test logs the figures, and asserts only that the app ran as best-effort work.
func TestEfficiencyLatencyBesideBestEffortWork(t *testing.T) {
	cpus := runtime.NumCPU()
	c, l, h := lendingCluster(t, fmt.Sprintf("cpus:%d;mem:1024", cpus))
	self, err := os.Executable()
	if err == nil {
		err = h.Copy(self, latencyProgram)
	}
	if err != nil {
		t.Fatal(err)
	}
	// The host stands for a machine of its own. Other programs would otherwise delay it for the
	// CPU time that the filler uses.
	mustRun(t, h, "sh", "-c", "echo 262144 >/sys/fs/cgroup/cpu/cpu.shares || echo 10000 >/sys/fs/cgroup/cpu.weight")
	unlimited := map[string]any{"cpus": "unlimited"}
	c.create(t, map[string]any{"id": "/server", "cmd": latencyRole + "=server exec " + latencyProgram, "cpus": float64(cpus) / 2, "mem": 256})
	c.create(t, map[string]any{
		"id": "/client", "cpus": float64(cpus) / 2, "mem": 256,
		"cmd": "while sleep 0.2; do if [ -e ask ]; then rm ask; " + latencyRole + "=client " + latencyProgram + " >new && mv new took; fi; done",
	})
	c.running(t, time.Minute, "/server", 1)
	asker := c.running(t, time.Minute, "/client", 1)[0]
	var alone, beside []time.Duration
	var filled float64
	for range latencyRounds {
		alone = append(alone, l.latencies(t, asker)...)
		c.create(t, map[string]any{
			"id": "/filler", "instances": 1, "priority": "best-effort", "cpus": 0.25, "mem": 64, "resourceLimits": unlimited,
			"cmd": fmt.Sprintf("for i in $(seq %d); do while :; do :; done & done; wait", 2*cpus),
		})
		filler := c.running(t, time.Minute, "/filler", 1)[0]
		before, began := l.cpuSeconds(t, filler), time.Now()
		beside = append(beside, l.latencies(t, asker)...)
		filled += (l.cpuSeconds(t, filler) - before) / time.Since(began).Seconds() / latencyRounds
		c.create(t, map[string]any{"id": "/filler", "instances": 0})
		c.running(t, time.Minute, "/filler", 0)
		if filler.Priority != "best-effort" || filled <= 0 {
			t.Fatalf("the filler was %q and used %.2f CPUs", filler.Priority, filled)
		}
	}
	slices.Sort(alone)
	slices.Sort(beside)
	t.Logf("best-effort work used %.2f of %d CPUs", filled, cpus)
	for _, p := range []int{50, 99} {
		a, b := alone[len(alone)*p/100], beside[len(beside)*p/100]
		t.Logf("percentile %d: alone %v, beside it %v, ratio %.2f", p, a, b, float64(b)/float64(a))
	}
}

// latencies lets the client do a round.
func (l *lender) latencies(t *testing.T, asker client.Task) []time.Duration {
	t.Helper()
	// One command waits, because every login costs the host CPU time.
	out, err := l.shell("cd " + l.sandboxes + "/" + asker.ID + " && touch ask && for i in $(seq 120); do [ -e took ] && break; sleep 1; done; cat took && rm took")
	var all []time.Duration
	for word := range strings.FieldsSeq(out) {
		if d, err := time.ParseDuration(word + "ns"); err == nil {
			all = append(all, d)
		}
	}
	if err != nil || len(all) != latencyAsks {
		t.Fatalf("%d answers: %v", len(all), err)
	}
	return all
}

func (l *lender) cpuSeconds(t *testing.T, k client.Task) float64 {
	t.Helper()
	u, err := l.api.TaskUsage(t.Context(), k.Node, k.ID)
	if err != nil {
		t.Fatal(err)
	}
	return u.CPUSeconds
}
