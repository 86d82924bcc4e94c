package auth

import (
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Paths that have the tree of groups below them: a grant on /apps/shop covers what is in /shop.
const (
	AppsPath     = "/apps" // apps, pods, jobs, services, and their tasks, routes and volumes
	LogsPath     = "/logs"
	FilesPath    = "/files"
	PackagesPath = "/packages"
	PortalPath   = "/service"
)

// RolesPath has the name of each role below it. Only reading can be limited to one.
const RolesPath = "/roles"

// HasGroups reports whether a path has the tree of groups below it.
func HasGroups(path string) bool {
	return path == AppsPath || path == LogsPath || path == FilesPath || path == PackagesPath || path == PortalPath
}

// hasPart reports whether a grant can be limited to what lies at a path below that of the permission.
func (p Permission) hasPart(path string) bool {
	rest, ok := strings.CutPrefix(path, p.Path+"/")
	switch {
	case !ok:
		return false
	case p.Path == SecretsPath || p.Path == SecretValuesPath:
		return dcos.SecretID("/"+rest).Check() == nil
	case p == Permission{RolesPath, ActionRead}:
		_, err := dcos.ParseRoleID(rest)
		return err == nil
	}
	return HasGroups(p.Path) && dcos.AppID("/"+rest).Check() == nil
}

// On returns the permission for one app, job or group.
func (p Permission) On(id dcos.AppID) Permission {
	if id != "/" {
		p.Path += string(id)
	}
	return p
}

var everything = dcos.NewScope("/")

// ScopeOf returns the ids on which the principal has a permission. The result must not be modified.
func ScopeOf(p Principal, need Permission) dcos.Scope {
	var ids []dcos.AppID
	for _, g := range p.Grants {
		if g.Path == "" || !slices.Contains(g.Actions, need.Action) && !slices.Contains(g.Actions, ActionFull) {
			continue
		}
		if dcos.AppID(need.Path).Within(dcos.AppID(g.Path)) {
			return everything
		}
		if rest, ok := strings.CutPrefix(g.Path, need.Path); ok && len(rest) > 1 && rest[0] == '/' {
			ids = append(ids, dcos.AppID(rest))
		}
	}
	return dcos.NewScope(ids...)
}

// AllowPull returns nil if a principal may pull and run the cluster's images at a path. They hold
// source code, so it is not enough to see the apps there.
func AllowPull(p Principal, path dcos.AppID) error {
	if path.Within(dcos.PublicImages) || Allow(p, Permission{AppsPath, ActionWrite}.On(path)) == nil {
		return nil
	}
	return Allow(p, Permission{FilesPath, ActionRead}.On(path))
}
