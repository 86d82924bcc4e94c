// Package isolation says which grants a definition needs if its writer may write only some apps.
//
// A definition that needs none keeps its tasks from the machines and from other teams, and counts
// for its team's quota. The package knows no principals. What every writer needs, such as the
// grants for secrets, is not its concern, nor are the rules that agents enforce on running tasks.
package isolation

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/state"
)

// Need is a permission, and the part of a definition that needs it.
type Need struct {
	Path, Action string
	// What continues a sentence that begins with the definition's id. It names nothing of others.
	What string
	// Instead is how to do without the permission.
	Instead string
}

type needs []Need

func (n *needs) add(path, what, instead string) {
	*n = append(*n, Need{path, "write", what, instead})
}

// MaxChosenPorts is how many host ports of the scheduler's choice a task gets without a grant.
const MaxChosenPorts = 4

// Of returns all that a definition needs.
func Of(v state.View, a *dcos.App) []Need {
	return slices.Concat(Reach(v, a), Share(v, a), names(v, a), On("read", a.Dependencies...))
}

// On returns the needs of what waits for apps, jobs or groups (read), or holds them up (write).
func On(action string, ids ...dcos.AppID) (n []Need) {
	for _, id := range ids {
		n = append(n, Need{path.Join("/apps", string(id)), action, "is tied to " + string(id), "leave that out"})
	}
	return n
}

// HostPath returns the need of what uses a directory of the machines, or none for "".
func HostPath(dir string) []Need {
	var n needs
	if dir != "" {
		n.add(path.Join(dcos.WallPaths, path.Clean("/"+dir)), "uses the host path "+dir, "keep the data in a persistent volume or an object store")
	}
	return n
}

// Reach returns the needs for what a definition's tasks can reach. Whoever enters such a task
// has the same reach.
func Reach(v state.View, a *dcos.App) []Need {
	var n needs
	if !a.Isolated {
		n.add(dcos.WallHostNetwork, "reaches the network of the machines", wayInside(v, a))
	} else {
		n.network(a)
	}
	if keeper, ok := v.App(a.Keeper()); ok && keeper.App.Resident() { // it may run what others write there
		for _, need := range Reach(v, keeper.App) {
			n = append(n, Need{need.Path, need.Action, "shares the volumes of an app that " + need.What, "give it volumes of its own"})
		}
	}
	for _, m := range a.VolumeMounts() {
		n = append(n, HostPath(m.HostPath)...)
		if m.Network != nil {
			n.add(dcos.WallVolumes+"/"+m.Network.ID(), "uses the network volume "+m.Network.ID(), "keep the data in a persistent volume")
		}
	}
	for _, l := range launch.Commands(a) {
		n.process(&l)
		n.sources(&l)
	}
	return n
}

func wayInside(v state.View, a *dcos.App) string {
	switch team := v.TeamOf(a.ID); {
	case team == nil:
		return "put it into the group of a team (see `dcos team list`)"
	case a.Member != nil:
		return "install a package that can run on a team's network"
	default:
		return fmt.Sprintf(`give it "networks": [{"name": %q}]`, team.Name)
	}
}

func (n *needs) network(a *dcos.App) {
	for _, name := range a.Overlay.Names() {
		if !dcos.OwnNetwork(a.ID, name) {
			n.add("/networks/"+name, "is on the network "+name, "use the team's own")
		}
	}
	chosen := 0
	for _, p := range a.HostPorts() {
		if p.HostPort == 0 {
			chosen++
		} else {
			n.add(portPath(p.HostPort), fmt.Sprintf("takes port %d of its machines", p.HostPort), "leave hostPort out")
		}
	}
	if chosen > MaxChosenPorts {
		n.add(dcos.WallPorts, fmt.Sprintf("takes more than %d ports of its machines", MaxChosenPorts), "leave hostPort out")
	}
}

func portPath(port uint16) string { return dcos.WallPorts + "/" + strconv.Itoa(int(port)) }

