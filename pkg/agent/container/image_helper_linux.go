package container

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/opencontainers/cgroups"
	"github.com/opencontainers/cgroups/manager"
	"github.com/opencontainers/runc/libcontainer"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// rootFile opens a file of an image as a process in the image would; a missing
// file reads as empty. Files of size 0 are not read either: the kernel may
// generate them, and a read may block.
func rootFile(layers []string, name string) (io.ReadCloser, error) {
	root, err := os.Open(layerWith(layers, name))
	if err != nil {
		return nil, err
	}
	defer root.Close()
	none := io.NopCloser(strings.NewReader(""))
	f, err := sandbox.OpenRegular(root, name, unix.RESOLVE_IN_ROOT|unix.RESOLVE_NO_MAGICLINKS)
	if errors.Is(err, fs.ErrNotExist) {
		return none, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%w: the image's %s: %w", dcos.ErrInvalid, name, err)
	}
	if info, err := f.Stat(); err != nil || info.Size() == 0 {
		f.Close()
		return none, err
	}
	return f, nil
}

// runImageHelper creates one container, sends the pid of its first process to the
// shim, starts the program when the shim says so, and exits; the container's
// process then becomes the shim's child. Errors go through the same pipe as the
// pid.
func runImageHelper(args []string) int {
	var plan, result, ready int
	if len(args) != 1 {
		return 2
	}
	if n, err := fmt.Sscanf(args[0], "%d,%d,%d", &plan, &result, &ready); n != 3 || err != nil {
		return 2
	}
	for _, fd := range []int{plan, result, ready} {
		unix.CloseOnExec(fd)
	}
	tell := os.NewFile(uintptr(result), "result")
	if err := createContainer(os.NewFile(uintptr(plan), "plan"), tell, os.NewFile(uintptr(ready), "ready")); err != nil {
		fmt.Fprint(tell, kindFirst(err))
		return 1
	}
	return 0
}

// kindFirst formats an error so that its kind comes first, as launchError
// expects.
func kindFirst(err error) string {
	kind := dcos.ErrInvalid.Error() + ": "
	if !errors.Is(err, dcos.ErrInvalid) {
		return err.Error()
	}
	return kind + strings.Replace(err.Error(), kind, "", 1)
}

// readHelperPlan extracts the helper's part from the shim's plan.
func readHelperPlan(f io.Reader) (helperPlan, error) {
	var h helperPlan
	text, err := io.ReadAll(io.LimitReader(f, maxPlan))
	if err != nil {
		return h, err
	}
	_, rest, found := bytes.Cut(text, []byte("\x00helper\x00"))
	part, _, end := bytes.Cut(rest, []byte{0})
	if !found || !end {
		return h, errors.New("the plan has no part for the helper")
	}
	return h, json.Unmarshal(part, &h)
}

func createContainer(plan, tell *os.File, ready io.Reader) error {
	h, err := readHelperPlan(io.NewSectionReader(plan, 0, maxPlan)) // the file's offset tells spawn that the shim has begun
	plan.Close()
	if err != nil {
		return err
	}
	output, err := takeOutput(h.Dir)
	if err != nil {
		return err
	}
	if h.Caps.Rootless {
		if err := ignoreSwitchToRoot(); err != nil {
			return fmt.Errorf("seccomp: %w", err)
		}
	}
	root, err := mountOverlay(h.Dir, h.Spec.Lower, h.Caps.Rootless)
	if err != nil {
		return err
	}
	who, err := imageUser(h.Spec.User, root)
	if err != nil {
		return err
	}
	if err := saveIdentity(h.Dir, who); err != nil {
		return fmt.Errorf("record who it runs as: %w", err)
	}
	if err := chownSandbox(h.Spec.Sandbox, who); err != nil {
		return fmt.Errorf("sandbox: %w", err)
	}
	if err := giveFiles(h.Dir, who); err != nil {
		return fmt.Errorf("files: %w", err)
	}
	places, links, err := stageBinds(h, root, who)
	if err != nil {
		return err
	}
	config, err := containerConfig(h, root, who, places)
	if err != nil {
		return err
	}
	setBundle(config, h.Dir)
	c, err := libcontainer.Create(filepath.Join(h.Dir, containerDir), containerName, config)
	if err != nil {
		return fmt.Errorf("container: %w", err)
	}
	p := &libcontainer.Process{
		Args: h.Spec.Argv, Env: h.Spec.Env, Cwd: h.Spec.WorkDir, Init: true, AppArmorProfile: h.Armor,
		UID: who.uid, GID: who.gid, AdditionalGroups: who.groups, Rlimits: imageRlimits(h.Spec),
		Stdin: os.Stdin, Stdout: output[0], Stderr: output[1],
		LogLevel: "3", // warnings; by default it sends debugging messages, which are then dropped
	}
	var console *os.File
	if h.Spec.Process.TTY {
		if console, err = consoleFor(p); err != nil {
			return err
		}
	}
	loadFilter, err := filterFor(p, h.Filter)
	if err != nil {
		return err
	}
	if err := c.Start(p); err != nil {
		_ = c.Destroy()
		// An error from the container's first process arrives as text. This is
		// how a failed lookup of the program reads, which is the spec's fault.
		if _, program, ok := strings.Cut(err.Error(), `exec: "`); ok {
			return fmt.Errorf(`command "%s`, program)
		}
		return err
	}
	pid, err := p.Pid()
	if err == nil {
		err = loadFilter()
	}
	if err == nil {
		err = errors.Join(attachLinks(pid, links), limitProgram(h))
	}
	if err == nil {
		err = release(c, pid, tell, console, ready)
	}
	if err != nil {
		_ = c.Destroy()
	}
	return err
}

