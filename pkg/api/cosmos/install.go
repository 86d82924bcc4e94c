package cosmos

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

var errInstalled = &apiError{status: http.StatusConflict, typ: "PackageAlreadyInstalled", message: "Package is already installed", kind: dcos.ErrConflict}

func (s *server) install(r *request) (any, error) {
	p, err := s.requested(r)
	if err != nil {
		return nil, err
	}
	if err := mayRunSomething(r); err != nil {
		return nil, err
	}
	intoOwnGroup(r, p)
	if p.IsService(r.options()) {
		return s.installService(r, p)
	}
	doc, err := renderApp(r, p)
	if err != nil {
		return nil, err
	}
	if err := s.checkNeeds(r.w, p, doc); err != nil {
		return nil, err
	}
	def, warnings, err := readApp(s.State.Local(r.http), r, doc, nil)
	if err != nil {
		return nil, err
	}
	dryRun, err := api.DryRun(r.http)
	if err != nil {
		return nil, err
	}
	v := s.State.Local(r.http)
	if err := api.MayReach(r.http, def.ID); err != nil {
		return nil, errElsewhere(err)
	}
	if exists(v, def.ID) {
		return nil, errInstalled
	}
	api.Warn(r.w, warnings...)
	if err := app.CheckVolumes(v, &def); err != nil {
		return nil, err
	}
	all := withPackage(v, state.PutApp{App: def, Mode: state.PutCreate}, s.packageRow(p, def.ID, r.options()))
	if err := s.State.Admit(r.http, v, all); err != nil {
		return nil, err
	}
	if dryRun {
		return s.dryRunInstall(v, p, &def, all)
	}
	switch _, err := s.State.Propose(r.http, all); {
	case errors.Is(err, dcos.ErrConflict) && exists(s.State.Local(r.http), def.ID):
		return nil, errInstalled
	case errors.Is(err, dcos.ErrConflict):
		return nil, &apiError{status: http.StatusConflict, typ: "ConcurrentAccess", message: "app " + string(def.ID) + " is still being deleted: try again in a moment", kind: dcos.ErrConflict}
	case err != nil:
		return nil, err
	}
	return client.PackageInstalled{PackageName: p.Name, PackageVersion: p.Version, AppID: string(def.ID), PostInstallNotes: p.PostInstall}, nil
}

// readApp reads the app of a package. It replaces stored, which may be nil.
func readApp(v state.View, r *request, doc []byte, stored *dcos.App) (def dcos.App, warnings []string, err error) {
	strict, err := api.Strict(r.http)
	if err != nil {
		return dcos.App{}, nil, err
	}
	how := api.Reading(v, strict)
	how.Stored = stored
	if def, err = how.Parse("", doc); err != nil {
		return dcos.App{}, nil, err
	}
	return def, slices.Concat(how.Warnings, app.Warnings(v, &def), api.RouteWarnings(r.http, v, &def)), nil
}

// dryRunInstall returns what an installation would do.
func (s *server) dryRunInstall(v state.View, p *catalog.Package, def *dcos.App, all state.All) (any, error) {
	f, err := scheduler.Try(v, s.State.Time(), all)
	if err != nil {
		return nil, err
	}
	shown := app.Render(def)
	noun := "instances"
	if def.Instances == 1 {
		noun = "instance"
	}
	would := fmt.Sprintf("install package %s %s as app %s with %d %s", p.Name, p.Version, def.ID, def.Instances, noun)
	out := client.DryRun{DryRun: true, Would: []string{would}, App: &shown}
	api.AddOutcomes(&out, f.Apps)
	return out, nil
}

// exists reports whether a service exists, or an app that is not being deleted.
func exists(v state.View, id dcos.AppID) bool {
	if _, ok := v.Service(id); ok {
		return true
	}
	row, ok := v.App(id)
	return ok && !row.Deleting
}

// installed returns the installed packages that match a request, sorted by name
// and app. The programs that were run with a package match only by their app.
func installed(v state.View, req *client.PackageRequest) []*dcos.Package {
	var out []*dcos.Package
	id := strings.Trim(req.AppID, "/")
	for p := range v.Packages() {
		if !exists(v, p.App) || req.PackageName != "" && p.Name != req.PackageName ||
			id != "" && strings.Trim(string(p.App), "/") != id || id == "" && isRun(v, p) || req.PackageVersion != "" && p.Version != req.PackageVersion {
			continue
		}
		out = append(out, p)
	}
	slices.SortFunc(out, func(a, b *dcos.Package) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(string(a.App), string(b.App)))
	})
	return out
}

func (s *server) list(r *request) (any, error) {
	v, err := s.State.View(r.w, r.http)
	if err != nil {
		return nil, err
	}
	out := client.PackageList{Packages: []client.PackageListed{}}
	for _, p := range installed(v, &r.body) {
		info, err := information(p)
		if err != nil {
			return nil, err
		}
		out.Packages = append(out.Packages, client.PackageListed{AppID: string(p.App), PackageInformation: info})
	}
	return out, nil
}

// information returns the definition of an installed package without its large
// parts.
func information(p *dcos.Package) (client.PackageInformation, error) {
	var def catalog.Package
	if err := json.Unmarshal(p.Definition, &def); err != nil {
		return client.PackageInformation{}, fmt.Errorf("definition of installed package %s %s: %w", p.Name, p.Version, err)
	}
	info := client.PackageInformation{ResourceDefinition: def.Resource}
	def.Config, def.Resource, def.Marathon, def.Command, def.Service = nil, nil, nil, nil, ""
	info.PackageDefinition = def.Definition()
	return info, nil
}

