package agent

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Facts are the node's contribution to a Spec.
type Facts struct {
	Isolation dcos.Isolation
	Sandbox   string // the task's directory on the host
	Binary    string // path of the dcos executable
	LogBytes  int64
	Pids      int64
	// Volumes holds the directories of the task's persistent volumes.
	Volumes map[dcos.VolumeID]string
	// Shared holds the directories shared by the containers of a pod, by name.
	Shared map[string]string
	Caps   uint64 // capabilities that tasks may be granted besides dcos.DefaultCaps
	// Privileges are for chosen apps.
	Privileges dcos.Privileges
}

// Paths that tasks see.
const (
	imageSandbox = "/mnt/mesos/sandbox" // where an image task sees its sandbox
	defaultPath  = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
)

// MakeSpec returns the Spec with which a node runs a launch. img is nil if the launch
// has no image. MakeSpec returns dcos.ErrInvalid if the node can never run the launch.
func MakeSpec(l *dcos.Launch, img *dcos.Unpacked, f Facts) (dcos.Spec, error) {
	s := dcos.Spec{
		Task: l.Task, Kind: kindOf(l, f), Sandbox: f.Sandbox, WorkDir: f.Sandbox, User: userOf(l, img),
		Limits: limitsOf(l), Files: l.Files, SecretEnv: l.SecretEnv, BestEffort: l.BestEffort, Guessed: l.Guess > 0,
	}
	s.Limits.Pids, s.Limits.LogBytes = f.Pids, f.LogBytes
	if s.Kind == dcos.KindImage {
		if img == nil || !f.Isolation.RunsImages() {
			return dcos.Spec{}, fmt.Errorf("%w: image %s cannot run on this node, whose agent runs plain processes only: start the agent as root, or place the app on a node that runs containers", dcos.ErrInvalid, l.Image)
		}
		s.Lower, s.StopSignal = img.Lower, img.StopSignal
		s.WorkDir = img.WorkDir
		if s.WorkDir == "" {
			s.WorkDir = "/"
		}
	}
	if err := setProcess(&s, l, f); err != nil {
		return dcos.Spec{}, err
	}
	if s.Bridge = l.Bridge; s.Bridge != nil && f.Isolation != dcos.IsolationContainer {
		return dcos.Spec{}, fmt.Errorf("%w: this node's agent runs plain processes, which cannot have a network of their own (networks: container or container/bridge): start it as root, or use host networking", dcos.ErrInvalid)
	}
	if s.Kind == dcos.KindPod {
		s.Limits = podLimits(l, f)
		return s, nil
	}
	var err error
	if s.Binds, err = binds(l, img, f); err != nil {
		return dcos.Spec{}, err
	}
	if s.Argv, err = argv(l, img); err != nil {
		return dcos.Spec{}, err
	}
	s.Argv = withStarter(&s)
	widenShm(&s, l)
	s.Env, err = environ(l, img, f, s.Kind)
	return s, err
}

// podLimits returns the limits for all containers of a pod together. If any container
// may exceed what it needs, the pod has no upper limits, and each container has only
// its own limits, unless the pod has Limits too: its containers then share what it needs.
func podLimits(l *dcos.Launch, f Facts) dcos.Limits {
	all := dcos.Limits{CPUs: l.Need.CPUs, MemBytes: mebibytes(l.Need.Mem), LogBytes: f.LogBytes}
	if l.Limits != nil {
		return all
	}
	for i := range l.Containers {
		if l.Containers[i].Launch.Limits != nil {
			all.MaxCPUs, all.MemBytes = dcos.NoLimit, 0
		}
	}
	return all
}

// limitsOf returns the limits that follow from the size of a launch.
func limitsOf(l *dcos.Launch) dcos.Limits {
	out := dcos.Limits{CPUs: l.Need.CPUs, MemBytes: mebibytes(l.Need.Mem), DiskBytes: mebibytes(l.Need.Disk)}
	if r := l.Limits; r != nil {
		out.MaxCPUs = r.CPUs
		switch {
		case r.Mem == dcos.NoLimit:
			out.SoftMemBytes, out.MemBytes = out.MemBytes, 0
		case r.Mem != 0:
			out.SoftMemBytes, out.MemBytes = out.MemBytes, mebibytes(r.Mem)
		}
	}
	return out
}

// setProcess applies the process settings of a launch. It returns an error if the
// node's operator does not allow all of them.
func setProcess(s *dcos.Spec, l *dcos.Launch, f Facts) error {
	p := l.Process
	if p == nil {
		return nil
	}
	s.Process = *p
	if s.Kind == dcos.KindProcess && (p.Caps != nil || p.ShmBytes != 0) {
		return fmt.Errorf("%w: this node's agent runs plain processes, whose capabilities and shared memory cannot be set: place the app on a node that runs containers", dcos.ErrInvalid)
	}
	if err := f.Privileges.Allow(l.App, p.Asks()...); err != nil {
		return fmt.Errorf("%w: on this node, %w", dcos.ErrInvalid, err)
	}
	if c := p.Caps; c != nil {
		if extra := c.Bounding &^ (dcos.DefaultCaps | f.Caps | f.Privileges.Caps(l.App)); extra != 0 {
			return fmt.Errorf("%w: this node does not grant %s: remove it from the app, or have the operator add it to privileges or task_capabilities in the agent's configuration", dcos.ErrInvalid, strings.Join(dcos.CapNames(extra), ", "))
		}
	}
	if p.Pids > 0 {
		s.Limits.Pids = p.Pids
		if f.Pids > 0 {
			s.Limits.Pids = min(p.Pids, f.Pids)
		}
	}
	if p.StopSignal != 0 {
		s.StopSignal = p.StopSignal
	}
	if p.WorkDir != "" {
		s.WorkDir = p.WorkDir
	}
	return nil
}