func (n *needs) process(l *dcos.Launch) {
	p := cmp.Or(l.Process, &dcos.Process{})
	caps := cmp.Or(p.Caps, &dcos.Caps{})
	switch {
	case l.Image != "":
	case l.User != dcos.TeamUser(l.App) && l.User != "nobody":
		n.add(dcos.WallRoot, fmt.Sprintf("runs as %q on the files of its machine", cmp.Or(l.User, "root")), "use an image, or the user nobody")
	case caps.Ambient && caps.Effective != 0, p.WorkDir != "": // the directory is entered as root
		n.add(dcos.WallRoot, "has capabilities or a workdir on the files of its machine", "use an image")
	}
	if p.Privileged {
		n.add(dcos.WallRoot, "is privileged", "leave that out")
	} else if len(p.Devices) > 0 {
		n.add(dcos.WallCapabilities, "has devices of its machine", "leave them out")
	}
	if extra := caps.Bounding &^ dcos.DefaultCaps; extra != 0 {
		n.add(dcos.WallCapabilities, "has the capabilities "+strings.Join(dcos.CapNames(extra), ", "), "keep to the default ones")
	}
	for _, name := range []string{"nice", "rtprio"} {
		kind, _ := dcos.ParseRlimit(name)
		if slices.ContainsFunc(p.Rlimits, func(r dcos.Rlimit) bool { return r.Kind == kind && r.Hard > 0 }) {
			n.add(dcos.WallCapabilities, "raises the limit "+name+", and so goes before other tasks", "leave that out")
		}
	}
}

// sources covers what the agent reads for a task on its own machine.
func (n *needs) sources(l *dcos.Launch) {
	for _, f := range l.Fetch {
		if u, err := dcos.ParseArtifactURI(f.URI); err != nil || u.Scheme == "file" { // links may lead anywhere in fetch_allow
			n.add(dcos.WallPaths, "fetches a file of its machine", "fetch it by HTTP")
		}
	}
	if image, own := dcos.OwnImage(l.Image); own {
		*n = append(*n, Need{"/files" + string(image.Path()), "read", "runs the image " + l.Image, "use one of its own group"})
	}
	registry, _, named := strings.Cut(l.Image, "/")
	host := (&url.URL{Host: registry}).Hostname()
	if ip, _ := netip.ParseAddr(host); named && (strings.EqualFold(host, "localhost") || ip.IsLoopback()) { // only those need no certificate
		n.add(dcos.WallHostNetwork, "pulls its image from its own machine", "use another registry")
	}
}

// Share returns the needs for what a definition's tasks take without counting for their team.
func Share(v state.View, a *dcos.App) []Need {
	var n needs
	own, team := dcos.GroupRole(a.ID), v.TeamOf(a.ID)
	instead := "stop it and give it the role " + string(own)
	switch {
	case a.Role == "" && team != nil:
		n.add(dcos.WallRoles, "has the role *", instead)
	case a.Role != "" && !own.Covers(a.Role):
		n.add(dcos.WallRoles+"/"+string(a.Role), "has the role "+string(a.Role), instead)
	}
	if a.BestEffort() {
		n.add(dcos.WallQuota, "is best-effort, which counts for no quota", "give it the priority low")
	}
	if row, ok := v.App(a.ID); !ok || row.App.Rightsize != a.Rightsize {
		n = append(n, Rightsize(a.Rightsize)...)
	}
	for _, l := range launch.Commands(a) {
		if l.Need.CPUs == 0 || l.Need.Mem == 0 {
			n.add(dcos.WallQuota, "asks for no CPUs or no memory, and so has no limit", "give it cpus and mem")
		} else if most := l.Limits; most != nil && (most.Mem == dcos.NoLimit || most.Mem > l.Need.Mem) {
			n.add(dcos.WallQuota, "may use more memory than it asks for", "make its limit of memory the same as mem")
		}
	}
	return n
}

// Rightsize returns the need of a setting for right-sizing.
func Rightsize(r dcos.Rightsize) []Need {
	var n needs
	if r == dcos.RightsizeCPU || r == dcos.RightsizeAll {
		n.add(dcos.WallQuota, "is right-sized, so that less counts for the quota than it may use", "lower cpus and mem")
	}
	return n
}
