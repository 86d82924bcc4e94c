// Package mounter mounts network volumes through the drivers of the agent's configuration.
//
// A volume is mounted once for all its tasks on the machine. Its record is durable before a driver
// is asked, so every mount is taken back, also after a crash. Storage that hangs holds up only its
// own tasks, and one thread for each volume. The package never deletes data, and does not decide
// who may have a volume.
package mounter

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
)

const (
	unmountTimeout = 2 * time.Minute
	unmountAgain   = 30 * time.Second
	// maxRefusals is how often a driver may fail to unmount what does not seem to be mounted.
	maxRefusals = 20
)

// Config configures a Mounter.
type Config struct {
	// Records is a directory that outlasts reboots. Points holds the mount points.
	Records, Points string
	Node            dcos.NodeID
	Boot            string // differs after a reboot
	Drivers         []config.Driver
	// Shelter, if set, moves a process to where it outlives the agent, as a FUSE server must.
	Shelter func(pid int) error
	Log     *slog.Logger
}

// Mounter implements agent.Mounter.
type Mounter struct {
	c    Config
	wake chan struct{} // holds an element if a volume has lost its last task

	mu      sync.Mutex
	volumes map[string]*volume // guarded by mu; by id
}

type volume struct {
	busy     chan struct{} // holds an element while its driver or its files are asked
	refusals int           // guarded by busy
	record                 // guarded by Mounter.mu
}

// record is the file of a volume. It has the driver, which may have left the configuration since.
type record struct {
	Volume dcos.NetworkVolume `json:"volume"`
	Driver config.Driver      `json:"driver"`
	Tasks  []dcos.TaskID      `json:"tasks"`
	Asked  bool               `json:"asked"` // the driver may have done something
	// Dir is what tasks were given, or "". Identity tells it from what lies there without the mount.
	Dir      string      `json:"dir"`
	Identity string      `json:"identity"`
	For      dcos.TaskID `json:"for"` // the task for which it was mounted
}

// Open reads the records of earlier processes. It asks no driver.
func Open(c Config) (*Mounter, error) {
	m := &Mounter{c: c, wake: make(chan struct{}, 1), volumes: map[string]*volume{}}
	names, _ := fs.Glob(os.DirFS(c.Records), "*.json") // the pattern is valid
	for _, name := range names {
		v, file := &volume{busy: make(chan struct{}, 1)}, filepath.Join(c.Records, name)
		text, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(text, &v.record)
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w: unmount its network volume by hand, and remove the file", file, err)
		}
		m.volumes[v.Volume.ID()] = v
	}
	return m, nil
}

func (r *record) key() string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(r.Volume.ID()))) }

func (m *Mounter) file(r *record, ending string) string {
	return filepath.Join(m.c.Records, r.key()+ending)
}

// change changes a record, on disk too, and returns it. One with nothing left to do is removed.
func (m *Mounter) change(v *volume, f func(*record)) (record, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f(&v.record)
	return v.record, m.save(v)
}

func (m *Mounter) save(v *volume) error {
	file := m.file(&v.record, ".json")
	switch {
	case m.volumes[v.Volume.ID()] != v:
		return nil
	case len(v.Tasks) == 0 && !v.Asked:
		delete(m.volumes, v.Volume.ID())
		return errors.Join(os.RemoveAll(m.file(&v.record, ".log")), os.RemoveAll(file))
	}
	text, _ := json.Marshal(v.record) // it has only plain fields
	return errors.Join(os.MkdirAll(m.c.Records, 0o700), journal.WriteFile(file, text), journal.SyncDir(m.c.Records))
}

func (m *Mounter) read(v *volume) record {
	m.mu.Lock()
	defer m.mu.Unlock()
	return v.record
}

// ask calls f when it is its turn. If ctx ends first f goes on alone, and keeps the turn.
func (v *volume) ask(ctx context.Context, f func() error) error {
	done := make(chan error, 1)
	select {
	case v.busy <- struct{}{}:
		go func() {
			defer func() { <-v.busy }()
			done <- f()
		}()
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%w: its driver or its storage does not answer", dcos.ErrUnavailable)
	}
}

// Mount implements agent.Mounter.
func (m *Mounter) Mount(ctx context.Context, task dcos.TaskID, n *dcos.NetworkVolume) (string, error) {
	d, err := m.driverFor(n)
	if err == nil {
		v := m.enter(task, n)
		if err = v.ask(ctx, func() error { return m.mount(ctx, task, v, d, n) }); err == nil {
			return m.read(v).Dir, nil
		}
	}
	return "", fmt.Errorf("mount the network volume %s: %w", n.ID(), err)
}

func (m *Mounter) enter(task dcos.TaskID, n *dcos.NetworkVolume) *volume {
	m.mu.Lock()
	defer m.mu.Unlock()
	v := m.volumes[n.ID()]
	if v == nil {
		v = &volume{busy: make(chan struct{}, 1), record: record{Volume: *n}}
		m.volumes[n.ID()] = v
	}
	if !slices.Contains(v.Tasks, task) {
		v.Tasks = append(slices.Clip(v.Tasks), task)
	}
	return v
}

