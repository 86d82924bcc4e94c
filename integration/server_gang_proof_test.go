//go:build proof

package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/integration/hosts"
)

func TestServerGangRunsAScriptAndStartsAgainAfterAReboot(t *testing.T) {
	r := newServerRoom(t, hosts.ServerOptions{Name: "one"}, hosts.ServerOptions{Name: "two"})
	r.install()
	run := func(script string, flags ...string) string {
		t.Helper()
		r.file("job.sh", "#!/bin/sh\n#SBATCH -N 2 --mem=128 -t 10\n"+script)
		out, errs, err := r.run(append(append([]string{"run", "--cpus=0.5"}, flags...), "job.sh")...)
		if err != nil {
			t.Fatalf("%s: %v\n%s%s", script, err, out, errs)
		}
		return strings.TrimSpace(out)
	}
	run("srun sh -c 'echo $SLURM_PROCID >part'\n", "--image=busybox:1", "--download=part", "--target-dir=parts")
	if got, err := os.ReadFile(filepath.Join(r.home, "parts/1/part")); string(got) != "1\n" {
		t.Errorf("the second member has written %q: %v", got, err)
	}

	id := run("srun -l sh -c 'echo attempt $DCOS_RUN_ATTEMPT; [ $DCOS_RUN_ATTEMPT -gt 1 ] || sleep 1000'\n", "--detach", "--retries=1")
	r.prints("job log "+id, "1: attempt 1")
	r.servers[1].Reboot(t)
	r.prints("why "+id, "it succeeded")
	r.prints("job log "+id, "1: attempt 2")
}
