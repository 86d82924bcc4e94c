package bench

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/backup/pause"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

var (
	backupMiB   = flag.Int("mib", 2048, "size of the large file of BenchmarkBesideRestic")
	backupFiles = flag.Int("files", 1_000_000, "small files of BenchmarkBesideRestic")
)

// BenchmarkBesideRestic lets the steps of a backup and restic take turns on the same volumes.
func BenchmarkBesideRestic(b *testing.B) {
	rows := slices.Concat(largeFileBeside(b), smallFilesBeside(b))
	version, err := exec.CommandContext(b.Context(), "restic", "version").Output()
	succeed(b, err)
	succeed(b, writeTable(os.Stdout, "beside "+strings.TrimSpace(string(version)), rows))
	b.ReportMetric(0, "ns/op")
}

func largeFileBeside(b *testing.B) []Row {
	v, size := newBackedUp(b), *backupMiB<<20
	defer v.remove(".")
	f, err := os.Create(v.dir + "/volume/db")
	succeed(b, err)
	defer f.Close()
	write := func(at, n int) { _, err := f.WriteAt(halfNoise(n), int64(at)); succeed(b, err) }
	for at := 0; at < size; at += 1 << 20 {
		write(at, 1<<20)
	}
	first, restore := newRace("backup", "the first backup of one large file"), newRace("restore", "its restore")
	sent := map[int][]float64{}
	theirSent := map[int][]float64{}
	var pauses []float64
	for range *besideRounds {
		v.reset()
		first.add(v.backUp(), v.resticBackUp())
		restore.add(v.restore())
		whole, theirWhole := v.grown("ours"), v.grown("theirs")
		for _, stretch := range []int{128 << 10, 8 << 10} {
			for _, i := range rand.Perm(size / stretch)[:size/stretch/100] {
				write(i*stretch, stretch)
			}
			pauses = append(pauses, v.backUpBusy(f))
			v.resticBackUp()
			sent[stretch], theirSent[stretch] = append(sent[stretch], 100*v.grown("ours")/whole), append(theirSent[stretch], 100*v.grown("theirs")/theirWhole)
		}
	}
	row := func(budget Budget, values []float64, note string) Row {
		r := newRow(budget)
		r.fill(budget, summarize(budget.Name, values, note))
		return r
	}
	return slices.Concat(first.rows(), restore.rows(), []Row{
		row(Budget{Name: "restic-sent", What: "sent after 1 % has changed in stretches of 128 KiB", Unit: "%", AtMost: bound(3)}, sent[128<<10], "restic "+number(median(theirSent[128<<10]))),
		row(Budget{Name: "restic-sent-pages", What: "the same in single pages of 8 KiB", Unit: "%"}, sent[8<<10], "restic "+number(median(theirSent[8<<10]))),
		row(Budget{Name: "restic-pause", What: "pause of a task that keeps writing to that file", Unit: "ms", AtMost: bound(1000)}, pauses, "instant: "+v.instant),
	})
}

func smallFilesBeside(b *testing.B) []Row {
	v := newBackedUp(b)
	for i := range *backupFiles {
		dir := fmt.Sprintf("%s/volume/%d", v.dir, i/1000)
		if i%1000 == 0 {
			succeed(b, os.Mkdir(dir, 0o755))
		}
		succeed(b, os.WriteFile(fmt.Sprintf("%s/upload-%d", dir, i), halfNoise(256), 0o644))
	}
	v.reset()
	first, again, restore := newRace("files", "the first backup of many small files"), newRace("files-again", "their next backup"), newRace("files-restore", "their restore")
	first.add(v.backUp(), v.resticBackUp())
	again.add(v.backUp(), v.resticBackUp())
	restore.add(v.restore())
	again.speed.AtLeast = nil
	var rows []Row
	for _, r := range []*race{first, again, restore} {
		r.memory.AtMost = bound(1)
		rows = append(rows, r.rows()...)
	}
	return rows
}

// halfNoise returns bytes that compress to half their size. Runs of zeros would make all pieces as small as they can be.
func halfNoise(n int) []byte {
	data := make([]byte, 0, n)
	for len(data) < n {
		if data = binary.LittleEndian.AppendUint64(data, rand.Uint64()); len(data)%128 == 0 {
			data = append(data, data[len(data)-128:]...)
		}
	}
	return data
}

// effort is what some commands have taken.
type effort struct{ seconds, cpu, megabytes float64 }

// race compares the efforts for one job.
type race struct{ speed, cpu, memory paired }

func newRace(name, what string) *race {
	return &race{
		paired{Budget: Budget{Name: "restic-" + name, What: "speed of " + what + ", over restic's", Unit: "s", AtLeast: bound(0.9)}, inverse: true},
		paired{Budget: Budget{Name: "restic-" + name + "-cpu", What: "CPU time for it, over restic's", Unit: "s"}},
		paired{Budget: Budget{Name: "restic-" + name + "-memory", What: "peak memory for it, over restic's", Unit: "MB"}},
	}
}

func (r *race) add(ours, theirs effort) {
	r.speed.add(ours.seconds, theirs.seconds)
	r.cpu.add(ours.cpu, theirs.cpu)
	r.memory.add(ours.megabytes, theirs.megabytes)
}

func (r *race) rows() []Row {
	return []Row{r.speed.row("restic"), r.cpu.row("restic"), r.memory.row("restic")}
}

// backedUp is a sandbox with a volume, and with a repository for each program.
type backedUp struct {
	b             *testing.B
	dir, binary   string
	number        int
	sizes         map[string]int64
	said, instant string
	task          sync.Mutex // held while the task writes or is paused
}