func (m *Mounter) mount(ctx context.Context, task dcos.TaskID, v *volume, d config.Driver, n *dcos.NetworkVolume) error {
	r := m.read(v)
	now, err := m.identify(r.Dir)
	switch mounted := err == nil && now == r.Identity; {
	case mounted && (n.Shared || r.For == task):
		_, err := m.change(v, func(*record) {}) // for its new task
		return err
	case mounted: // another machine may have written since, which the old mount would not know
		if err := m.detach(ctx, &r); err != nil {
			return err
		}
	case r.Asked && (r.Dir == "" || len(r.Tasks) == 1):
		_ = m.detach(ctx, &r) // some drivers count their mounts; others refuse this
	}
	r, err = m.change(v, func(r *record) { r.Volume, r.Driver, r.Asked = *n, d, r.Asked || len(r.Tasks) > 0 })
	if err != nil || len(r.Tasks) == 0 {
		return err
	}
	dir, err := m.attach(ctx, &r)
	if err != nil {
		return err
	}
	identity, err := m.identify(dir)
	if err == nil {
		_, err = m.change(v, func(r *record) { r.Dir, r.Identity, r.For = dir, identity, task })
	}
	return err
}

// identify returns what a directory is now. It asks the server, where stat may answer from a cache.
func (m *Mounter) identify(dir string) (string, error) {
	var st unix.Stat_t
	err := unix.Stat(dir, &st)
	if err == nil {
		err = unix.Statfs(dir, new(unix.Statfs_t))
	}
	return fmt.Sprint(m.c.Boot, " ", st.Dev, " ", st.Ino), err
}

// Tasks implements agent.Mounter.
func (m *Mounter) Tasks() (all []dcos.TaskID) {
	for _, v := range m.all() {
		all = append(all, m.read(v).Tasks...)
	}
	return all
}

func (m *Mounter) all() []*volume {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.volumes))
}

// Release implements agent.Mounter.
func (m *Mounter) Release(task dcos.TaskID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, v := range m.volumes {
		if i := slices.Index(v.Tasks, task); i >= 0 {
			v.Tasks = slices.Concat(v.Tasks[:i], v.Tasks[i+1:])
			_ = m.save(v) // otherwise the next agent releases the task again
			select {
			case m.wake <- struct{}{}:
			default:
			}
		}
	}
}

// Unmount implements agent.Mounter.
func (m *Mounter) Unmount(ctx context.Context, n *dcos.NetworkVolume) error {
	m.mu.Lock()
	v := m.volumes[n.ID()]
	m.mu.Unlock()
	if v == nil || m.read(v).Dir == "" { // no task has got it, so a broken driver need not keep one from failing
		return nil
	}
	return m.tidy(ctx, v)
}

// tidy unmounts a volume that has no tasks. It returns an error if that may still be mounted.
func (m *Mounter) tidy(ctx context.Context, v *volume) error {
	ctx, cancel := context.WithTimeout(ctx, unmountTimeout)
	defer cancel()
	if err := v.ask(ctx, func() error { return m.unmount(ctx, v) }); err != nil {
		r := m.read(v)
		return fmt.Errorf("unmount the network volume %s: %w", r.Volume.ID(), err)
	}
	return nil
}

func (m *Mounter) unmount(ctx context.Context, v *volume) error {
	r := m.read(v)
	if len(r.Tasks) > 0 || !r.Asked {
		return nil
	}
	refusal := m.detach(ctx, &r)
	if refusal != nil {
		if now, err := m.identify(r.Dir); now == r.Identity || err != nil && !errors.Is(err, fs.ErrNotExist) {
			return refusal
		}
		v.refusals++
		m.c.Log.Warn("a driver fails to release a network volume that is not mounted", "volume", r.Volume.ID(), "why", refusal)
	}
	// If the record stays, the next agent only asks once more.
	_, _ = m.change(v, func(r *record) { r.Dir, r.Identity, r.Asked = "", "", refusal != nil && v.refusals < maxRefusals })
	return nil
}

// Run unmounts the volumes without tasks, until ctx ends.
func (m *Mounter) Run(ctx context.Context) error {
	var work sync.WaitGroup
	defer work.Wait()
	var tidying sync.Map
	for {
		var again <-chan time.Time
		for _, v := range m.all() {
			if len(m.read(v).Tasks) > 0 {
				continue
			}
			again = time.After(unmountAgain)
			if _, busy := tidying.LoadOrStore(v, true); !busy {
				work.Go(func() {
					defer tidying.Delete(v)
					if err := m.tidy(ctx, v); err != nil && ctx.Err() == nil {
						m.c.Log.Warn("a network volume stays mounted; will retry", "why", err)
					}
				})
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-m.wake:
		case <-again:
		}
	}
}

// Purge unmounts all volumes. No task may run.
func (m *Mounter) Purge(ctx context.Context) (err error) {
	for _, task := range m.Tasks() {
		m.Release(task)
	}
	for _, v := range m.all() {
		err = errors.Join(err, m.tidy(ctx, v))
	}
	_ = unix.Rmdir(m.c.Points) // it exists only if something was mounted
	return err
}
