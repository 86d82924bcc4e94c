package dcos

import (
	"slices"
	"strings"
)

// MaxGrants bounds the grants of one user, group or token.
const MaxGrants = 256

// Actions is a set of the actions of grants.
type Actions uint8

// AllActions is what "full" stands for.
const AllActions Actions = 1<<len(actionNames) - 1

var actionNames = [...]string{"read", "write", "exec"}

// Allowed returns the actions of a grant. Unknown ones allow nothing.
func (g Grant) Allowed() (set Actions) {
	for _, a := range g.Actions {
		if a == "full" {
			return AllActions
		}
		if i := slices.Index(actionNames[:], a); i >= 0 {
			set |= 1 << i
		}
	}
	return set
}

// Names returns the actions one by one.
func (set Actions) Names() (out []string) {
	for i, name := range actionNames {
		if set&(1<<i) != 0 {
			out = append(out, name)
		}
	}
	return out
}

// On returns the grant of these actions on a path.
func (set Actions) On(path string) Grant {
	if set == AllActions {
		return Grant{path, []string{"full"}}
	}
	return Grant{path, set.Names()}
}

// String returns the grant as users write it.
func (g Grant) String() string { return g.Path + "=" + strings.Join(g.Actions, ",") }

// EditGrants returns have without the actions of revoke and then with those of grant, as one
// grant for each path, sorted. Revoking touches only the very same path.
func EditGrants(have, grant, revoke []Grant) (out []Grant) {
	sets := map[string]Actions{}
	for _, g := range have {
		sets[g.Path] |= g.Allowed()
	}
	for _, g := range revoke {
		sets[g.Path] &^= g.Allowed()
	}
	for _, g := range grant {
		sets[g.Path] |= g.Allowed()
	}
	for path, set := range sets {
		if set != 0 {
			out = append(out, set.On(path))
		}
	}
	slices.SortFunc(out, func(a, b Grant) int { return strings.Compare(a.Path, b.Path) })
	return out
}