func (s *server) uninstall(r *request) (any, error) {
	if r.body.PackageName == "" {
		return nil, &apiError{typ: "JsonDecodingError", message: "packageName: missing"}
	}
	dryRun, err := api.DryRun(r.http)
	if err != nil {
		return nil, err
	}
	v := s.State.Local(r.http)
	found := installed(v, &r.body)
	if err := checkFound(&r.body, found); err != nil {
		return nil, err
	}
	would := []string{}
	for _, p := range found {
		if err := api.MayReach(r.http, p.App); err != nil {
			return nil, err
		}
		would = append(would, wouldUninstall(v, p, r.body.KeepVolumes))
		if f, warning := frameworkOf(v, r, p); f != nil {
			would = append(would, wouldTearDown(v, f))
		} else if warning != "" {
			api.Warn(r.w, warning)
		}
	}
	if dryRun {
		return client.DryRun{DryRun: true, Would: would}, nil
	}
	out := client.PackageUninstalled{Results: []client.PackageUninstallResult{}}
	for _, p := range found {
		out.Results = append(out.Results, client.PackageUninstallResult{
			PackageName: p.Name, PackageVersion: p.Version, AppID: string(p.App), PostUninstallNotes: postUninstall(p),
		})
	}
	_, err = s.State.Decide(r.http, func(v state.View) (state.Command, error) { return removal(v, r, found) })
	if err != nil {
		if errors.Is(err, dcos.ErrNotFound) { // it was uninstalled in the meantime
			return nil, errNotInstalled(&r.body)
		}
		return nil, err
	}
	return out, nil
}

// removal returns the command that uninstalls packages.
func removal(v state.View, r *request, found []*dcos.Package) (state.Command, error) {
	all := state.All{}
	for _, p := range found {
		if _, ok := v.Service(p.App); ok {
			cmd, err := service.Uninstall(v, p.App, r.body.KeepVolumes) // the record goes with the service
			if err != nil {
				return nil, err
			}
			all.Commands = append(all.Commands, cmd)
			continue
		}
		all.Commands = append(all.Commands, state.DeleteApp{App: p.App, Force: true}, state.RemovePackage{App: p.App})
		if f, _ := frameworkOf(v, r, p); f != nil {
			all.Commands = append(all.Commands, state.TeardownFramework{ID: f.ID, Why: "its package " + p.Name + " was uninstalled"})
		}
	}
	return all, nil
}

func wouldUninstall(v state.View, p *dcos.Package, keepVolumes bool) string {
	if _, ok := v.Service(p.App); !ok {
		return fmt.Sprintf("uninstall package %s %s: delete app %s and end its tasks", p.Name, p.Version, p.App)
	}
	pods := 0
	for range v.Members(p.App) {
		pods++
	}
	data := "destroy their data"
	if keepVolumes {
		data = "keep their data on the nodes"
	}
	return fmt.Sprintf("uninstall package %s %s: remove the %d pods of service %s and %s", p.Name, p.Version, pods, p.App, data)
}

// checkFound returns an error unless there is exactly one package to uninstall,
// or the request asks for all.
func checkFound(req *client.PackageRequest, found []*dcos.Package) error {
	if len(found) == 0 {
		return errNotInstalled(req)
	}
	if len(found) > 1 && !req.All {
		ids := make([]string, len(found))
		for i, p := range found {
			ids[i] = string(p.App)
		}
		return &apiError{
			typ: "AmbiguousAppId", message: fmt.Sprintf("Multiple apps named [%s] are installed: [%s]", req.PackageName, strings.Join(ids, ", ")),
			data: map[string]any{"packageName": req.PackageName, "appIds": ids},
		}
	}
	return nil
}

func errNotInstalled(req *client.PackageRequest) error {
	if req.AppID != "" {
		return &apiError{
			typ: "UninstallNonExistentAppForPackage", message: fmt.Sprintf("Package [%s] with id %s is not installed", req.PackageName, quote(req.AppID)),
			data: map[string]string{"packageName": req.PackageName, "appId": req.AppID},
		}
	}
	return &apiError{
		typ: "PackageNotInstalled", message: "Package " + quote(req.PackageName) + " is not installed",
		data: map[string]string{"packageName": req.PackageName},
	}
}

func postUninstall(p *dcos.Package) string {
	var def struct {
		Notes string `json:"postUninstallNotes"`
	}
	if json.Unmarshal(p.Definition, &def) != nil {
		return ""
	}
	return def.Notes
}

// mayRunSomething refuses early whom State.Admit would refuse for any id.
func mayRunSomething(r *request) error {
	return auth.AllowBelow(api.PrincipalOf(r.http.Context()), auth.Permission{Path: auth.AppsPath, Action: auth.ActionWrite})
}

// intoOwnGroup has a package installed in the only group in which the user may install any, unless
// the request names a group.
func intoOwnGroup(r *request, p *catalog.Package) {
	var options struct{ Service struct{ Name string } }
	_ = json.Unmarshal(r.options(), &options) // the package's schema judges them
	name := cmp.Or(r.body.AppID, options.Service.Name, p.Name)
	own := auth.ScopeOf(api.PrincipalOf(r.http.Context()), auth.Permission{Path: auth.PackagesPath, Action: auth.ActionWrite})
	if len(own) == 1 && !strings.Contains(name, "/") && !own.Has(dcos.AppID("/"+name)) {
		r.body.AppID = string(own[0]) + "/" + name
	}
}

// errElsewhere adds the way out to the refusal of a package's id, which most users have not chosen.
func errElsewhere(err error) error { return fmt.Errorf("%w; --app-id sets the id", err) }
