package container

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/opencontainers/cgroups"
	"github.com/opencontainers/runc/libcontainer/exeseal"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/capped"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// execWord in argv[1] makes this binary run a program in a task; see
// exec_linux.c.
const execWord = "shim-exec"

// specFile, in a run directory, holds what Exec and Volumes need to know about
// the task. Only the agent can read it.
const specFile = "spec.json"

// savedSpec is the part of a spec that is kept while its task exists.
type savedSpec struct {
	Kind    dcos.Kind `json:"kind"`
	Env     []string  `json:"env"`
	WorkDir string    `json:"workDir"`
	Sandbox string    `json:"sandbox"`
	User    string    `json:"user,omitempty"`
	// HostPaths reports whether host paths are mounted into the task.
	HostPaths bool         `json:"hostPaths,omitempty"`
	Process   dcos.Process `json:"process"`
	// Volumes is the result of Runtime.Volumes.
	Volumes map[string]string `json:"volumes,omitempty"`
	// SecretEnv reports whether the memory directory holds more variables.
	SecretEnv bool `json:"secretEnv,omitempty"`

	as *identity // who the task runs as, if recorded
}

func saveSpec(dir string, s dcos.Spec) error {
	text, err := json.Marshal(savedSpec{
		Kind: s.Kind, Env: s.Env, WorkDir: s.WorkDir, Sandbox: s.Sandbox, User: s.User, Process: s.Process,
		HostPaths: slices.ContainsFunc(s.Binds, func(b dcos.Bind) bool { return b.HostPath != "" }),
		Volumes:   volumesIn(s), SecretEnv: len(s.SecretEnv) > 0,
	})
	if err != nil {
		return err
	}
	return replaceFile(filepath.Join(dir, specFile), text)
}

// volumesIn returns the agent's own directories that are mounted in a task's
// sandbox, by their paths there.
func volumesIn(s dcos.Spec) map[string]string {
	out := make(map[string]string)
	for _, b := range s.Binds {
		if b.Dir != "" && !b.Network && b.SandboxPath == "" && !path.IsAbs(b.Target) {
			out[path.Clean(b.Target)] = b.Dir
		}
	}
	return out
}

// Volumes returns the directories behind the volumes in a task's sandbox, by
// their paths there: persistent volumes, and those that the containers of a pod
// share.
//
// Network volumes are left out, since they may hang. So are host paths: the agent would read them as root, and letting tasks
// mount them does not allow that. After Remove there are none, because another
// task may get the volumes then.
func (r *Runtime) Volumes(id dcos.TaskID) map[string]string {
	var b savedSpec
	text, err := os.ReadFile(filepath.Join(r.taskDir(id), specFile))
	if err != nil || json.Unmarshal(text, &b) != nil {
		return nil // no spec was written, or it was cut short by a power loss
	}
	return b.Volumes
}

// readOnlySelf is this binary on a read-only mount. Without it, a process in the
// task could get hold of a writable descriptor of the binary.
var readOnlySelf selfFile

type selfFile struct {
	mu sync.Mutex
	fd int // guarded by mu; 0 until opened
}

func (s *selfFile) open() (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fd != 0 {
		return s.fd, nil
	}
	f, err := protectedSelf()
	if err != nil {
		return -1, fmt.Errorf("%w: open this binary read-only: %w", dcos.ErrUnavailable, err)
	}
	defer f.Close()
	// The descriptor must lie above those that a program is started with, which
	// would otherwise replace it before exec.
	const above = 64
	kept, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, above)
	if err != nil {
		return -1, fmt.Errorf("%w: keep this binary open: %w", dcos.ErrUnavailable, err)
	}
	s.fd = kept
	return kept, nil
}

// protectedSelf returns a read-only mount of this binary or, without root, a sealed copy.
func protectedSelf() (*os.File, error) {
	if os.Geteuid() != 0 {
		return exeseal.CloneSelfExe(os.TempDir())
	}
	fd, err := unix.OpenTree(unix.AT_FDCWD, "/proc/self/exe", unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	if err != nil {
		return nil, err
	}
	if err := unix.MountSetattr(fd, "", unix.AT_EMPTY_PATH, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}); err != nil {
		unix.Close(fd)
		return nil, err
	}
	return os.NewFile(uintptr(fd), "self"), nil
}

// Exec runs a program in a running task: in its control group and namespaces,
// under its limits, with its environment and working directory. It returns the
// exit code once the program has ended, or 128 plus the signal's number if it was
// killed. The program is killed when ctx is done, or when the task or this
// process ends. Everything that it started ends with it, if the kernel has the
// pids controller. Exec returns dcos.ErrInvalid if the program cannot be run.
func (r *Runtime) Exec(ctx context.Context, id dcos.TaskID, program dcos.Program) (code int, err error) {
	if code, err = r.exec(ctx, id, program); err != nil {
		err = fmt.Errorf("run a program in %s: %w", id, err)
	}
	return code, err
}

