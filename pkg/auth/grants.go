package auth

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// reaches reports whether a grant on one path applies to another.
func reaches(granted, path string) bool {
	return dcos.AppID(path).Within(dcos.AppID(granted)) && (granted != "/" || !dcos.AppID(path).Within(SecretValuesPath))
}

// AllowedOn returns the actions that grants allow on a path.
func AllowedOn(path string, grants ...dcos.Grant) (set dcos.Actions) {
	for _, g := range grants {
		if reaches(g.Path, path) {
			set |= g.Allowed()
		}
	}
	return set
}

// Lacks returns the first part of grants that the principal does not have.
func (p Principal) Lacks(grants []dcos.Grant) (dcos.Grant, bool) {
	for _, g := range grants {
		if missing := g.Allowed() &^ AllowedOn(g.Path, p.Grants...); missing != 0 {
			return missing.On(g.Path), true
		}
	}
	return dcos.Grant{}, false
}

// Holds reports whether the principal may do all that these grants allow.
func (p Principal) Holds(grants []dcos.Grant) bool {
	_, lacks := p.Lacks(grants)
	return !lacks
}

// MayGrant returns dcos.ErrDenied unless the principal holds the grants. With /=full it may also
// hand out the values of secrets, or nobody could be the first to.
func MayGrant(p Principal, grants []dcos.Grant) error {
	if g, lacks := p.Lacks(grants); lacks && AllowedOn("/", p.Grants...) != dcos.AllActions {
		return fmt.Errorf("%w: you can only grant permissions that you have, and manage those who have no more: %s lacks %s", dcos.ErrDenied, p.ID, g)
	}
	return nil
}

// commonGrants returns what both lists allow.
func commonGrants(own, scope []dcos.Grant) (out []dcos.Grant) {
	for _, g := range scope {
		if set := g.Allowed() & AllowedOn(g.Path, own...); set == g.Allowed() {
			out = append(out, g)
			continue
		} else if set != 0 {
			out = append(out, set.On(g.Path))
		}
		for _, below := range own {
			if set := g.Allowed() & below.Allowed(); set != 0 && below.Path != g.Path && reaches(g.Path, below.Path) {
				out = append(out, set.On(below.Path))
			}
		}
	}
	return slices.Clip(out)
}
