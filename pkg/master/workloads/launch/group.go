package launch

import "github.com/dcos-go/dcos/pkg/dcos"

// InEnforcingGroup tells a task that its group enforces its role. Schedulers read that to
// choose the role of their own tasks.
func InEnforcingGroup(l *dcos.Launch) {
	const name = "MARATHON_APP_ENFORCE_GROUP_ROLE"
	if l.Env[name] == "FALSE" {
		l.Env[name] = "TRUE"
	}
	for i := range l.Containers {
		InEnforcingGroup(&l.Containers[i].Launch)
	}
}
