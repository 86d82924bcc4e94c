package app

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/resource"
)

// What Linux and the runtime ask of every task.
const (
	maxArguments = 2 << 20   // arguments and environment together, with the usual limit of the stack
	pointerSize  = 8         // each of them also takes a pointer
	maxFileName  = 255       // NAME_MAX
	maxProgram   = 4095      // PATH_MAX
	maxUserID    = 1<<31 - 1 // and group id
	maxOpenFiles = 1 << 31   // fs.nr_open cannot be higher
	maxImageName = 512       // of an agent
	maxWords     = 4096      // arguments, and variables, of an agent's task without an image
	// Below these limits of memory, in MiB, nothing starts. The runtime sets an image up
	// from within the container.
	minMem      = 0.25
	minImageMem = 4
)

// checkStart refuses a definition that no machine can start, unless stored, which may be
// nil, has the same fault.
func (d *draft) checkStart(stored *dcos.App) {
	faults := startFaults(&d.app)
	if len(faults) > 0 && stored != nil {
		old := startFaults(stored)
		faults = slices.DeleteFunc(faults, func(f dcos.FieldError) bool { return slices.Contains(old, f) })
	}
	d.wrong = append(d.wrong, faults...)
}

// startFaults checks what an agent would be given for an instance, which has more in it
// than the definition: labels and the names of ports become variables.
func startFaults(a *dcos.App) []dcos.FieldError {
	s := starter{app: a}
	l := launch.New(a, &dcos.Task{App: a.ID, Need: a.Need, Ports: make([]uint16, len(a.Ports))}, &dcos.Node{})
	if a.Pod == nil {
		s.check(&l)
	}
	for i := range l.Containers {
		s.at = fmt.Sprintf("/containers(%d)", i)
		s.check(&l.Containers[i].Launch)
	}
	for i, c := range a.Constraints {
		if c.Operator != dcos.Like && c.Operator != dcos.Unlike {
			continue
		}
		if _, _, err := input.Regexp("^(?:" + c.Value + ")$"); err != nil { // it would slow every placement down
			s.rule(fmt.Sprintf("%s(%d)", pathIn(a, "/constraints", "/scheduling/placement/constraints"), i), "%v", err)
		}
	}
	return s.wrong
}

// starter checks the launches of an app, or of the containers of a pod.
type starter struct {
	form
	app *dcos.App
	at  string // the path of the container
}

// path returns the path of a field of the app, or of the container.
func (s *starter) path(ofApp, ofContainer string) string {
	return pathIn(s.app, ofApp, s.at+ofContainer)
}

func (s *starter) check(l *dcos.Launch) {
	var process dcos.Process
	if l.Process != nil {
		process = *l.Process
	}
	s.words(l, process.Rlimits)
	if len(l.Image) > maxImageName {
		s.rule(s.path("/container/docker/image", "/image/id"), "got %d bytes, expected %d or less", len(l.Image), maxImageName)
	}
	s.memory(l)
	s.user(l.User)
	s.paths(l, process.WorkDir)
	if r, ok := rlimit(process.Rlimits, "nofile"); ok && r.Hard > maxOpenFiles {
		s.rule(s.path("/container", "/linuxInfo/rlimits"), "Linux has no unlimited number of open files, nor one above %d: give nofile a limit such as 1048576", maxOpenFiles)
	}
}

func rlimit(all []dcos.Rlimit, name string) (dcos.Rlimit, bool) {
	kind, _ := dcos.ParseRlimit(name)
	if i := slices.IndexFunc(all, func(r dcos.Rlimit) bool { return r.Kind == kind }); i >= 0 {
		return all[i], true
	}
	return dcos.Rlimit{}, false
}