// chownSandbox gives the sandbox, and what was fetched into it, to the task's
// user. Both were created for root because only the image knows that user.
func chownSandbox(sandbox string, who identity) error {
	dir, err := os.OpenRoot(sandbox)
	if err != nil {
		return err
	}
	defer dir.Close()
	info, err := dir.Stat(".")
	if err != nil {
		return err
	}
	if uid, _, ok := ownerOf(info); !ok || uid != 0 || who.uid == 0 {
		return nil
	}
	return chownTree(dir, "", who)
}

// chownTree changes the owner of a directory after that of its contents, so that
// the next start notices and finishes an interrupted change.
func chownTree(dir *os.Root, at string, who identity) error {
	self, err := dir.Open(".")
	if err != nil {
		return err
	}
	defer self.Close()
	entries, err := self.ReadDir(-1)
	if err != nil {
		return err
	}
	for _, e := range entries {
		name := filepath.Join(at, e.Name())
		switch {
		case dcos.LogPath(name):
		case e.IsDir():
			var below *os.Root
			if below, err = dir.OpenRoot(e.Name()); err == nil {
				err = chownTree(below, name, who)
				below.Close()
			}
		default:
			err = dir.Lchown(e.Name(), who.uid, who.gid)
		}
		if err != nil {
			return err
		}
	}
	return self.Chown(who.uid, who.gid)
}

// limitProgram sets the container's CPU limit. That happens late because creating
// a container takes about 15 ms of CPU time, which a task with a hundredth of a
// core would need more than a second for.
func limitProgram(h helperPlan) error {
	r := &Runtime{caps: h.Caps}
	if !r.caps.CPU {
		return nil
	}
	m, err := manager.New(&cgroups.Cgroup{Path: h.Group, Resources: &cgroups.Resources{SkipDevices: true}})
	if err == nil {
		err = r.fitCPU(m, h.Spec.Limits)
	}
	if err != nil {
		return fmt.Errorf("limits of control group %s: %w", h.Group, err)
	}
	return nil
}

// release starts the container's program once its pid is on disk.
func release(c *libcontainer.Container, pid int, tell, console *os.File, ready io.Reader) (err error) {
	var rights []byte
	if console != nil {
		if rights, err = takeConsole(console); err != nil {
			return err
		}
	}
	if err := unix.Sendmsg(int(tell.Fd()), fmt.Appendf(nil, "P%d\n", pid), rights, nil, unix.MSG_NOSIGNAL); err != nil {
		return fmt.Errorf("report to the shim: %w", err)
	}
	if _, err := io.ReadFull(ready, make([]byte, 1)); err != nil {
		_ = unix.Kill(pid, unix.SIGKILL)
		return fmt.Errorf("the shim is gone: %w", err)
	}
	return c.Exec()
}

// consoleFor lets the container create a terminal in its own /dev/pts. The
// returned socket delivers the terminal's master side.
func consoleFor(p *libcontainer.Process) (*os.File, error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("socket for the terminal: %w", err)
	}
	p.Stdin, p.Stdout, p.Stderr = nil, nil, nil
	p.ConsoleSocket = os.NewFile(uintptr(fds[1]), "console")
	return os.NewFile(uintptr(fds[0]), "console"), nil
}

// takeConsole receives the master side and returns it as a control message to
// pass on.
func takeConsole(from *os.File) ([]byte, error) {
	name, control := make([]byte, 4096), make([]byte, unix.CmsgSpace(4))
	_, n, _, _, err := unix.Recvmsg(int(from.Fd()), name, control, unix.MSG_CMSG_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("terminal: %w", err)
	}
	fd, err := oneDescriptor(control[:n])
	if err != nil {
		return nil, fmt.Errorf("terminal: %w", err)
	}
	return unix.UnixRights(fd), nil
}

// oneDescriptor returns the single descriptor in a control message.
func oneDescriptor(control []byte) (int, error) {
	messages, err := unix.ParseSocketControlMessage(control)
	if err != nil {
		return -1, err
	}
	if len(messages) != 1 {
		return -1, fmt.Errorf("expected 1 control message, got %d", len(messages))
	}
	fds, err := unix.ParseUnixRights(&messages[0])
	if err != nil {
		return -1, err
	}
	if len(fds) != 1 {
		return -1, fmt.Errorf("expected 1 descriptor, got %d", len(fds))
	}
	return fds[0], nil
}

// takeOutput returns the task's output streams and redirects this process's own
// output to a file in the run directory.
func takeOutput(dir string) ([2]*os.File, error) {
	var streams [2]*os.File
	for i := range streams {
		fd, err := unix.FcntlInt(uintptr(i+1), unix.F_DUPFD_CLOEXEC, 3)
		if err != nil {
			return streams, err
		}
		streams[i] = os.NewFile(uintptr(fd), "output")
	}
	own, err := os.OpenFile(filepath.Join(dir, "helper.log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return streams, err
	}
	defer own.Close()
	for fd := 1; fd <= 2; fd++ {
		if err := unix.Dup3(int(own.Fd()), fd, 0); err != nil {
			return streams, err
		}
	}
	return streams, nil
}
