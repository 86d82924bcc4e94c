package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sync/errgroup"
)

var (
	measuredBinary = flag.String("dcos", "../../bin/dcos", "the binary that BenchmarkBesideNomad measures")
	nomadRounds    = flag.Int("rounds", 5, "rounds of BenchmarkBesideNomad")
	nomadRuns      = flag.Int("runs", fullSizes(0).runs, "runs in each round of BenchmarkBesideNomad")
)

// nomadBudget is how many times as many runs as Nomad dcos should finish.
const nomadBudget = 10

// nomadConfig is one server with its log on disk, and one client that offers so much that no
// run waits for room. Its tasks are plain processes, which is Nomad's cheapest kind.
const nomadConfig = `
bind_addr = "127.0.0.1"
disable_update_check = true
log_level = "ERROR"
advertise {
  http = "127.0.0.1"
  rpc = "127.0.0.1"
  serf = "127.0.0.1"
}
server {
  enabled = true
  bootstrap_expect = 1
}
client {
  enabled = true
  network_interface = "lo"
  cpu_total_compute = 1000000
  memory_total_mb = 1000000
  disk_total_mb = 1000000
  disk_free_mb = 1000000
  gc_max_allocs = 100000
  gc_disk_usage_threshold = 100
  options = { "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean", "driver.allowlist" = "raw_exec" }
}
consul {
  auto_advertise = false
  server_auto_join = false
  client_auto_join = false
}
plugin "raw_exec" {
  config { enabled = true }
}
`

const nomadJob = `{"Job": {"ID": "true", "Type": "batch", "Datacenters": ["*"], "ParameterizedJob": {},
	"TaskGroups": [{"Name": "g", "EphemeralDisk": {"SizeMB": 10}, "RestartPolicy": {"Attempts": 0, "Mode": "fail"},
	"ReschedulePolicy": {"Attempts": 0, "Unlimited": false},
	"Tasks": [{"Name": "t", "Driver": "raw_exec", "Config": {"command": "/bin/true"}, "Resources": {"CPU": 10, "MemoryMB": 32},
	"LogConfig": {"MaxFiles": 1, "MaxFileSizeMB": 1}}]}]}}`

// BenchmarkBesideNomad measures the row job-runs, and the same with Nomad's batch jobs, in
// turns. Each round has a new cluster, and the other one does not run meanwhile.
func BenchmarkBesideNomad(b *testing.B) {
	if _, err := exec.LookPath("nomad"); err != nil {
		fmt.Fprintln(os.Stdout, "nomad is not in PATH, so job-runs has nothing to be compared with")
		return
	}
	loopbackOnly(b)
	binary, err := filepath.Abs(*measuredBinary)
	if err != nil {
		b.Fatal(err)
	}
	own := &bench{sizes: fullSizes(1), binary: binary, say: func(string, ...any) {}}
	own.runs = *nomadRuns
	var ours, theirs []float64
	for range *nomadRounds {
		got, err := jobRuns(b.Context(), own)
		if err != nil {
			b.Fatal(err)
		}
		ours, theirs = append(ours, got[0].value), append(theirs, nomadRate(b, own.runs))
	}
	fmt.Fprintf(os.Stdout, "runs a second, medians of %d rounds of %d: dcos %s, Nomad %s; %s times as many, of a budget of %d or more\n",
		*nomadRounds, own.runs, number(median(ours)), number(median(theirs)), number(median(ours)/median(theirs)), nomadBudget)
	b.ReportMetric(0, "ns/op")
}

// loopbackOnly makes sure that Nomad cannot call home.
func loopbackOnly(b *testing.B) {
	links, err := net.Interfaces()
	if err != nil {
		b.Fatal(err)
	}
	for _, l := range links {
		if l.Flags&net.FlagUp != 0 {
			b.Fatal("this benchmark needs a new network namespace: run make batch")
		}
	}
	if err := netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}}); err != nil {
		b.Fatal(err)
	}
}

// nomadRate returns how many of n dispatched jobs a new Nomad finishes in a second.
func nomadRate(b *testing.B, n int) float64 {
	ctx := b.Context()
	defer startNomad(b)()
	api := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: submitters}}
	defer api.CloseIdleConnections()
	wait := func(what string, ask func() (bool, error)) {
		if err := await(ctx, what, 100*time.Millisecond, nil, ask); err != nil {
			b.Fatal(err)
		}
	}
	wait("Nomad's node", func() (bool, error) {
		var nodes []struct{ Status string }
		return askNomad(ctx, api, "nodes", "", &nodes) == nil && len(nodes) == 1 && nodes[0].Status == "ready", nil
	})
	from, starts := time.Now(), &errgroup.Group{}
	if err := askNomad(ctx, api, "jobs", nomadJob, &struct{}{}); err != nil {
		b.Fatal(err)
	}
	starts.SetLimit(submitters)
	for range n {
		starts.Go(func() error { return askNomad(ctx, api, "job/true/dispatch", "{}", &struct{}{}) })
	}
	if err := starts.Wait(); err != nil {
		b.Fatal(err)
	}
	wait("Nomad's jobs", func() (bool, error) {
		var summary struct{ Children struct{ Dead int } }
		err := askNomad(ctx, api, "job/true/summary", "", &summary)
		return summary.Children.Dead == n, err
	})
	took := time.Since(from)
	var all []struct{ ClientStatus string }
	if err := askNomad(ctx, api, "allocations?task_states=false", "", &all); err != nil || len(all) != n {
		b.Fatalf("Nomad has %d allocations, want %d: %v", len(all), n, err)
	}
	for _, a := range all {
		if a.ClientStatus != "complete" {
			b.Fatalf("an allocation of Nomad is %s", a.ClientStatus)
		}
	}
	return float64(n) / took.Seconds()
}

// startNomad starts it in namespaces of its own, which take its mounts and helpers along.
func startNomad(b *testing.B) (stop func()) {
	dir := b.TempDir()
	config := filepath.Join(dir, "nomad.hcl")
	if err := os.WriteFile(config, []byte(nomadConfig), 0o600); err != nil {
		b.Fatal(err)
	}
	cmd := exec.Command("unshare", "--mount", "--pid", "--mount-proc", "--kill-child", "nomad", "agent", "-config", config, "-data-dir", filepath.Join(dir, "data"))
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = &said, &said, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	return func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()         // it was killed
		if b.Failed() {
			b.Log(said.String())
		}
	}
}

// askNomad sends a GET, or a POST if there is a body.
func askNomad(ctx context.Context, api *http.Client, path, body string, into any) error {
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	r, err := http.NewRequestWithContext(ctx, method, "http://127.0.0.1:4646/v1/"+path, bytes.NewBufferString(body))
	if err != nil {
		return err
	}
	res, err := api.Do(r)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	answer, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s: %.200s: %w", method, path, res.Status, answer, err)
	}
	return json.Unmarshal(answer, into)
}