// words checks the arguments and the variables that the kernel passes to the program.
func (s *starter) words(l *dcos.Launch, limits []dcos.Rlimit) {
	total := len(l.Cmd)
	for _, word := range l.Args {
		total += len(word) + 1 + pointerSize
	}
	var faulty []string
	for name, value := range l.Env {
		total += len(name) + len("=") + len(value) + 1 + pointerSize
		if variableFault(name, value) != "" {
			faulty = append(faulty, name)
		}
	}
	slices.Sort(faulty)
	for _, name := range faulty {
		s.rule(s.origin(name), "%s", variableFault(name, l.Env[name]))
	}
	if l.Image == "" && max(len(l.Args), len(l.Env)) > maxWords {
		s.rule(s.path("/", ""), "got %d arguments and %d variables, those of labels and ports included, expected at most %d of each without an image", len(l.Args), len(l.Env), maxWords)
	}
	most := uint64(maxArguments)
	if stack, ok := rlimit(limits, "stack"); ok { // Linux allows a quarter of it
		most = min(max(stack.Soft/4, maxWord+1), 2*maxArguments)
	}
	if uint64(total) > most {
		s.rule(s.path("/", ""), "the arguments and variables take %d bytes together, but a program accepts %d at most; put them into a file and fetch that", total, most)
	}
}

// variableFault says why a program cannot be given a variable, or returns "".
func variableFault(name, value string) string {
	switch size := len(name) + len("=") + len(value); {
	case strings.ContainsRune(name, 0) || strings.ContainsRune(value, 0):
		return fmt.Sprintf("the variable %q must not contain a zero byte", cut(name))
	case strings.Contains(name, "="):
		return fmt.Sprintf(`the name of the variable %q must not contain "="`, cut(name))
	case size > maxWord:
		return fmt.Sprintf("the variable %q has %d bytes, but a program accepts %d at most", cut(name), size, maxWord)
	}
	return ""
}

// origin returns the path of the field that a variable comes from.
func (s *starter) origin(variable string) string {
	switch {
	case strings.HasPrefix(variable, "MARATHON_APP_LABEL"):
		return "/labels"
	case strings.HasPrefix(variable, "PORT_") && s.app.Network != dcos.NetworkHost:
		return "/container/portMappings"
	case strings.HasPrefix(variable, "PORT_"):
		return "/portDefinitions"
	}
	return s.path("/container/docker/parameters", "/environment")
}

func (s *starter) memory(l *dcos.Launch) {
	limit, at := l.Need.Mem, s.path("/mem", "/resources/mem")
	if l.Limits != nil && l.Limits.Mem != 0 {
		limit, at = l.Limits.Mem, s.at+"/resourceLimits/mem"
	}
	least, what := resource.Scalar(minMem*1000), "a program"
	if l.Image != "" {
		least, what = resource.Whole(minImageMem), "an image"
	}
	if limit > 0 && limit < least { // 0 sets no limit
		s.rule(at, "got %s, but %s needs more than %s to start; the unit is MiB", limit, what, least)
	}
}

// user checks a user, or a user and a group, each a name or a number.
func (s *starter) user(user string) {
	for part := range strings.SplitSeq(user, ":") {
		id, err := strconv.ParseInt(part, 10, 64)
		if err == nil && (id < 0 || id > maxUserID) || part != strings.TrimSpace(part) || strings.ContainsFunc(part, unicode.IsControl) {
			s.rule(s.at+"/user", "got %q, expected USER or USER:GROUP, each a name without spaces around it or a number from 0 to %d", cut(user), maxUserID)
			return
		}
	}
}

func (s *starter) paths(l *dcos.Launch, workDir string) {
	check := func(at, path string) {
		if slices.ContainsFunc(strings.Split(path, "/"), func(name string) bool { return len(name) > maxFileName }) || len(path) > maxProgram {
			s.rule(at, "the path %q is too long: Linux allows %d bytes, and %d between slashes", cut(path), maxProgram, maxFileName)
		}
	}
	for _, m := range l.Mounts {
		for _, path := range []string{m.Target, m.HostPath, m.SandboxPath} {
			check(s.path("/container/volumes", "/volumeMounts"), path)
		}
	}
	for _, a := range l.Fetch {
		check(s.path("/fetch", "/artifacts"), a.Dest)
	}
	if len(l.Args) > 0 && l.Image == "" {
		check(s.path("/args(0)", "/exec/command/argv(0)"), l.Args[0])
	}
	if check("/container/docker/parameters", workDir); dcos.PathWithin(workDir, []string{"/proc"}) {
		s.rule("/container/docker/parameters", "workdir must not lie in /proc")
	}
}
