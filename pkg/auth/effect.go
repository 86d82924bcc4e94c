package auth

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// NetworksPath has a path below it for each network of the overlay, on which apps need write
// to join it.
const NetworksPath = "/networks"

// PrioritiesPath has a path below it for each priority above normal, on which a definition needs
// write to have that priority.
const PrioritiesPath = "/priorities"

// SecretsPath has the path of each secret below it. Read shows a secret without its value,
// write changes it, and exec lets a definition name it.
const SecretsPath = "/secrets"

// SecretValuesPath has the path of each secret below it, on which read shows the value. No
// grant on "/" covers it.
const SecretValuesPath = "/secret-values"

// Permissions returns every permission that a request may require, ordered by path.
func Permissions() []Permission {
	return []Permission{
		{"/", ActionRead},
		{"/", ActionWrite},
		{"/apps", ActionRead},
		{"/apps", ActionWrite},
		{"/apps", ActionExec},
		{"/certificates", ActionRead},
		{"/certificates", ActionWrite},
		{"/cluster", ActionRead},
		{"/cluster/alerts", ActionWrite},
		{"/cluster/gossip", ActionRead},
		{"/cluster/gossip", ActionWrite},
		{"/cluster/masters", ActionWrite},
		{"/cluster/snapshot", ActionWrite},
		{"/edges", ActionRead},
		{"/edges", ActionWrite},
		{"/files", ActionRead},
		{FrameworksPath, ActionWrite},
		{"/logs", ActionRead},
		{"/metrics", ActionRead},
		{NetworksPath, ActionRead},
		{NetworksPath, ActionWrite},
		{"/nodes", ActionRead},
		{"/nodes", ActionWrite},
		{"/packages", ActionRead},
		{"/packages", ActionWrite},
		{PrioritiesPath + "/critical", ActionWrite},
		{PrioritiesPath + "/high", ActionWrite},
		{"/roles", ActionRead},
		{"/roles", ActionWrite},
		{SecretValuesPath, ActionRead},
		{SecretsPath, ActionRead},
		{SecretsPath, ActionWrite},
		{SecretsPath, ActionExec},
		{"/service", ActionRead},
		{"/service", ActionWrite},
		{"/tokens", ActionRead},
		{"/tokens", ActionWrite},
		{"/users", ActionRead},
		{"/users", ActionWrite},
		{dcos.WallsPath, ActionWrite},
	}
}

// CheckEffect returns dcos.ErrInvalid for a grant that allows no request. It is for
// grants that are being given: stored ones stay valid.
func CheckEffect(g dcos.Grant) error {
	if relaxesIsolation(g) {
		return nil
	}
	var paths, actions []string
	parent, all := "", Permissions()
	if name, ok := strings.CutPrefix(g.Path, NetworksPath+"/"); ok && dcos.ValidNetwork(name) {
		all = append(all, Permission{g.Path, ActionWrite})
	}
	if role, ok := strings.CutPrefix(g.Path, FrameworksPath+"/"); ok && !strings.ContainsAny(role, " \t") {
		all = append(all, Permission{g.Path, ActionWrite})
	}
	for _, p := range Permissions() {
		if p.hasPart(g.Path) {
			all = append(all, Permission{g.Path, p.Action})
		}
	}
	for _, p := range all {
		want, _ := segments(p.Path)
		switch {
		case covers(g, want, p.Action):
			return nil
		case p.Path == g.Path:
			actions = append(actions, p.Action)
		case strings.HasPrefix(g.Path, p.Path+"/"):
			parent = p.Path
		}
		paths = append(paths, p.Path)
	}
	advice := "the paths are " + strings.Join(slices.Compact(paths), ", ")
	switch {
	case parent == dcos.WallsPath:
		advice = wallAdvice
	case len(actions) > 0:
		advice = "the actions there are " + strings.Join(actions, ", ")
	case HasGroups(parent):
		advice = "expected the id of an app or group after " + parent + ", in lower case"
	case parent != "":
		advice = "a grant cannot be limited to a part of " + parent + "; grant " + parent + " if the user may have all of it"
	}
	return fmt.Errorf("%w: the grant %s=%s allows nothing: %s", dcos.ErrInvalid, g.Path, strings.Join(g.Actions, ","), advice)
}
