package node

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"slices"

	"github.com/dcos-go/dcos/pkg/agent/container"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/state"
)

// devWithoutRoot reports whether this is the dev cluster of an ordinary user.
func (p *process) devWithoutRoot() bool { return p.dev && os.Geteuid() != 0 }

// canRunWithoutRoot is api.State.CanRun for such a cluster.
func (p *process) canRunWithoutRoot(v state.View, a *dcos.App) error {
	for n := range v.Nodes() {
		if n.Isolation == dcos.IsolationContainer && n.ID != p.agent.files.ID {
			return nil
		}
	}
	why := needsRoot(a, p.agent.runtime.Capabilities())
	if why == "" {
		return nil
	}
	self, _ := os.Executable() // sudo has a PATH of its own
	return fmt.Errorf("%w: %s cannot run without root: %s. Stop this cluster, start `sudo %s dev`, and use sudo for the other commands too",
		dcos.ErrInvalid, a.ID, why, cmp.Or(self, "dcos"))
}

// needsRoot returns why a definition needs an agent with root, or "".
func needsRoot(a *dcos.App, caps container.Capabilities) string {
	for _, l := range launch.Commands(a) {
		switch {
		case l.Process.Asks() != nil:
			return "it is privileged or has devices"
		case l.Image != "" && !caps.Rootless:
			return "it has an image, and " + cmp.Or(caps.NoImages, "isolation is set to process")
		case l.Image == "" && !container.IsOwnUser(l.User):
			return fmt.Sprintf("it is a command of the user %q", l.User)
		case l.Image == "" && a.Pod == nil && slices.ContainsFunc(a.VolumeMounts(), needsMount):
			return "it is a command with a volume that is read-only or outside its sandbox"
		}
	}
	if a.Network != dcos.NetworkHost {
		return "it has a network of its own, and only the machine's is available (in a compose file, network_mode: host)"
	}
	return ""
}

// needsMount reports whether a link in the sandbox cannot stand in for a volume.
func needsMount(m dcos.VolumeMount) bool {
	return path.IsAbs(m.ContainerPath) || m.ReadOnly && m.Secret == ""
}

// privileges returns those that this machine grants.
func (p *process) privileges() dcos.Privileges {
	if p.c.RefuseRoot {
		return p.c.Privileges
	}
	return dcos.Privileges(p.c.Privileges).WithBuilders()
}

// canRun is api.State.CanRun.
func (m *master) canRun(v state.View, a *dcos.App) error {
	if m.devWithoutRoot() {
		if err := m.canRunWithoutRoot(v, a); err != nil {
			return err
		}
	}
	return secret.CheckApp(v, m.files.Keys(), a)
}