// Run is a simple Exec without input. It returns the first limit bytes of the
// program's output, standard output and errors combined.
func (r *Runtime) Run(ctx context.Context, id dcos.TaskID, argv []string, limit int) (code int, output []byte, err error) {
	kept := capped.Buffer{Limit: limit}
	code, err = r.Exec(ctx, id, dcos.Program{Argv: argv, Streams: dcos.Streams{Output: &kept}})
	return code, kept.Bytes, err
}

func (r *Runtime) exec(ctx context.Context, id dcos.TaskID, program dcos.Program) (int, error) {
	if program.Input != nil {
		defer program.Input.Close()
	}
	if len(program.Argv) == 0 || program.Argv[0] == "" {
		return 0, fmt.Errorf("%w: no command", dcos.ErrInvalid)
	}
	dir := r.taskDir(id)
	b, target, err := r.openTask(dir)
	if err != nil {
		return 0, err
	}
	defer target.Close()
	if err := b.addSecretEnv(dir); err != nil {
		return 0, err
	}
	p := &plan{}
	for _, file := range r.shimProcs { // not the agent's group: a kill of that whole group would leave the program without its parent
		p.add("shimcg", file)
	}
	r.planIdle(p, dir, b.Kind)
	if name := r.profile(b.Kind); name != "" {
		p.add("profile", "/proc/self/attr/apparmor/exec", "exec "+name)
	}
	if program.Terminal != nil {
		p.add("tty")
	}
	if err := b.setUser(program.User, target); err != nil {
		return 0, err
	}
	group := ""
	switch {
	case b.Kind == dcos.KindProcess:
		err = r.planExecProcess(p, b)
	case !r.caps.Root:
		err = r.planExecRootless(p, dir, target, b)
	default:
		group, err = r.planExec(p, dir, target, b)
	}
	if group != "" {
		defer func() { r.endGroup(group) }()
	}
	if err != nil {
		return 0, err
	}
	p.program(dcos.Spec{Env: withEnv(b.Env, program.Env), Argv: program.Argv})
	return r.execute(ctx, p, target, b, group, program)
}

// addSecretEnv completes the environment from the memory directory.
func (b *savedSpec) addSecretEnv(dir string) error {
	if !b.SecretEnv {
		return nil
	}
	env, err := readSecretEnv(dir)
	b.Env = withEnv(b.Env, env)
	return err
}

// setUser changes the user that the program runs as. In an image, any user may be
// chosen. Where the task can see the node's files, only a task of root may choose
// another user; otherwise the program could do what its task may not.
func (b *savedSpec) setUser(user string, target *os.File) error {
	if user == "" || user == b.User {
		return nil
	}
	if b.Kind != dcos.KindImage || b.HostPaths {
		who, err := b.identity(target)
		if err != nil {
			return err
		}
		if who.uid != 0 {
			return fmt.Errorf("%w: user %q: the task runs as %q and can see the node's files, so programs in it cannot run as another user", dcos.ErrDenied, user, b.User)
		}
	}
	b.User, b.as = user, nil
	return nil
}

// identity returns who the task runs as.
func (b *savedSpec) identity(target *os.File) (identity, error) {
	if b.as != nil {
		return *b.as, nil
	}
	if b.Kind == dcos.KindImage {
		return imageUser(b.User, "/proc/"+target.Name()+"/root")
	}
	return hostUser(b.User)
}

// hasEnv reports whether env sets a variable.
func hasEnv(env []string, name string) bool {
	return slices.ContainsFunc(env, func(kv string) bool { return strings.HasPrefix(kv, name+"=") })
}

// withEnv returns env with the variables in over added or replaced.
func withEnv(env []string, over map[string]string) []string {
	if len(over) == 0 {
		return env
	}
	env = slices.DeleteFunc(slices.Clone(env), func(kv string) bool {
		name, _, _ := strings.Cut(kv, "=")
		_, replaced := over[name]
		return replaced
	})
	for _, name := range slices.Sorted(maps.Keys(over)) {
		env = append(env, name+"="+over[name])
	}
	return env
}

// openTask finds a running task. The file it returns is a pidfd of the task's
// first process.
func (r *Runtime) openTask(dir string) (savedSpec, *os.File, error) {
	var b savedSpec
	text, err := os.ReadFile(filepath.Join(dir, specFile))
	if errors.Is(err, fs.ErrNotExist) {
		return b, nil, fmt.Errorf("%w: it does not run here, or was started by an older version", dcos.ErrUnavailable)
	}
	if err == nil {
		err = json.Unmarshal(text, &b)
	}
	if err != nil {
		return b, nil, fmt.Errorf("%s: %w", specFile, err)
	}
	if b.as, err = readIdentity(dir); err != nil {
		return b, nil, err
	}
	if b.Kind == dcos.KindPod {
		return b, nil, fmt.Errorf("%w: it is a pod, which runs no program itself: name one of its containers", dcos.ErrInvalid)
	}
	p, err := readPids(dir)
	if err != nil {
		return b, nil, err
	}
	fd, err := unix.PidfdOpen(p.task, 0)
	if err != nil {
		return b, nil, fmt.Errorf("%w: it has ended", dcos.ErrUnavailable)
	}
	target := os.NewFile(uintptr(fd), strconv.Itoa(p.task))
	// The pidfd was opened before this check: while a shim holds the lock, the
	// pid is the task's.
	lock, busy, err := tryLock(dir)
	if lock != nil {
		lock.Close()
	}
	if parent := parentOf(p.task); err == nil && (!busy || parent != p.shim && parentOf(parent) != p.shim) {
		err = fmt.Errorf("%w: it has ended", dcos.ErrUnavailable)
	}
	if err != nil {
		target.Close()
	}
	return b, target, err
}

