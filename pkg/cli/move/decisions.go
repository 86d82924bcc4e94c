package move

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Topic is a kind of decisions.
type Topic string

// The topics.
const (
	Unread     Topic = "unread"
	Package    Topic = "package"
	External   Topic = "external-volume"
	Privileges Topic = "privileges"
	Refused    Topic = "refused"
	Dependency Topic = "dependency"
	Secret     Topic = "secret"
	Password   Topic = "password"
	Data       Topic = "data"
	Schedule   Topic = "schedule"
	Role       Topic = "role"
	Machines   Topic = "machines"
	LeftOut    Topic = "left-out"
)

// Topics returns all topics, the gravest first.
func Topics() []Topic {
	return []Topic{Unread, Package, External, Privileges, Refused, Dependency, Secret, Password, Data, Schedule, Role, Machines, LeftOut}
}

// Advice returns a heading for the decisions of a topic, which says what to do about them.
func (t Topic) Advice() string {
	return map[Topic]string{
		Unread:     "Not read",
		Package:    "Packages and frameworks, held back: see `dcos package search`, and move their data with their own tools",
		External:   "External volumes, held back: dcos runs no CSI plug-ins, so use the provider dvdi with a plain name",
		Privileges: "Privileges, held back: name the capabilities that it needs, or have an operator grant them in privileges",
		Refused:    "Other definitions that dcos refuses, held back",
		Dependency: "Dependencies on what is not in the folder: bring that up first, or remove them",
		Secret:     "Secrets, whose values were not read: set each with `dcos secret set PATH`",
		Password:   "Passwords in plain variables: make them secrets before the folder goes into git",
		Data:       "Persistent volumes, which start empty: copy their data",
		Schedule:   "Schedules, which would fire in both clusters: disable them in the old one first, or set enabled: false here",
		Role:       "Roles: create each with `dcos role create`, or remove the field",
		Machines:   "Needs of machines: give the new ones these attributes, paths and capabilities",
		LeftOut:    "Left out, because it has no effect in dcos",
	}[t]
}

func describePackage(name string, labels map[string]any) string {
	version, _ := labels["DCOS_PACKAGE_VERSION"].(string)
	what := strings.TrimSpace("the package " + name + " " + version)
	switch framework, _ := labels["DCOS_PACKAGE_FRAMEWORK_NAME"].(string); {
	case name == "marathon-lb" || name == "edgelb":
		return what + "; the edges of dcos take its place"
	case name == "":
		return "the scheduler of the framework " + framework + ", whose tasks Marathon does not know"
	case framework != "":
		return what + ", a framework whose tasks Marathon does not know"
	}
	return what
}

func (c *converter) examineJob(id string, job *dcos.Job) {
	for _, s := range job.Schedules {
		if !s.Disabled {
			c.decide(Schedule, id, "%s (%s)", s.Cron, s.Zone)
		}
	}
	for _, other := range job.Dependencies {
		c.needs[id] = append(c.needs[id], string(other.Path()))
	}
}

// examine notes what the tasks of a definition need beyond it.
func (c *converter) examine(id string, a *dcos.App) {
	for _, other := range a.Dependencies {
		c.needs[id] = append(c.needs[id], string(other))
	}
	for _, secret := range a.UsedSecrets() {
		c.decide(Secret, id, "%s", secret)
	}
	if a.Role != "" {
		c.decide(Role, id, "%s", a.Role)
	}
	for _, v := range a.VolumeMounts() {
		if v.Persistent != nil {
			c.decide(Data, id, "%s, %s MiB for each instance", v.ContainerPath, v.Persistent.Size)
		}
		if v.Network != nil {
			c.decide(Machines, id, "a driver in volume_drivers for the network volume %s, which the old cluster must have stopped using", v.Network.ID())
		}
		if v.HostPath != "" {
			c.decide(Machines, id, "the path %s, with its files, allowed by host_paths", v.HostPath)
		}
	}
	for _, rule := range a.Constraints {
		if named := rule.Field == "hostname" || rule.Field == "@hostname"; named && rule.Value != "" && rule.Operator != dcos.MaxPer && rule.Operator != dcos.GroupBy || !named && rule.Field != dcos.FieldNode && rule.Field != dcos.FieldPool {
			c.decide(Machines, id, "the constraint %s", strings.TrimSpace(fmt.Sprint(rule.Field, " ", rule.Operator, " ", rule.Value)))
		}
	}
	for _, name := range extraCapabilities(a.Container) {
		c.decide(Machines, id, "the capability %s, allowed by task_capabilities", name)
	}
	c.examineVariables(id, a.Env)
	for _, one := range cmp.Or(a.Pod, &dcos.Pod{}).Containers {
		c.examineVariables(id, one.Env)
	}
}

// extraCapabilities returns the capabilities beyond the default ones that a container asks for.
func extraCapabilities(c *dcos.Container) []string {
	if c == nil {
		return nil
	}
	var names []string
	for _, p := range c.Parameters {
		if p.Key == "cap-add" {
			names = append(names, p.Value)
		}
	}
	if c.Linux != nil && c.Linux.Effective != nil {
		names = append(names, *c.Linux.Effective...)
	}
	return slices.DeleteFunc(names, func(name string) bool {
		bit, _ := dcos.ParseCap(name)
		return bit&dcos.DefaultCaps != 0
	})
}

var (
	secretName = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(?i)(PASSWORD|PASSWD|PASSPHRASE|SECRET|TOKEN|CREDENTIALS?|(^|_)(PASS|PWD?)|(API|ACCESS|PRIVATE|SECRET|MASTER)_?KEY(_BASE)?)$`)
	})
	secretValue = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(?i)://[^/@\s:]*:[^/@\s]+@|password=[^\s&;]|PRIVATE KEY-----`)
	})
)

func (c *converter) examineVariables(id string, env map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if env[name] != "" && secretName().MatchString(name) || secretValue().MatchString(env[name]) {
			c.decide(Password, id, "%s", name)
		}
	}
}
