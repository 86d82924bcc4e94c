package accept

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// maxArgv0 is the longest name of a program that an agent takes in its assignment.
const maxArgv0 = 2048

// definition is the app of one process while its messages are read. Its methods note the
// first error and go on.
type definition struct {
	*launching
	app dcos.App
	at  string // precedes the names of fields
	err error
	// ports are those among its resources. portOwners has a task's index for each of app.Ports.
	ports      resource.Ranges
	portOwners []int
	portsRead  int
	// parents holds the paths in the executor's sandbox that a task of a group mounts, by the
	// index of the volume.
	parents map[int]string
}

func (l *launching) newDefinition(at string, resources []dcos.Portion) *definition {
	sum := dcos.SumPortions(resources)
	// The state chooses the last part of the id, on which no rule depends.
	id := cmp.Or(l.Framework.Path, dcos.FrameworkPath(l.Framework.Name)) + "/task"
	return &definition{launching: l, at: at, ports: sum.Ports, app: dcos.App{ID: id, Instances: 1, Need: sum.Amounts(), Framework: &l.of}}
}

func (d *definition) refuse(field, format string, args ...any) {
	if d.err == nil {
		d.err = invalid("%s%s: %s", d.at, field, fmt.Sprintf(format, args...))
	}
}

func (d *definition) noEffect(field, why string) { d.warn(d.at + field + " has no effect: " + why) }

// task reads a task that has a command, apart from its network.
func (d *definition) task(t *mesospb.TaskInfo, resources []dcos.Portion) {
	d.process(t.Command, t.Container, resources)
	d.healthCheck(t.HealthCheck, t.Command)
	d.infoCheck(t.Check, t.Command)
	d.limits(t.Limits)
	d.app.KillGraceMillis = millisOf(t.KillPolicy.GetGracePeriod())
	if ms := millisOf(t.MaxCompletionTime); ms != nil {
		d.app.MaxRunMillis = max(*ms, 1)
	}
	if len(t.Data) > 0 {
		d.noEffect("data", "only a custom executor gets it")
	}
}

// process reads what tasks and executors have in common. The container may be nil.
func (d *definition) process(command *mesospb.CommandInfo, c *mesospb.ContainerInfo, resources []dcos.Portion) {
	d.container(c)
	d.persistent(resources)
	d.volumes(c)
	d.command(command)
	d.environment(command.GetEnvironment())
	if n := len(command.GetUris()); n > dcos.MaxArtifacts {
		d.refuse("command.uris", "got %d, expected at most %d", n, dcos.MaxArtifacts)
		return
	}
	for _, u := range command.GetUris() {
		d.app.Fetch = append(d.app.Fetch, dcos.Artifact{
			URI: u.GetValue(), Dest: u.GetOutputFile(), Extract: u.GetExtract(), Executable: u.GetExecutable(), Cache: u.GetCache(),
		})
	}
}

// command reads what is run, and by whom. Mesos passes the value and arguments of a container of
// the type DOCKER to the image's entry point, and runs it as the image's user. Anywhere else the
// value is the program, and the arguments begin with the name under which it starts.
func (d *definition) command(c *mesospb.CommandInfo) {
	a, value, args := &d.app, c.GetValue(), c.GetArguments()
	image := a.Container != nil && a.Container.Image != ""
	docker := image && a.Container.Type == typeDocker
	if a.User = c.GetUser(); a.User == "" && !docker {
		a.User = d.Framework.User
	}
	switch {
	case value == "" && !image:
		d.refuse("command.value", "must be given, unless there is an image")
	case value == "":
		a.Args = args
	case c.GetShell():
		if a.Cmd = value; len(args) > 0 {
			d.noEffect("command.arguments", "a shell runs the value, unless command.shell is false")
		}
		d.dropEntrypoint()
	case docker:
		a.Args = append([]string{value}, args...)
	default:
		a.Args = argv(c)
		if len(args) > 0 && args[0] != value && !image {
			a.Argv0 = args[0]
		} else if len(args) > 0 && args[0] != value {
			d.noEffect("command.arguments[0]", "a program in an image starts under the name in command.value")
		}
		if image {
			a.Container.Parameters = append(a.Container.Parameters, dcos.Parameter{Key: entrypoint})
		}
	}
	if n := len(a.Argv0); n > maxArgv0 {
		d.refuse("command.arguments[0]", "got %d bytes, expected at most %d: it is the name of the program, which its arguments follow", n, maxArgv0)
	}
}

