package service

import (
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// hook splits the name of a command that follows from a change of a pod's instances:
// one of the pod itself, or of another pod, such as "name.members".
func hook(pod, name string) (on, command string) {
	if on, command, other := strings.Cut(name, "."); other {
		return on, command
	}
	return pod, name
}

// checkHooks checks the names of the commands that run when instances come and go.
func (r *reader) checkHooks(s *spec, p *podSpec) {
	for _, one := range []struct {
		key  string
		name word
	}{{"joined", p.joined}, {"leave", p.leave}} {
		name, at := one.name, "pods."+p.name+"."+one.key
		if name.line == 0 {
			continue
		}
		on, command := hook(p.name, name.value)
		if other := s.pod(on); other == nil {
			r.add(name.line, at, "there is no pod %q", on)
		} else if other.command(command) == nil {
			r.add(name.line, at, "there is no command %q%s", command, hint(command, podCommands(other)))
		}
	}
}

// onAll returns the steps that run a command on all instances of a pod.
func onAll(def *Definition, pod, command string) []dcos.Step {
	var out []dcos.Step
	for n := range def.count(pod) {
		out = append(out, dcos.Step{Kind: dcos.StepCommand, Pod: pod, Index: n, Command: command})
	}
	return out
}
