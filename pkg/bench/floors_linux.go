package bench

import (
	"context"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/sleep"
)

// floors returns the measurements of what this machine needs for a piece of work without dcos.
// Each takes about the given time, and returns the seconds for one piece.
func floors() map[string]func(context.Context, time.Duration) (float64, error) {
	return map[string]func(context.Context, time.Duration) (float64, error){
		"https": httpsFloor, "container": containerFloor, "disk": diskFloor, "wakeup": wakeupFloor, "map": mapFloor,
	}
}

// floor measures a floor now, because the speed of a virtual machine changes within minutes.
func (b *bench) floor(ctx context.Context, name string) (float64, error) {
	debug.FreeOSMemory() // or the garbage of the last benchmark would count
	var all []float64
	for range b.rounds {
		seconds, err := floors()[name](ctx, b.window/20)
		if err != nil {
			return 0, fmt.Errorf("measure the floor %s: %w", name, err)
		}
		all = append(all, seconds)
	}
	return median(all), nil
}

// timeEach repeats work for a while, and returns the median of its seconds.
func timeEach(ctx context.Context, d time.Duration, work func() error) (float64, error) {
	var all []float64
	for until := time.Now().Add(d); len(all) == 0 || time.Now().Before(until); {
		from := time.Now()
		if err := errors.Join(ctx.Err(), work()); err != nil {
			return 0, err
		}
		all = append(all, time.Since(from).Seconds())
	}
	return median(all), nil
}

// httpsFloor is a request to a handler that sends a constant kilobyte, under the load of read-app.
func httpsFloor(ctx context.Context, d time.Duration) (float64, error) {
	body := make([]byte, 1000)
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(body) }))
	defer s.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	got, err := loadClient{addr: s.Listener.Addr().String(), ca: ca, conns: readers}.run(ctx, d, func(int64) request { return request{method: "GET", path: "/"} })
	return got.took.Seconds() / float64(got.good), err
}

// containerFloor is a shell that runs date, in new namespaces if this user may create them.
func containerFloor(ctx context.Context, d time.Duration) (float64, error) {
	return timeEach(ctx, d, func() error {
		cmd := exec.CommandContext(ctx, "/bin/sh", "-c", "date && true")
		if os.Geteuid() == 0 {
			cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWIPC | syscall.CLONE_NEWUTS}
		}
		return cmd.Run()
	})
}

// diskFloor is a megabyte that is appended to a file and synced.
func diskFloor(ctx context.Context, d time.Duration) (_ float64, err error) {
	dir, sweep, err := workspace()
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, sweep()) }()
	f, err := os.Create(filepath.Join(dir, "floor"))
	if err != nil {
		return 0, err
	}
	defer f.Close()
	data := make([]byte, 1e6)
	_, _ = rand.Read(data) // never fails
	return timeEach(ctx, d, func() error {
		_, err := f.Write(data)
		return errors.Join(err, f.Sync())
	})
}

// wakeupFloor is the CPU time that an idle Go program takes to notice a timer.
func wakeupFloor(ctx context.Context, d time.Duration) (float64, error) {
	const wakeups = 10
	before := cpuOf(os.Getpid())
	for range wakeups {
		if !sleep.For(ctx, d/wakeups) {
			return 0, ctx.Err()
		}
	}
	return float64(cpuOf(os.Getpid())-before) / 1e9 / wakeups, nil
}

// mapFloor is a million rows of a task's size that are put into a Go map by their names. It
// measures a tenth of that.
func mapFloor(ctx context.Context, d time.Duration) (float64, error) {
	tenth, err := timeEach(ctx, d, func() error {
		rows := map[string]*[16]string{}
		for len(rows) < 100_000 {
			name := "task-" + strconv.Itoa(len(rows))
			rows[name] = &[16]string{name}
		}
		return nil
	})
	return 10 * tenth, err
}