func (r *Runtime) planExecProcess(p *plan, b savedSpec) error {
	planRlimits(p, dcos.Spec{Process: b.Process})
	if b.User != "" && r.caps.Root {
		who, err := hostUser(b.User)
		if err != nil {
			return err
		}
		addIdentity(p, who)
	}
	p.add("chdir", workDir(dcos.Spec{WorkDir: b.WorkDir, Sandbox: b.Sandbox}))
	return nil
}

// execPrefix begins the name of a program's control group.
const execPrefix = ".beside-"

// execCount makes the names of programs' control groups unique.
var execCount atomic.Uint64

// planExec plans a program in a task with a container. The group it returns is
// the program's own control group, within the task's, through which all its
// processes can be killed; it is "" if the kernel has no pids controller.
func (r *Runtime) planExec(p *plan, dir string, target *os.File, b savedSpec) (group string, err error) {
	m, err := r.group(r.groupName(dir), &cgroups.Resources{SkipDevices: true})
	if err != nil {
		return "", err
	}
	who, err := b.identity(target)
	if err != nil {
		return "", err
	}
	own := m.Path("pids")
	if r.caps.CgroupVersion == 2 {
		own = m.Path("")
	}
	if own != "" {
		group = filepath.Join(own, fmt.Sprintf("%s%d-%d", execPrefix, os.Getpid(), execCount.Add(1)))
		if err := os.Mkdir(group, 0o755); err != nil {
			return "", fmt.Errorf("%w: control group: %w", dcos.ErrUnavailable, err)
		}
	}
	for _, file := range procsFiles(m) {
		if filepath.Dir(file) == own {
			file = filepath.Join(group, cgroups.CgroupProcesses)
		}
		p.add("cgroup", file)
	}
	r.planEntry(p, unix.CLONE_NEWNET, b, who)
	return group, nil
}

// planEntry lets a program enter the namespaces that all containers have, and some more,
// and take on the task's rights.
func (r *Runtime) planEntry(p *plan, more int, b savedSpec, who identity) {
	p.add("ns", strconv.Itoa(unix.CLONE_NEWPID|unix.CLONE_NEWNS|unix.CLONE_NEWIPC|unix.CLONE_NEWUTS|unix.CLONE_NEWCGROUP|more))
	filter := r.filterOf(&b.Process)
	if filter != "" {
		p.add("filter", filter)
	}
	if !hasEnv(b.Env, "HOME") {
		p.add("env", "HOME="+who.home)
	}
	p.add("chdir", b.workDir())
	planRights(p, dcos.Spec{Process: b.Process}, who)
	p.add("nonewprivs")
	if filter != "" {
		p.add("seccomp")
	}
}

// workDir returns the task's working directory.
func (b savedSpec) workDir() string {
	switch {
	case b.WorkDir != "":
		return b.WorkDir
	case b.Kind == dcos.KindImage:
		return sandboxInside
	}
	return b.Sandbox
}

// killAll sends SIGKILL once to every process of a control group.
func killAll(group string) {
	pids, err := cgroups.GetAllPids(group)
	if err != nil {
		return // the group is gone
	}
	for _, pid := range pids {
		_ = unix.Kill(pid, unix.SIGKILL) // it may have ended
	}
}

// removeGroups removes a control group with those in it, which belong to programs whose starter
// was killed, or were made by a privileged task.
func removeGroups(group string) error {
	entries, _ := os.ReadDir(group) // if it is still there, its removal fails
	for _, e := range slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !e.IsDir() }) {
		if err := removeGroups(filepath.Join(group, e.Name())); err != nil {
			return err
		}
	}
	return removeGroup(group)
}

// endGroup kills a program's processes and removes its control group. Processes
// that do not die within 5 s are killed with the task.
func (r *Runtime) endGroup(group string) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	for delays := backoff.New(time.Millisecond, 100*time.Millisecond); ; {
		killAll(group)
		err := unix.Rmdir(group)
		if err == nil || errors.Is(err, unix.ENOENT) {
			return
		}
		if !sleep.For(ctx, delays.Next()) {
			r.log.Warn("processes of a program in a task survive SIGKILL", "group", strings.TrimPrefix(group, "/sys/fs/cgroup"), "why", err)
			return
		}
	}
}
