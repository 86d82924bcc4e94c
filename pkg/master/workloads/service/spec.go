package service

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// spec is a parsed service.yaml. Its texts are not rendered yet.
type spec struct {
	level        uint64 // the feature level that the cluster must have
	driver       text   // the pod whose process is the service's work; "" if it has no end
	replaceAfter text
	ownNetwork   text
	small        map[string]any
	values       map[string]string // name to kind
	decided      []decidedSpec
	security     securitySpec
	logins       []text
	refusals     []text
	fixed        []word // paths of options that cannot change
	pods         []podSpec
	plans        []planSpec
	backup       *backupSpec // nil if it has none
	clientFiles  []pair
	templates    []text // all of them
	scripts      []text // every mention of one
}

// decidedSpec is a value that is rendered once: from install for a new service, from
// update for one that was installed without it.
type decidedSpec struct {
	name            string
	install, update text
}

// The kinds of values that are made once for a service.
const (
	kindUUID     = "uuid"
	kindBase64   = "base64"
	kindPassword = "password"
)

var valueKinds = []string{kindUUID, kindBase64, kindPassword}

type podSpec struct {
	name        string
	line        int
	count       text
	parallel    text
	canary      text
	keepZone    text
	priority    text
	grow        *growSpec // nil if it cannot
	onDemand    text
	constraints []text
	volumes     []volumeSpec
	ports       []portSpec
	// shared is what the keys of the pod itself say. Containers inherit its image,
	// user, environment, ulimits and files.
	shared      containerSpec
	containers  []containerSpec
	ready, live *probeSpec
	figures     *figuresSpec // nil if it has none
	commands    []commandSpec
	// These name commands. See hook for joined and leave.
	joined, leave, gone, settled, mayStop, renewed word
}

// word is a name that is no template.
type word struct {
	line  int
	value string
}

type volumeSpec struct {
	name          string
	line          int
	path, size    text
	kind, profile text // of its disk
}

type portSpec struct {
	when     text // see leaveOut
	name     string
	line     int
	number   text
	internal bool
	protocol string
	vip      string // NAME:PORT, or ""
}

type pair struct {
	key   string
	value text
}

type containerSpec struct {
	when            text // see leaveOut
	name            string
	line            int
	kind            dcos.ContainerKind
	image, user     text
	command         commandLine
	cpus, mem, gpus text
	grace, shm      text
	env             []pair
	ulimits         []pair
	files           []pair // by path
	scripts         []string
	binary          bool // it gets the agent's program
}

// commandLine is a text for the shell or a list of arguments.
type commandLine struct {
	line  int
	shell text
	args  []text
}

func (c *commandLine) given() bool { return c.line != 0 }

type probeSpec struct {
	line     int
	kind     dcos.Probe
	port     word
	path     text
	command  commandLine
	interval text
	timeout  text
	grace    text
	failures text
}

type commandSpec struct {
	containerSpec
	timeout, retries text
}

type planSpec struct {
	name     string
	line     int
	schedule text
	clears   text
	params   []paramSpec
	phases   []phaseSpec
}

type paramSpec struct {
	name        string
	description string
	fallback    text
}

type phaseSpec struct {
	line               int
	name, command, pod word
	parallel, first    bool
}

// Problem is a mistake in a service.yaml.
type Problem struct {
	Line int
	Path string // such as "pods.node.mem"; "" for the file as a whole
	Rule string
}

// SpecError lists the mistakes in a service.yaml, or what cannot be rendered with
// the options. It wraps dcos.ErrInvalid.
type SpecError struct{ Problems []Problem }

// Error lists all problems.
func (e *SpecError) Error() string {
	var b strings.Builder
	b.WriteString(dcos.ErrInvalid.Error() + ": service.yaml")
	for i, p := range e.Problems {
		if i > 0 {
			b.WriteString(";")
		}
		fmt.Fprintf(&b, " line %d: %s", p.Line, p)
	}
	return b.String()
}

// Unwrap returns dcos.ErrInvalid.
func (e *SpecError) Unwrap() error { return dcos.ErrInvalid }

// String returns the path and the rule.
func (p Problem) String() string {
	if p.Path == "" {
		return p.Rule
	}
	return p.Path + ": " + p.Rule
}

// maxProblems bounds the length of an error.
const maxProblems = 20

// problems collects mistakes.
type problems struct{ found []Problem }

func (p *problems) add(line int, path, format string, args ...any) {
	p.put(Problem{Line: line, Path: path, Rule: fmt.Sprintf(format, args...)})
}

// put adds a problem unless it is known.
func (p *problems) put(one Problem) {
	if len(p.found) < maxProblems && !slices.Contains(p.found, one) {
		p.found = append(p.found, one)
	}
}

func (p *problems) err() error {
	if len(p.found) == 0 {
		return nil
	}
	return &SpecError{Problems: p.found}
}
