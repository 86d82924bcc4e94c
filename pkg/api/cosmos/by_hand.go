package cosmos

import (
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
	"github.com/dcos-go/dcos/pkg/state"
)

// byHand names the fields in which an app differs from what its package and options make, or returns
// "". If next is not nil, only those count that next does not keep.
func byHand(v state.View, r *request, stored, next *dcos.App) string {
	made, err := asInstalled(v, r, stored)
	if err != nil { // the update may be what mends the package
		return ""
	}
	fields := apply.PackageFields(stored, &made)
	if next != nil {
		lost := apply.PackageFields(stored, next)
		fields = slices.DeleteFunc(fields, func(f client.FieldDifference) bool {
			return !slices.ContainsFunc(lost, func(l client.FieldDifference) bool {
				return strings.HasPrefix(l.Path+".", f.Path+".") || strings.HasPrefix(f.Path, l.Path+".")
			})
		})
	}
	var names []string
	for _, f := range fields {
		names = append(names, f.Path[:min(len(f.Path), 100)])
	}
	const most = 30 // they travel in a header
	if len(names) > most {
		names = append(names[:most], "and more")
	}
	return strings.Join(names, ", ")
}

// asInstalled returns the app that an installed package makes with its options.
func asInstalled(v state.View, r *request, stored *dcos.App) (dcos.App, error) {
	row, p, err := one(v, &client.PackageRequest{AppID: string(stored.ID)})
	if err != nil {
		return dcos.App{}, err
	}
	doc, err := p.Until(r.patience()).Render("", row.Options, string(stored.ID))
	if err != nil {
		return dcos.App{}, err
	}
	how := api.Reading(v, false)
	how.Stored = stored
	return how.Parse("", doc)
}
