package cosmos

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// frameworkOf returns the framework that goes with an installed package, or nil. Only a name
// ties the two together, and anybody may choose any name. So if there is a doubt, it returns
// no framework, and a warning for the user.
func frameworkOf(v state.View, r *request, p *dcos.Package) (f *dcos.Framework, warning string) {
	row, ok := v.App(p.App)
	if !ok || row.App.Labels[frameworkLabel] == "" {
		return nil, ""
	}
	name := row.App.Labels[frameworkLabel]
	var ids []string
	for one := range v.Frameworks() {
		if one.Name == name && !one.Removed() {
			f, ids = one, append(ids, string(one.ID))
		}
	}
	var doubt string
	switch {
	case f == nil:
		return nil, ""
	case len(ids) > 1:
		doubt = "several have that name"
	case f.CreatedAt < firstVersion(v, p):
		doubt = "it is older than the app"
	case slices.ContainsFunc(slices.Collect(v.Apps()), func(other *state.AppRow) bool {
		return other.App.ID != p.App && !other.Deleting && other.App.Labels[frameworkLabel] == name
	}):
		doubt = "another app names it too"
	case auth.AllowFramework(api.PrincipalOf(r.http.Context()), f.Owner, f.Roles...) != nil:
		doubt = "it belongs to another user"
	default:
		return f, ""
	}
	return nil, fmt.Sprintf("the framework %.80q (%.300s) and its tasks stay, because %s: `dcos framework teardown ID` removes one", name, strings.Join(ids, ", "), doubt)
}

// firstVersion returns the earliest time at which a package's app is known to have existed.
func firstVersion(v state.View, p *dcos.Package) dcos.Time {
	first := p.InstalledAt
	for def := range v.AppVersions(p.App) {
		first = min(first, def.Version)
	}
	return first
}

// wouldTearDown says what the teardown of a framework destroys.
func wouldTearDown(v state.View, f *dcos.Framework) string {
	return fmt.Sprintf("tear down framework %.80q (%s) for good and kill its tasks (%d now); its reservations and volumes stay", f.Name, f.ID, v.FrameworkUse(f.ID).Tasks)
}
