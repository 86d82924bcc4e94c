package auth

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// relaxesIsolation reports whether a grant makes an exception to the isolation of teams.
func relaxesIsolation(g dcos.Grant) bool {
	whole := []string{dcos.WallCapabilities, dcos.WallHostNetwork, dcos.WallNames, dcos.WallQuota, dcos.WallRoot}
	divided := []string{dcos.WallHosts, dcos.WallPaths, dcos.WallPorts, dcos.WallRoles, dcos.WallSuperusers, dcos.WallVolumes}
	return (slices.Contains(g.Actions, ActionWrite) || slices.Contains(g.Actions, ActionFull)) &&
		(slices.Contains(whole, g.Path) || dcos.PathWithin(g.Path, divided))
}

// wallAdvice is for a grant below dcos.WallsPath that opens nothing.
const wallAdvice = "the action is write, and below " + dcos.WallsPath + " are capabilities, host-network, hosts/HOST, names, paths/DIRECTORY, ports/NUMBER, quota, roles/ROLE, root, superusers/SERVICE and volumes/DRIVER/NAME"

// TeamGrants returns the grants that every member of a team has.
func TeamGrants(name string) []dcos.Grant {
	grant := func(path string, actions ...string) dcos.Grant {
		return dcos.Grant{Path: path + "/" + name, Actions: actions}
	}
	return []dcos.Grant{
		grant(AppsPath, ActionFull), grant(FilesPath, ActionRead), grant(LogsPath, ActionRead), grant(NetworksPath, ActionWrite),
		grant(PackagesPath, ActionRead, ActionWrite), grant(RolesPath, ActionRead), grant(SecretsPath, ActionFull), grant(PortalPath, ActionRead, ActionWrite),
	}
}
