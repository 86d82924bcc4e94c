package launch

import (
	"cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// frameworkEnv returns the variables that Mesos sets in a container of a framework. It sets no
// id of the task and no ports: frameworks pass those on themselves.
func frameworkEnv(a *dcos.App, t *dcos.Task, n *dcos.Node) map[string]string {
	env := map[string]string{
		"MESOS_FRAMEWORK_ID":    string(a.Framework.ID),
		"MESOS_EXECUTOR_ID":     string(a.Framework.Executor),
		"MESOS_SLAVE_ID":        string(n.ID),
		"MESOS_AGENT_ID":        string(n.ID),
		"MESOS_ALLOCATION_ROLE": string(a.EffectiveRole()),
	}
	if a.Network != dcos.NetworkBridge { // there the agent chooses the address
		env["MESOS_CONTAINER_IP"] = cmp.Or(t.OverlayIP(), n.IP)
	}
	return env
}