// argv returns the program of a command without a shell, followed by its arguments.
func argv(c *mesospb.CommandInfo) []string {
	return append([]string{c.GetValue()}, c.Arguments[min(1, len(c.Arguments)):]...)
}

func (d *definition) dropEntrypoint() {
	is := func(p dcos.Parameter) bool { return p.Key == entrypoint }
	if c := d.app.Container; c != nil && slices.ContainsFunc(c.Parameters, is) {
		c.Parameters = slices.DeleteFunc(c.Parameters, is)
		d.noEffect("container.docker.parameters entrypoint", "a shell runs the value, unless command.shell is false")
	}
}

// environment reads variables. Of equal names the last counts.
func (d *definition) environment(env *mesospb.Environment) {
	a := &d.app
	for _, v := range env.GetVariables() {
		name := v.GetName()
		switch secret := v.GetType() == mesospb.Environment_Variable_SECRET; {
		case secret != (v.Secret != nil) || secret && v.GetValue() != "":
			d.refuse("command.environment", "variable %.64q needs a value, or the type SECRET and a secret", name)
		case !secret:
			delete(a.SecretEnv, name)
			put(&a.Env, name, v.GetValue())
		case slices.Contains(v.Secret.GetValue().GetData(), 0):
			d.refuse("command.environment", "the secret of variable %.64q contains a zero byte", name)
		default:
			delete(a.Env, name)
			put(&a.SecretEnv, name, d.secret("command.environment", v.Secret))
		}
	}
}

func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

func (d *definition) limits(limits map[string]*mesospb.Value_Scalar) {
	if len(limits) == 0 {
		return
	}
	d.app.Limits = &dcos.ResourceLimits{}
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		value := limits[name].GetValue()
		limit, err := resource.FromFloat(value)
		if math.IsInf(value, 1) {
			limit, err = dcos.NoLimit, nil
		}
		switch kind := resource.Kind(name); {
		case err != nil || limit == 0:
			d.refuse("limits", "got %v for %.64s, expected an amount above 0, or Infinity", value, name)
		case kind == resource.CPUs:
			d.app.Limits.CPUs = limit
		case kind == resource.Mem:
			d.app.Limits.Mem = limit
		default:
			d.refuse("limits", "got %.64q, expected cpus or mem", name)
		}
	}
}

// check returns the first error, or else what the rules for all apps say.
func (d *definition) check() error {
	if d.err != nil {
		return d.err
	}
	idle, err := app.CheckBuilt(&d.app)
	for _, key := range idle {
		d.noEffect("container.docker.parameters "+key, "tasks run without Docker")
	}
	d.warnOfVIPs()
	return inMesosWords(d.at, err)
}

func (d *definition) warnOfVIPs() {
	for _, problem := range traffic.VIPProblems(&d.app) {
		d.warn(d.at + "discovery.ports: " + problem)
	}
}

// fieldNames holds the beginnings of paths in an app with Mesos' names for them, longer ones first.
var fieldNames = [...][2]string{
	{"/container/docker/parameters", "container.docker.parameters"},
	{"/container/docker/image", "container: image"},
	{"/container/linuxInfo", "container.linux_info"},
	{"/container/volumes", "container.volumes"},
	{"/container/portMappings", "container: port_mappings"},
	{"/container", "container"},
	{"/volumes", "container.volumes"},
	{"/cmd", "command.value"},
	{"/args", "command.arguments"},
	{"/user", "command.user"},
	{"/env", "command.environment"},
	{"/fetch", "command.uris"},
	{"/secrets", "secret"},
	{"/healthChecks", "health_check"},
	{"/check", "check"},
	{"/resourceLimits", "limits"},
	{"/mem", "resource mem"},
	{"/networks", "container.network_infos"},
	{"/portDefinitions", "discovery.ports"},
	{"/", "command"},
}

// inMesosWords rewrites an error about the fields of an app for the message that they came from.
func inMesosWords(at string, err error) error {
	var fields *dcos.InvalidFields
	if !errors.As(err, &fields) {
		return err
	}
	texts := make([]string, len(fields.Fields))
	for i, f := range fields.Fields {
		for _, name := range fieldNames {
			if strings.HasPrefix(f.Path, name[0]) {
				texts[i] = at + name[1] + ": " + f.Rule
				break
			}
		}
	}
	return invalid("%s", strings.Join(texts, "; "))
}
