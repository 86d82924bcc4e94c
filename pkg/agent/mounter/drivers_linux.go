package mounter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
)

// maxSaid bounds what a driver says about a failure, in bytes.
const maxSaid = 400

// driverFor returns a volume's driver, if the operator allows all that the volume asks for.
func (m *Mounter) driverFor(n *dcos.NetworkVolume) (config.Driver, error) {
	i := slices.IndexFunc(m.c.Drivers, func(d config.Driver) bool { return dcos.PathWithin(n.ID(), []string{d.Offer()}) })
	if i < 0 {
		return config.Driver{}, fmt.Errorf("%w: this agent's setting volume_drivers has no entry for it", dcos.ErrInvalid)
	}
	d := m.c.Drivers[i]
	if d.Kind == config.DriverDirectory || d.Kind == config.DriverNFS { // they take no options
		return d, n.Check()
	}
	if d.Kind == config.DriverPlugin && strings.Contains(n.Name, "/") { // some take it for the address of a server
		return d, fmt.Errorf("%w: the volumes of plug-ins have no / in their names: rename it", dcos.ErrInvalid)
	}
	for _, name := range slices.Sorted(maps.Keys(n.Options)) {
		if !slices.Contains(d.Options, name) {
			return d, fmt.Errorf("%w: the option %.64q is not allowed: remove it, or have the operator add its name to the driver's entry in volume_drivers", dcos.ErrInvalid, name)
		}
	}
	return d, n.Check()
}

// attach has the driver mount a volume, and returns its directory without symbolic links.
func (m *Mounter) attach(ctx context.Context, r *record) (string, error) {
	d := r.Driver
	switch d.Kind {
	case config.DriverDirectory:
		// An empty mount point does not look like that, and commands on the machine's files cannot enter it.
		if info, err := os.Stat(d.Path); err != nil || info.Mode().Perm()&0o077 != 0 {
			return "", fmt.Errorf("%w: %s is missing or open to other users: mount the shared storage, and make that directory on it with mode 700", dcos.ErrUnavailable, d.Path)
		}
		return below(d.Path, r.Volume.Name)
	case config.DriverPlugin:
		return plugin{d.Path, m.c.Node}.mount(ctx, &r.Volume)
	}
	at, within := filepath.Join(m.c.Points, r.key()), ""
	err := os.MkdirAll(at, 0o700)
	switch {
	case err != nil:
	case d.Kind == config.DriverProgram:
		err = m.run(ctx, r, at, d.Path, "mount")
	default:
		if within = strings.TrimPrefix(r.Volume.ID(), d.Offer()); !isMounted(at) {
			err = m.mountNFS(ctx, r, at)
		}
	}
	if err != nil {
		return "", err
	}
	if !isMounted(at) { // the task would write to this machine's memory
		return "", fmt.Errorf("%w: its driver has succeeded, but has mounted nothing at %s", dcos.ErrUnavailable, at)
	}
	return below(at, within)
}

func (m *Mounter) mountNFS(ctx context.Context, r *record, at string) error {
	d := r.Driver
	options := strings.Join(append([]string{"nosuid", "nodev", "retry=0"}, d.Options...), ",")
	if err := m.run(ctx, r, at, "mount", "-t", "nfs", "-o", options, d.Name+":"+d.Path, at); err != nil {
		return fmt.Errorf("%w; check the export, and that this machine has NFS (nfs-common or nfs-utils)", err)
	}
	return nil
}

// detach takes back whatever attach has done, wholly or in part.
func (m *Mounter) detach(ctx context.Context, r *record) (err error) {
	at := filepath.Join(m.c.Points, r.key())
	switch r.Driver.Kind {
	case config.DriverDirectory:
		return nil
	case config.DriverPlugin:
		return plugin{r.Driver.Path, m.c.Node}.unmount(ctx, &r.Volume)
	case config.DriverProgram:
		err = m.run(ctx, r, at, r.Driver.Path, "unmount")
	default:
		_ = unix.Unmount(at, unix.UMOUNT_NOFOLLOW) // removing the directory tells whether it is still mounted
	}
	if left := unix.Rmdir(at); err == nil && errors.Is(left, unix.EBUSY) {
		return fmt.Errorf("%w: %s is still mounted: end the programs that use it", dcos.ErrUnavailable, at)
	}
	return err
}

func isMounted(dir string) bool {
	var st unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, dir, unix.AT_SYMLINK_NOFOLLOW, 0, &st) == nil && st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}

// below returns a directory below root, and makes it if it is missing. Tasks may have laid links there.
func below(root, name string) (string, error) {
	at, err := filepath.EvalSymlinks(root)
	if err != nil {
		return "", err
	}
	for part := range strings.FieldsFuncSeq(name+"/.", func(r rune) bool { return r == '/' }) {
		dir, err := sandbox.OpenPath(unix.AT_FDCWD, at, unix.RESOLVE_NO_SYMLINKS)
		if err == nil {
			// NFS refuses a mkdir that is not allowed even if the directory exists.
			if err = unix.Fstatat(int(dir.Fd()), part, new(unix.Stat_t), unix.AT_SYMLINK_NOFOLLOW); err != nil {
				err = unix.Mkdirat(int(dir.Fd()), part, 0o755)
			}
			dir.Close()
		}
		if at = filepath.Join(at, part); err != nil && !errors.Is(err, unix.EEXIST) {
			return "", fmt.Errorf("make or find the directory %s without symbolic links: %w", at, err)
		}
	}
	return at, nil
}

// request is what a program gets on its standard input.
type request struct {
	Name    string            `json:"name"`
	Dir     string            `json:"dir"`
	SizeGiB int64             `json:"sizeGiB,omitempty"`
	Shared  bool              `json:"shared"`
	Options map[string]string `json:"options,omitempty"`
}

// run runs a program, which ends with ctx and with the agent. What it leaves running stays, so its
// standard error is a file: a closed pipe would kill a FUSE server that logs.
func (m *Mounter) run(ctx context.Context, r *record, at, program string, args ...string) error {
	log, err := os.OpenFile(m.file(r, ".log"), os.O_RDWR|os.O_CREATE|os.O_TRUNC|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Stderr = "/", log
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "DCOS_") || strings.HasPrefix(v, "NOTIFY_SOCKET=") })
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	runtime.LockOSThread() // Pdeathsig is sent when this thread ends
	defer runtime.UnlockOSThread()
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	if m.c.Shelter != nil {
		_ = m.c.Shelter(cmd.Process.Pid) // it may have ended
	}
	_ = json.NewEncoder(in).Encode(request{r.Volume.Name, at, r.Volume.GiB, r.Volume.Shared, r.Volume.Options}) // it need not read
	in.Close()
	if err := cmd.Wait(); err != nil {
		said, _ := io.ReadAll(io.NewSectionReader(log, 0, 16*maxSaid))
		return fmt.Errorf("%s: %w: %s", program, err, oneLine(string(said)))
	}
	return nil
}

func oneLine(text string) string {
	return english.Cut(strings.Join(strings.FieldsFunc(strings.ToValidUTF8(text, ""), func(r rune) bool { return r <= ' ' }), " "), maxSaid)
}
