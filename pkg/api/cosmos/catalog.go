package cosmos

import (
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/dcos-go/dcos/packages"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// maxQuery bounds a search, in bytes.
const maxQuery = 256

func (s *server) search(r *request) (any, error) {
	if n := len(r.body.Query); n > maxQuery {
		return nil, fmt.Errorf("%w: query: %d bytes, expected at most %d", dcos.ErrInvalid, n, maxQuery)
	}
	out := client.PackageSearch{Packages: []client.PackageSummary{}}
	all := s.packages(r)
	for _, p := range all.Search(r.body.Query) {
		if superseded(p) {
			continue
		}
		out.Packages = append(out.Packages, client.PackageSummary{
			Name: p.Name, CurrentVersion: p.Version, Versions: releases(all.Versions(p.Name)), Description: p.Description,
			Framework: p.Framework, Tags: append([]string{}, p.Tags...), Selected: p.Selected, Images: images(p),
		})
	}
	return out, nil
}

// superseded reports whether a package is found only by those who ask for it by name. New users
// should not have to choose between postgres and postgresql.
func superseded(p *catalog.Package) bool {
	return p.Source == packages.Source && p.Name == "postgresql"
}

// releases returns the release of each version.
func releases(ps []*catalog.Package) map[string]string {
	out := map[string]string{}
	for _, p := range ps {
		out[p.Version] = strconv.FormatInt(p.Release, 10)
	}
	return out
}

func images(p *catalog.Package) json.RawMessage {
	var resource struct {
		Images json.RawMessage `json:"images"`
	}
	if p.Resource == nil || json.Unmarshal(p.Resource, &resource) != nil {
		return nil
	}
	return resource.Images
}

func (s *server) describe(r *request) (any, error) {
	p, err := s.requested(r)
	if err != nil {
		return nil, err
	}
	return client.PackageDescribe{Package: p.Definition()}, nil
}

func (s *server) versions(r *request) (any, error) {
	all := s.packages(r)
	if _, err := all.Get(r.body.PackageName, ""); err != nil {
		return nil, err
	}
	return client.PackageVersions{Results: releases(all.Versions(r.body.PackageName))}, nil
}

func (s *server) render(r *request) (any, error) {
	p, err := s.requested(r)
	if err != nil {
		return nil, err
	}
	if p.IsService(r.options()) {
		return s.renderService(r, p)
	}
	doc, err := renderApp(r, p)
	return client.PackageRendered{MarathonJSON: doc}, err
}

// renderApp returns the definition of a package's app with the options of a request.
func renderApp(r *request, p *catalog.Package) ([]byte, error) {
	if err := runsHere(p); err != nil {
		return nil, err
	}
	if p.Marathon == nil {
		return nil, &apiError{
			typ: "ServiceMarathonTemplateNotFound", message: "package " + p.Name + " " + p.Version + " has no app to run on the cluster",
			data: map[string]string{"packageName": p.Name, "packageVersion": p.Version},
		}
	}
	options := r.options()
	if p.Config == nil && options != nil && string(options) != "{}" {
		return nil, &apiError{typ: "OptionsNotAllowed", message: "package " + p.Name + " has no options"}
	}
	return p.Render(p.Source, options, r.body.AppID)
}

// options returns the user's options, nil if there are none or if they are
// null.
func (r *request) options() []byte {
	if string(r.body.Options) == "null" {
		return nil
	}
	return r.body.Options
}

// runsHere returns an error for a package that needs a package manager of its own.
func runsHere(p *catalog.Package) error {
	if p.Manager == nil {
		return nil
	}
	var manager struct{ PackageName string }
	_ = json.Unmarshal(p.Manager, &manager) // the name is only for the message
	return &apiError{
		typ: "CustomPackageManagerNotFound", data: map[string]any{"managerId": manager.PackageName},
		message: fmt.Sprintf("package %s %s is installed by another package, %s, which cannot do so here", p.Name, p.Version, quote(manager.PackageName)),
	}
}
