package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// begin starts a command in a directory, and does not wait for it.
func (c *cluster) begin(t *testing.T, dir string, args ...string) *program {
	t.Helper()
	binary, env := c.commandLine(t)
	return start(t, dir, append(env, "DCOS_URL="+c.someURL(t.Context())), binary, args...)
}

// endsWith waits for the end of a command, and checks its exit code and its output.
func (p *program) endsWith(t *testing.T, code int, patterns ...string) {
	t.Helper()
	select {
	case <-p.done:
	case <-time.After(patient(5 * time.Minute)):
		t.Fatalf("it goes on: %v", p.cmd.Args)
	}
	if err := matchesAll(p.out.String(), patterns...); err != nil || p.cmd.ProcessState.ExitCode() != code {
		t.Fatalf("exit code %d, want %d; %v", p.cmd.ProcessState.ExitCode(), code, err)
	}
}

func (c *cluster) runIs(t *testing.T, id, state string) (run client.Run) {
	t.Helper()
	eventually(t, time.Minute, "run "+id+" is "+state, func() (err error) {
		run, err = answer(t.Context(), c, func(ctx context.Context, api *client.Client) (client.Run, error) { return api.Run(ctx, id) })
		if err == nil && run.State != state {
			err = fmt.Errorf("it is %s: %s", run.State, run.Why)
		}
		return err
	})
	return run
}

func holdsText(t *testing.T, name string, patterns ...string) {
	t.Helper()
	text, err := os.ReadFile(name)
	must(t, err)
	must(t, matchesAll(string(text), patterns...))
}

func TestQueueGangsStartFailAndPauseTogether(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	for name, check := range map[string]func(*testing.T, *cluster){
		"members see each other":   gangMembersMeet,
		"members fail together":    gangMembersFail,
		"suspension":               gangIsSuspended,
		"script":                   gangRunsAScript,
		"files of an array":        arrayReturnsFiles,
		"a team's network":         gangOfATeam,
		"a name is still a node's": programsStayTheNodes,
	} {
		t.Run(name, func(t *testing.T) { check(t, c) })
	}
}

func gangMembersMeet(t *testing.T, c *cluster) {
	c.begin(t, "", "run", "--nodes", "2", "--mem", "64", "--image", "busybox:1", "sh", "-c", `echo "$RANK of $WORLD_SIZE on $GLOO_SOCKET_IFNAME"
		if [ $RANK = 0 ]; then nc -l -p $MASTER_PORT -e echo greetings; else until nc $MASTER_ADDR $MASTER_PORT -e sh -c 'cat >&2'; do sleep 0.1; done; fi`,
	).endsWith(t, 0, `^\[0\] 0 of 2 on \w+`, `^\[1\] 1 of 2 on \w+`, `^\[1\] greetings`)
	c.begin(t, "", "run", "--nodes", "3", "--mem", "64", "--start-within", "1s", "echo", "alone").endsWith(t, 1, `\A[^\[]*failed`)
}

func gangMembersFail(t *testing.T, c *cluster) {
	c.begin(t, "", "run", "--nodes", "2", "--mem", "64", "--retries", "1", "sh", "-c", `[ $RANK = 0 ] && exec sleep 1000; exit $((2 + DCOS_RUN_ATTEMPT))`).
		endsWith(t, 4, "member 1 failed in attempt 2")
}

// Each task takes a while for its checkpoint, and the next attempt ends at once.
func gangIsSuspended(t *testing.T, c *cluster) {
	p := c.begin(t, "", "run", "--nodes", "2", "--mem", "128", "--mpi", "--", "srun", "sh", "-c", `[ $DCOS_RUN_ATTEMPT = 2 ] && exec echo resumed $SLURM_PROCID
		trap 'sleep 0.5; echo saved $SLURM_PROCID; exit 1' TERM; echo ready $SLURM_PROCID $DCOS_RUN_ID; sleep 1000 & wait`)
	p.says(t, time.Minute, "ready 0")
	id := p.says(t, time.Minute, `ready 1 (\w+)\n`)[1]
	c.begin(t, "", "job", "suspend", id).endsWith(t, 5, "--restart")
	c.mustDcos(t, "job", "suspend", id, "--restart")
	p.says(t, time.Minute, "saved 0")
	p.says(t, time.Minute, "saved 1")
	c.runIs(t, id, "suspended")
	c.mustDcos(t, "job", "resume", id)
	p.endsWith(t, 0, "resumed 0", "resumed 1")
}

