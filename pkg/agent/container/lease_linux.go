package container

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// leaseFile holds the time at which a fenced task must end: eight bytes,
// nanoseconds of CLOCK_BOOTTIME, which keeps running while the machine sleeps and
// cannot be set. The shim reads it twice a second and kills the task when the
// time has passed, whether or not an agent runs. The file survives the agent, so
// that the next agent knows the lease. It means nothing after a reboot.
const leaseFile = "lease"

// Uptime returns the time since the machine booted, including sleep.
func Uptime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic("container: the kernel has no CLOCK_BOOTTIME: " + err.Error())
	}
	return time.Duration(t.Nano())
}

// Now returns the time by the clock of leases. It starts from the wall clock when
// the Runtime is created; later changes of the wall clock do not affect it, and
// it keeps running while the machine sleeps.
func (r *Runtime) Now() time.Time { return r.started.Add(Uptime()) }

// Extend lets a fenced task run until the given time by Now. It does nothing for
// tasks that were started without a lease.
func (r *Runtime) Extend(id dcos.TaskID, until time.Time) error {
	f, err := os.OpenFile(filepath.Join(r.taskDir(id), leaseFile), os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		_, err = f.WriteAt(r.leaseBytes(until), 0)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return fmt.Errorf("extend the lease of %s: %w", id, err)
	}
	return nil
}

// Lease returns the latest time until which any fenced task here may run, or the
// zero time if there is none.
func (r *Runtime) Lease() (time.Time, error) {
	ids, err := r.List()
	if err != nil {
		return time.Time{}, err
	}
	var latest time.Time
	for _, id := range ids {
		dir := r.taskDir(id)
		end, ok := leaseIn(dir)
		rec, err := r.record(dir)
		if !ok || err != nil || rec.Boot != r.boot {
			continue // no lease, or one from before a reboot, by another clock
		}
		if until := r.started.Add(end); until.After(latest) {
			latest = until
		}
	}
	return latest, nil
}

// leaseIn returns the Uptime at which the lease in a run directory ends, if there is one.
func leaseIn(dir string) (time.Duration, bool) {
	b, err := os.ReadFile(filepath.Join(dir, leaseFile))
	if err != nil || len(b) != 8 {
		return 0, false
	}
	return time.Duration(binary.NativeEndian.Uint64(b)), true
}

// planLease writes the lease before the shim starts.
func (r *Runtime) planLease(p *plan, dir string, s dcos.Spec) error {
	if s.Lease.IsZero() {
		return nil
	}
	path := filepath.Join(dir, leaseFile)
	if err := os.WriteFile(path, r.leaseBytes(s.Lease), 0o600); err != nil {
		return fmt.Errorf("write the lease: %w", err)
	}
	p.add("lease", path)
	return nil
}

func (r *Runtime) leaseBytes(until time.Time) []byte {
	return binary.NativeEndian.AppendUint64(nil, uint64(max(0, until.Sub(r.started))))
}
