package dcos

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
)

// Team says that a top-level group belongs to a team. Its role, its network and its group of
// users have the same name.
type Team struct {
	Name      string `cbor:"1,keyasint"`
	CreatedAt Time   `cbor:"2,keyasint,omitempty"`
}

// Group returns the group that holds the team's apps, jobs and secrets.
func (t *Team) Group() AppID { return "/" + AppID(t.Name) }

// ProjectNetwork follows the name of a compose project in that of its default network.
const ProjectNetwork = "-default"

// EnvironmentNetwork ends the names of the networks that an environment of a compose project has in a
// nested group. They begin with the top-level group and two dashes.
const EnvironmentNetwork = "--env"

// OwnNetwork reports whether a network belongs to the team of an app: it is the team's, or that of one of its environments.
func OwnNetwork(id AppID, network string) bool {
	team := string(GroupRole(id))
	owner, rest, _ := strings.Cut(network, "--")
	return network == team || owner == team && strings.HasSuffix(rest, EnvironmentNetwork)
}

// CheckTeamName returns ErrInvalid unless a team may have a name.
func CheckTeamName(name string) error {
	reserved := []string{DefaultNetwork, "dcos6", "marathon", "metronome", "run", string(FrameworksPath[1:])}
	switch {
	case !ValidNetwork(name):
		return fmt.Errorf("%w: team %.80q: expected up to 63 small letters, digits and dashes, with no dash at either end", ErrInvalid, name)
	case slices.Contains(reserved, name), strings.HasSuffix(name, ProjectNetwork):
		return fmt.Errorf("%w: team %s: dcos uses this name itself: take another one", ErrInvalid, name)
	}
	return AppID("/" + name).Check()
}

// TeamUser returns the uid:gid of a team's tasks without an image, given the id of their app.
// Neither distributions nor systemd hand out ids in its range, so it owns no file of a machine.
func TeamUser(id AppID) string {
	const first, count = 0x7000_0000, 1 << 27
	sum := sha256.Sum256([]byte(GroupRole(id)))
	return fmt.Sprintf("%d:%[1]d", first+binary.BigEndian.Uint32(sum[:])%count)
}

// Isolate puts an app on the network of its team.
func (a *App) Isolate() {
	a.Isolated, a.Network, a.Overlay = true, NetworkOverlay, Networks(GroupRole(a.ID))
}

// WallsPath is a path of grants. It has one below it for each thing that a definition may ask for only with write on
// it, or on all of /apps.
const WallsPath = "/walls"

// The paths below WallsPath.
const (
	WallCapabilities = WallsPath + "/capabilities"
	WallHostNetwork  = WallsPath + "/host-network"
	WallHosts        = WallsPath + "/hosts" // has the hosts of routes below it
	WallNames        = WallsPath + "/names" // of virtual IPs, and below /service
	WallPaths        = WallsPath + "/paths" // has the machines' directories below it
	WallPorts        = WallsPath + "/ports" // has numbers below it
	WallQuota        = WallsPath + "/quota"
	WallRoles        = WallsPath + "/roles" // has roles below it
	WallRoot         = WallsPath + "/root"
	WallSuperusers   = WallsPath + "/superusers" // has the ids of services below it
	WallVolumes      = WallsPath + "/volumes"    // has the ids of network volumes below it
)
