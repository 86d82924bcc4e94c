package bench

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

// slurmConfig takes a directory and the host's name. It follows Slurm's guide for high throughput:
// no accounting, no control groups, and no delay before scheduling. No job waits for room.
const slurmConfig = `ClusterName=bench
SlurmctldHost=%[2]s(127.0.0.1)
SlurmUser=root
AuthInfo=socket=%[1]s/munge
StateSaveLocation=%[1]s/state
SlurmdSpoolDir=%[1]s/spool
SlurmctldPidFile=%[1]s/slurmctld.pid
SlurmdPidFile=%[1]s/slurmd.pid
SlurmctldDebug=error
SlurmdDebug=error
MailProg=/bin/true
MpiDefault=none
ProctrackType=proctrack/pgid
TaskPlugin=task/none
JobCompType=jobcomp/filetxt
JobCompLoc=%[1]s/ended
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
SchedulerParameters=batch_sched_delay=0,sched_min_interval=0,sched_interval=1,default_queue_depth=1000
SlurmdParameters=config_overrides
MaxArraySize=100001
NodeName=%[2]s NodeAddr=127.0.0.1 CPUs=1000
PartitionName=all Nodes=ALL Default=YES
`

// BenchmarkBesideSlurm lets a master with an agent, and slurmctld with slurmd, finish trivial jobs
// in turns. A process for each job costs Slurm more than a request costs dcos, so Slurm also gets
// them as one array, and the better rate counts.
func BenchmarkBesideSlurm(b *testing.B) {
	loopbackOnly(b)
	ctx := b.Context()
	binary, err := filepath.Abs(*measuredBinary)
	succeed(b, err)
	own := &bench{sizes: fullSizes(1), binary: binary}
	ours, err := own.pair(ctx)
	succeed(b, err)
	b.Cleanup(func() { succeed(b, ours.end()) })
	theirs, runs := startSlurm(b), *nomadRuns

	rate := paired{Budget: Budget{Name: "slurm-runs", What: "trivial runs a second, over Slurm", Unit: "/s", AtLeast: bound(10)}}
	for round := range *besideRounds {
		succeed(b, letSettle(ctx, own.settle))
		from := time.Now()
		succeed(b, runJob(ctx, ours.client, ours.children, fmt.Sprint("true-", round), "true", runs))
		took := time.Since(from)
		succeed(b, letSettle(ctx, own.settle))
		single, array := theirs.rate(runs, runs), theirs.rate(runs, 1, fmt.Sprint("--array=1-", runs))
		b.Logf("Slurm: %.1f single jobs a second, %.1f of an array", single, array)
		rate.add(float64(runs)/took.Seconds(), max(single, array))
	}
	version, err := theirs.ask("sinfo", "--version")
	succeed(b, err)
	succeed(b, writeTable(os.Stdout, "beside "+version, []Row{rate.row("Slurm")}))
	b.ReportMetric(0, "ns/op")
}

// slurm is munged, slurmctld and slurmd, with all their files in one directory.
type slurm struct {
	b     *testing.B
	dir   string
	ended int // jobs so far
}

func startSlurm(b *testing.B) *slurm {
	s := &slurm{b: b, dir: b.TempDir()}
	host, err := os.Hostname()
	succeed(b, err)
	host, _, _ = strings.Cut(host, ".")
	for name, text := range map[string]string{"slurm.conf": fmt.Sprintf(slurmConfig, s.dir, host), "key": rand.Text() + rand.Text(), "job": "#!/bin/true\n"} {
		succeed(b, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
	}
	_, err = s.ask("ip", "address", "add", "127.0.0.2/8", "dev", "lo") // Slurm resolves nothing with only 127.0.0.1
	succeed(b, err)
	s.start("munged", "--foreground", "--force", "--num-threads=10", "--socket="+s.dir+"/munge", "--key-file=key", "--pid-file=munged.pid", "--seed-file=seed")
	s.wait("munged", func() bool { _, err := s.ask("munge", "--no-input", "--socket="+s.dir+"/munge"); return err == nil })
	s.start("slurmctld", "-D")
	s.start("slurmd", "-D")
	s.wait("Slurm's node", func() bool { state, _ := s.ask("sinfo", "--noheader", "--format=%T"); return state == "idle" })
	return s
}

func (s *slurm) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env = s.dir, []string{"SLURM_CONF=" + s.dir + "/slurm.conf", "PATH=" + os.Getenv("PATH")}
	return cmd
}

func (s *slurm) ask(name string, args ...string) (string, error) {
	out, err := s.command(name, args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", name, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

// start runs a daemon in namespaces of its own, which take its helpers along.
func (s *slurm) start(args ...string) {
	cmd := s.command("unshare", append([]string{"--mount", "--mount-proc"}, args...)...)
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = &said, &said, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Cloneflags: syscall.CLONE_NEWPID}
	succeed(s.b, cmd.Start())
	s.b.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()         // it was killed
		if s.b.Failed() {
			s.b.Log(said.String())
		}
	})
}

func (s *slurm) wait(what string, done func() bool) {
	succeed(s.b, await(s.b.Context(), what, 20*time.Millisecond, nil, func() (bool, error) { return done(), nil }))
}

// rate returns how many jobs succeed in a second, if so many calls of sbatch submit them.
func (s *slurm) rate(jobs, calls int, flags ...string) float64 {
	from, starts := time.Now(), &errgroup.Group{}
	starts.SetLimit(submitters)
	for range calls {
		starts.Go(func() error {
			_, err := s.ask("sbatch", append(append([]string{"--output=/dev/null"}, flags...), "job")...)
			return err
		})
	}
	succeed(s.b, starts.Wait())
	s.ended += jobs
	s.wait("Slurm's jobs", func() bool {
		log, _ := os.ReadFile(filepath.Join(s.dir, "ended")) // the first job makes it
		return bytes.Count(log, []byte("JobState=COMPLETED")) == s.ended
	})
	return float64(jobs) / time.Since(from).Seconds()
}
