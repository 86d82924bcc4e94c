package convert

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// ExecutorID returns the id of an executor, or nil for "".
func ExecutorID(id dcos.ExecutorID) *mesospb.ExecutorID {
	if id == "" {
		return nil
	}
	return &mesospb.ExecutorID{Value: new(string(id))}
}

// Task describes a task to operators. Its one status is the newest. n is as for Status.
func Task(f *dcos.Framework, t *dcos.FrameworkTask, n *dcos.Node) *mesospb.Task {
	info := decoded(t.Info, &mesospb.TaskInfo{})
	out := &mesospb.Task{
		Name: new(t.Name), TaskId: &mesospb.TaskID{Value: new(t.ID)}, FrameworkId: FrameworkID(f.ID), AgentId: AgentID(t.Node),
		State: new(mesospb.TaskState(t.State().For(f.Capabilities))), Resources: Resources(t.Resources, Endpoint(t.Role)),
		Labels: info.Labels, Discovery: info.Discovery, Container: info.Container, HealthCheck: info.HealthCheck, KillPolicy: info.KillPolicy, Limits: info.Limits,
		User: optional(cmp.Or(info.Command.GetUser(), info.Executor.GetCommand().GetUser())),
	}
	if t.Kind != dcos.ExecutorCommand {
		out.ExecutorId = ExecutorID(t.Executor)
	}
	if t.State() != dcos.MesosStaging {
		told := t.Told()
		out.Statuses = []*mesospb.TaskStatus{Status(f, t, &t.Latest, n)}
		out.StatusUpdateState, out.StatusUpdateUuid = new(mesospb.TaskState(told.State.For(f.Capabilities))), told.ID[:]
	}
	return out
}

// WholeTask returns the TaskInfo that a custom executor gets, in protobuf. It is the only thing
// here with secrets. open opens what was sealed for dcos.InlineSecret.
func WholeTask(t *dcos.FrameworkTask, open func(sealed []byte) ([]byte, error)) ([]byte, error) {
	if len(t.Sealed) > 0 {
		return open(t.Sealed)
	}
	return slices.Concat(t.Info, Encode(&mesospb.TaskInfo{Data: t.Data})), nil
}

// ExecutorInfo describes the executor of a container, without secrets. That of a command has
// only ids.
func ExecutorInfo(of *dcos.FrameworkOf) *mesospb.ExecutorInfo {
	info := decoded(of.Info, &mesospb.ExecutorInfo{})
	info.ExecutorId, info.FrameworkId = ExecutorID(of.Executor), FrameworkID(of.ID)
	return info
}

// StoredTask returns the Info of a task's row, and whether it had to leave out a secret of the
// task's own, apart from those of its executor.
func StoredTask(info *mesospb.TaskInfo) (b []byte, secrets bool) {
	var r redaction
	r.task(info)
	secrets = r.found
	if r.executor(info.Executor); r.found || info.Data != nil {
		info = proto.CloneOf(info)
		info.Data, r.remove = nil, true
		r.task(info)
		r.executor(info.Executor)
	}
	return Encode(info), secrets
}

// StoredExecutor returns the Info of an executor of a framework.
func StoredExecutor(f dcos.FrameworkID, info *mesospb.ExecutorInfo) []byte {
	info = proto.CloneOf(info)
	info.FrameworkId = FrameworkID(f)
	r := redaction{remove: true}
	r.executor(info)
	return Encode(info)
}

// redaction finds the values of secrets and the passwords in messages, and may remove them.
type redaction struct{ remove, found bool }

func (r *redaction) task(t *mesospb.TaskInfo) {
	r.command(t.Command)
	r.command(t.HealthCheck.GetCommand())
	r.command(t.Check.GetCommand().GetCommand())
	r.container(t.Container)
}

func (r *redaction) executor(e *mesospb.ExecutorInfo) {
	r.command(e.GetCommand())
	r.container(e.GetContainer())
}

func (r *redaction) command(c *mesospb.CommandInfo) {
	for _, v := range c.GetEnvironment().GetVariables() {
		r.secret(v.GetSecret())
	}
	for _, uri := range c.GetUris() {
		if !strings.Contains(uri.GetValue(), "@") {
			continue
		}
		if u, err := url.Parse(uri.GetValue()); err == nil && u.User != nil && r.hit() {
			u.User = nil
			uri.Value = new(u.String())
		}
	}
}

func (r *redaction) container(c *mesospb.ContainerInfo) {
	r.image(c.GetMesos().GetImage())
	for _, v := range c.GetVolumes() {
		r.image(v.GetImage())
		r.secret(v.GetSource().GetSecret())
	}
}

func (r *redaction) image(i *mesospb.Image) {
	r.secret(i.GetDocker().GetConfig())
	if i.GetDocker().GetCredential().GetSecret() != "" && r.hit() {
		i.Docker.Credential.Secret = nil
	}
}

func (r *redaction) secret(s *mesospb.Secret) {
	if s.GetValue() != nil && r.hit() {
		s.Value = nil
	}
}

// hit notes a secret, and reports whether to remove it.
func (r *redaction) hit() bool {
	r.found = true
	return r.remove
}