const gangScript = `#!/bin/bash
#SBATCH -N 2 --ntasks=3   # two on the first
#SBATCH --job-name="sum up"
#SBATCH --mem=1T -t 5
#SBATCH --partition=long
#SBATCH -o logs/%x.txt
echo "$SLURM_JOB_NAME has $SLURM_NTASKS tasks on $(scontrol show hostnames | wc -l) nodes, and $1"
export WORD=exported PORT=1234
srun -N1 -n1 -w "${SLURM_JOB_NODELIST#*,}" sh -c 'echo port $PORT on $DCOS_RANK of job $((SLURM_JOB_ID))'
mkdir out
srun -l sh -c 'mkdir -p out; echo $WORD on $SLURM_NODEID | tee out/part$SLURM_PROCID; test "$PWD" = "$0"' "$PWD" || exit
seq 100000 | dcos-rsh ${DCOS_HOSTS#*,} 'wc -l; echo trouble >&2; exit 9'
exit $?
`

func gangRunsAScript(t *testing.T, c *cluster) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "job.sh"), []byte("\ufeff"+strings.ReplaceAll(gangScript, "\n", "\r\n")), 0o600))
	c.begin(t, dir, "run", "--cpus", "0.5", "--mem", "256", "--download", "out", "--target-dir", "got", "job.sh", "an argument").
		endsWith(t, 9, "--partition has no effect")
	holdsText(t, filepath.Join(dir, "got/0/logs/sum up.txt"),
		"^sum up has 3 tasks on 2 nodes, and an argument$", "^0: exported on 0$", "^1: exported on 0$", "^2: exported on 1$", `^port 1234 on 1 of job \d+$`, "^100000$", "^trouble$")
	holdsText(t, filepath.Join(dir, "got/1/out/part2"), "exported on 1")
}

func arrayReturnsFiles(t *testing.T, c *cluster) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "job.sh"), []byte("#!/bin/sh\n#SBATCH -a 4-5 -t 9\necho $SLURM_ARRAY_TASK_ID >result; ln -s /etc/passwd link\n"), 0o600))
	id := c.begin(t, dir, "run", "-d", "--cpus", "0.1", "--mem", "64", "--image", "busybox:1", "job.sh").says(t, time.Minute, `(\d{14}\w{5})\n`)[1]
	c.runIs(t, id, "succeeded")
	result := filepath.Join(dir, id, "5", "result")
	c.begin(t, dir, "job", "download", id).endsWith(t, 0, "4/result")
	holdsText(t, result, "^5$")
	if left, _ := filepath.Glob(filepath.Join(dir, id, "5", "[.l]*")); len(left) > 0 {
		t.Errorf("downloaded: %v", left)
	}
	must(t, os.WriteFile(result, []byte("mine"), 0o600))
	c.begin(t, dir, "job", "download", id, "result").endsWith(t, 1, "5/result exists and is kept")
	holdsText(t, result, "^mine$")
	c.begin(t, dir, "job", "download", id, "result", "other", "--overwrite").endsWith(t, 1, "no file matches other")
	holdsText(t, result, "^5$")
}

func gangOfATeam(t *testing.T, c *cluster) {
	lab := c.teamMember(t, "lab")
	for _, image := range []string{"--image=busybox:1", "--image="} {
		lab.begin(t, "", "run", "--nodes", "2", "--mem", "128", "--mpi", image, "--", "srun", "sh", "-c", `echo $DCOS_RANK reached at $MASTER_PORT`).
			endsWith(t, 0, `^0 reached at 29500$`, `^1 reached at 29500$`)
	}
}

func programsStayTheNodes(t *testing.T, c *cluster) {
	dir := t.TempDir()
	for _, name := range []string{"uname", "mine.sh"} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\necho local $1\n"), 0o700))
	}
	c.begin(t, dir, "run", "uname").endsWith(t, 0, "^Linux$")
	c.begin(t, dir, "run", "mine.sh").endsWith(t, 127, "add --script")
	c.begin(t, dir, "run", "--script", "uname", "-s").endsWith(t, 0, "^local -s$")
}
