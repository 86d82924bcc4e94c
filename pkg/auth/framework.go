package auth

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// FrameworksPath has the name of each role below it. Write lets a user subscribe Mesos
// frameworks in that role and in those below it.
const FrameworksPath = "/frameworks"

// AllowFrameworkRole returns nil if the principal may subscribe a framework in a role.
func AllowFrameworkRole(p Principal, role dcos.RoleID) error {
	if err := Allow(p, Permission{FrameworksPath + "/" + string(role), ActionWrite}); err != nil {
		return fmt.Errorf("use the role %s: %w", role, err)
	}
	return nil
}

// AllowFramework returns nil if the principal may tear down or take over a framework that the
// user owner has subscribed. Besides that user, whoever may kill any task may.
func AllowFramework(p Principal, owner string, roles ...dcos.RoleID) error {
	if OwnsFramework(p, owner, roles...) {
		return nil
	}
	if err := Allow(p, Permission{"/apps", ActionWrite}); err != nil {
		return fmt.Errorf("the framework belongs to another user: %w", err)
	}
	return nil
}

// OwnsFramework reports whether the principal is the user who has subscribed a framework. An access
// token counts only if it could have done so itself, in all of the framework's roles.
func OwnsFramework(p Principal, owner string, roles ...dcos.RoleID) bool {
	if p.ID == "" || p.ID != owner {
		return false
	}
	return p.Token == "" || AllowBelow(p, Permission{FrameworksPath, ActionWrite}) == nil &&
		!slices.ContainsFunc(roles, func(role dcos.RoleID) bool { return AllowFrameworkRole(p, role) != nil })
}