func newBackedUp(b *testing.B) *backedUp {
	binary, err := filepath.Abs(*measuredBinary)
	v, key := &backedUp{b: b, dir: b.TempDir(), binary: binary, number: 100}, crypt.RecoveryKey{}
	succeed(b, errors.Join(err, os.Mkdir(v.dir+"/volume", 0o755), os.WriteFile(v.dir+"/key", key.ForFolder("ours").Bytes(), 0o600)))
	for name, value := range map[string]string{
		"DCOS_BACKUP": dcos.EncryptedPrefix + v.dir + "/ours", "DCOS_BACKUP_FOLDER_KEY_FILE": "key", "MESOS_SANDBOX": v.dir,
		"DCOS_RESTORE": dcos.EncryptedPrefix + v.dir + "/ours", "DCOS_RESTORE_FOLDER_KEY_FILE": "key", "DCOS_RESTORE_BEFORE": "1",
		"RESTIC_REPOSITORY": "theirs", "RESTIC_PASSWORD": key.Text(), "RESTIC_CACHE_DIR": "cache",
	} {
		b.Setenv(name, value)
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(v.dir, pause.Socket)})
	succeed(b, err)
	b.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.AcceptUnix(); err == nil; c, err = l.AcceptUnix() {
			v.answer(c)
		}
	}()
	return v
}

// answer plays the agent. The backup notices if that fails.
func (v *backedUp) answer(c *net.UnixConn) {
	defer c.Close()
	var rights []byte
	switch r, _ := pause.ReadRequest(c); r.Op {
	case pause.OpScratch:
		f, _ := os.OpenFile(v.dir, os.O_RDWR|unix.O_TMPFILE, 0o600)
		defer f.Close()
		rights = unix.UnixRights(int(f.Fd()))
	case pause.OpFreeze:
		v.task.Lock()
		defer v.task.Unlock()
	}
	_, _, _ = c.WriteMsgUnix([]byte("{}"), rights, nil)
	_, _ = io.Copy(io.Discard, c)
	_ = json.NewEncoder(c).Encode(pause.Answer{Held: true})
}

// run measures commands, until what they have written is on the disk.
func (v *backedUp) run(program string, commands ...string) (e effort) {
	debug.FreeOSMemory() // the peak of a child begins at that of its parent
	succeed(v.b, os.WriteFile("/proc/self/clear_refs", []byte("5"), 0))
	unix.Sync()
	began := time.Now()
	for _, args := range commands {
		c := exec.CommandContext(v.b.Context(), program, strings.Fields(args)...)
		c.Dir, c.Env = v.dir, append(os.Environ(), fmt.Sprint("DCOS_BACKUP_NAME=", v.number))
		out, err := c.CombinedOutput()
		if v.said = string(out); err != nil {
			v.b.Fatalf("%s: %v: %s", args, err, out)
		}
		e.cpu += (c.ProcessState.UserTime() + c.ProcessState.SystemTime()).Seconds()
		e.megabytes = max(e.megabytes, float64(c.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)*1024/1e6)
	}
	unix.Sync()
	e.seconds = time.Since(began).Seconds()
	return e
}

func (v *backedUp) remove(names ...string) {
	for _, name := range names {
		succeed(v.b, os.RemoveAll(filepath.Join(v.dir, name)))
	}
}

// reset empties the repositories. restic gets a key file of dcos, since its own take half a second to open.
func (v *backedUp) reset() {
	v.remove("ours", "theirs", "cache")
	v.run(v.binary, "store begin")
	succeed(v.b, os.Rename(v.dir+"/ours", v.dir+"/theirs"))
	v.sizes = map[string]int64{}
}

func (v *backedUp) backUp() effort {
	v.number++
	return v.run(v.binary, "store begin", "store snapshot data=volume", "store seal volumes")
}

func (v *backedUp) resticBackUp() effort { return v.run("restic", "backup --quiet --no-scan volume") }

// backUpBusy returns the pause, in milliseconds, of a task that writes to a file all the time.
func (v *backedUp) backUpBusy(f *os.File) float64 {
	ctx, stop := context.WithCancel(v.b.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		for sleep.For(ctx, 5*time.Millisecond) {
			v.task.Lock()
			_, _ = f.WriteAt(halfNoise(4096), 0) // or else the instant is idle
			v.task.Unlock()
		}
	})
	v.backUp()
	stop()
	writing.Wait()
	var paused int
	if _, err := fmt.Sscanf(v.said, dcos.BackupReportFormat+dcos.BackupReportDetails, new(int), new(bool), new(int), &v.instant, &paused); err != nil || v.instant == "none" || v.instant == string(dcos.InstantIdle) {
		v.b.Fatalf("no pause has held: %s", v.said)
	}
	return float64(paused)
}

// restore removes nothing in between, since ext4 is slow to reuse inodes.
func (v *backedUp) restore() (ours, theirs effort) {
	defer v.remove("our-copy", "their-copy")
	ours, theirs = v.run(v.binary, "store get data our-copy"), v.run("restic", "restore --quiet latest --target their-copy")
	v.run("diff", "-rq volume our-copy")
	return ours, theirs
}

// grown returns the bytes that a repository has gained since the last call.
func (v *backedUp) grown(repository string) float64 {
	before, now := v.sizes[repository], int64(0)
	succeed(v.b, filepath.Walk(filepath.Join(v.dir, repository), func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			now += info.Size()
		}
		return err
	}))
	v.sizes[repository] = now
	return float64(now - before)
}
