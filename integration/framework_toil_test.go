//go:build proof

package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// toilFlow has 50 jobs: one starts 48 that each sum a thousand squares, and one adds the sums.
const toilFlow = `import socket

from toil.common import Toil
from toil.job import Job

SIZE = dict(cores=0.5, memory="300M", disk="10M")


def part(n):
    return socket.gethostname(), sum(i * i for i in range(1000 * n, 1000 * (n + 1)))


def add(parts):
    return len(parts), sum(total for _, total in parts), sorted({host for host, _ in parts})


def split(job):
    parts = [job.addChildFn(part, n, **SIZE).rv() for n in range(48)]
    return job.addFollowOnFn(add, parts, **SIZE).rv()


if __name__ == "__main__":
    with Toil(Job.Runner.getDefaultArgumentParser().parse_args()) as toil:
        count, total, hosts = toil.start(Job.wrapJobFn(split, **SIZE))
    print(count, total, *hosts)
`

// The hosts have no route out of their network. Toil must not retry, so every job has to
// succeed at its first attempt.
func TestFrameworkToilRunsAWorkflowOnThreeHosts(t *testing.T) {
	bin, work := frameworkPython(t), t.TempDir()
	flow := filepath.Join(work, "flow.py")
	if err := os.WriteFile(flow, []byte(toilFlow), 0o644); err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, 1, 3)
	master := c.masters[0]
	var names strings.Builder
	for _, h := range c.all() {
		fmt.Fprintln(&names, h.IP(), h.Name())
	}
	for _, h := range c.all() {
		for _, dir := range []string{filepath.Dir(bin), work} {
			if err := h.Share(dir); err != nil {
				t.Fatal(err)
			}
		}
		mustRun(t, h, "sh", "-c", `ln -s "$1"/*toil* /usr/local/bin/ && printf %s "$2" >>/etc/hosts`, "sh", bin, names.String())
	}
	mustRun(t, master, "sh", "-c", fmt.Sprintf(`printf 'mesos: true\nmesos_trust: [%s/32=admin]\n' >>/etc/dcos/config.yaml && systemctl restart dcos`, master.IP()))
	c.mustBeHealthy(t)

	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()
	began := time.Now()
	out, log, err := master.Run(ctx, "env", "TOIL_AWS_ZONE=us-west-2a", "TOIL_HISTORY=False", filepath.Join(bin, "python"), flow, "file:"+filepath.Join(work, "store"),
		"--batchSystem", "mesos", "--mesosEndpoint", master.IP()+":5050", "--retryCount", "0", "--disableChaining", "true", "--publishWorkflowMetrics", "no")
	const last = 48*1000 - 1
	if want := fmt.Sprintln(48, last*(last+1)*(2*last+1)/6, "a1 a2 a3"); err != nil || out != want {
		t.Fatalf("Toil printed %q, want %q: %v\n%s", out, want, err, log)
	}
	if issued := strings.Count(log, "Issued job"); issued != 50 {
		t.Errorf("Toil issued %d jobs, want 50:\n%s", issued, log)
	}
	t.Logf("the workflow took %v", time.Since(began).Round(time.Second))
	for _, h := range c.agents { // Toil tears its framework down
		eventually(t, time.Minute, "the executor on "+h.Name()+" has ended", func() error {
			if left, _, _ := h.Run(t.Context(), "pgrep", "-af", "_toil_mesos_executo[r]"); left != "" {
				return fmt.Errorf("still running: %s", left)
			}
			return nil
		})
	}
}