func kindOf(l *dcos.Launch, f Facts) dcos.Kind {
	switch {
	case len(l.Containers) > 0:
		return dcos.KindPod
	case l.Image != "":
		return dcos.KindImage
	case f.Isolation == dcos.IsolationContainer:
		return dcos.KindCommand
	}
	return dcos.KindProcess
}

func isolated(l *dcos.Launch) bool { return l.Process != nil && l.Process.Isolated }

func userOf(l *dcos.Launch, img *dcos.Unpacked) string {
	if l.User == "" && img != nil {
		return img.User
	}
	return l.User
}

// sandboxOwner returns the host user who owns a sandbox. The user name of an image
// means nothing on the host; the runtime looks it up in the image and sets the owner
// then. The directory of a pod itself belongs to root: another owner could replace what
// is created in it for the containers by links.
func sandboxOwner(l *dcos.Launch, img *dcos.Unpacked) string {
	if len(l.Containers) > 0 {
		return ""
	}
	u := userOf(l, img)
	if img != nil && (u == "" || u[0] < '0' || u[0] > '9') {
		return ""
	}
	return u
}

// pullOf returns the request to pull a launch's image, with the registry credentials
// from its secret, or else those among its artifacts.
func pullOf(l *dcos.Launch) PullImage {
	p := PullImage{Task: l.Task, Ref: l.Image, Force: l.ForcePull, App: l.App, Config: l.Logins, Isolated: isolated(l)}
	for _, a := range l.Fetch {
		if len(p.Config) == 0 && holdsLogins(a) {
			p.Logins, p.User = append(p.Logins, a), sandboxOwner(l, &dcos.Unpacked{})
		}
	}
	return p
}

// holdsLogins reports whether an artifact holds registry credentials, by the rule of
// DC/OS: Mesos ran docker pull with the sandbox as home directory, into which these
// artifacts brought .docker/config.json or .dockercfg.
func holdsLogins(a dcos.Artifact) bool {
	u, err := dcos.ParseArtifactURI(a.URI)
	if err != nil || a.Dest != "" {
		return false
	}
	name := path.Base(u.Path)
	return name == "docker.tar.gz" && a.Extract || name == ".dockercfg"
}

// mebibytes converts an amount in MiB to bytes.
func mebibytes(s resource.Scalar) int64 { return int64(s)/1000<<20 + int64(s)%1000<<20/1000 }

// argv returns the command line, by the rules of Marathon and docker run. A cmd runs in
// a shell and replaces the image's entry point and arguments. Args replace the image's
// arguments and are passed to its entry point; without an image they are the whole
// command. If the launch sets the entry point, the image's arguments are not used.
func argv(l *dcos.Launch, img *dcos.Unpacked) ([]string, error) {
	var out []string
	switch {
	case l.Cmd != "":
		out = []string{"/bin/sh", "-c", l.Cmd}
	case img == nil:
		out = slices.Clone(l.Args)
	case l.Process != nil && (l.Process.NoEntrypoint || len(l.Process.Entrypoint) > 0):
		out = slices.Concat(l.Process.Entrypoint, l.Args)
	case len(l.Args) > 0:
		out = slices.Concat(img.Entrypoint, l.Args)
	default:
		out = slices.Concat(img.Entrypoint, img.Cmd)
	}
	if len(out) == 0 || out[0] == "" {
		if img != nil {
			return nil, fmt.Errorf("%w: image %s has neither entry point nor command: give the app a cmd or args", dcos.ErrInvalid, l.Image)
		}
		return nil, fmt.Errorf("%w: nothing to run: give the app a cmd or args", dcos.ErrInvalid)
	}
	for _, a := range out {
		if strings.ContainsRune(a, 0) {
			return nil, fmt.Errorf("%w: the command contains a zero byte", dcos.ErrInvalid)
		}
	}
	return out, nil
}

// environ returns the environment. The variables of the launch replace those of the
// node, which replace those of the image.
func environ(l *dcos.Launch, img *dcos.Unpacked, f Facts, kind dcos.Kind) ([]string, error) {
	env := make(map[string]string, len(l.Env)+8)
	env["PATH"] = defaultPath
	if l.Process != nil && l.Process.TTY {
		env["TERM"] = "xterm"
	}
	sandbox := f.Sandbox
	if kind == dcos.KindImage {
		sandbox = imageSandbox
		for _, kv := range img.Env {
			if k, v, ok := strings.Cut(kv, "="); ok && k != "" {
				env[k] = v
			}
		}
	} else {
		env["HOME"] = sandbox
		if isolated(l) && l.User == dcos.TeamUser(l.App) { // the machine has no name for it
			env["USER"] = string(dcos.GroupRole(l.App))
		}
		env["DCOS_BINARY"] = f.Binary
	}
	env["MESOS_SANDBOX"] = sandbox
	env["MESOS_CONTAINER_NAME"] = "mesos-" + string(l.Task)
	if l.Env["MESOS_FRAMEWORK_ID"] != "" {
		env["MESOS_DIRECTORY"] = f.Sandbox
	}
	maps.Copy(env, l.Env)
	out := make([]string, 0, len(env))
	for _, k := range sortedKeys(env) {
		if k == "" || strings.ContainsAny(k, "=\x00") || strings.ContainsRune(env[k], 0) {
			return nil, fmt.Errorf("%w: environment variable %q: the name must not contain =, and neither part a zero byte", dcos.ErrInvalid, cut(k))
		}
		out = append(out, k+"="+env[k])
	}
	return out, nil
}
