package cosmos

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// one returns the installed package that a request names by its app, its package, or
// both, with its definition.
func one(v state.View, req *client.PackageRequest) (*dcos.Package, *catalog.Package, error) {
	if req.PackageName == "" && req.AppID == "" {
		return nil, nil, &apiError{typ: "JsonDecodingError", message: "appId: missing"}
	}
	named := *req
	named.All, named.PackageVersion = false, req.CurrentPackageVersion
	found := installed(v, &named)
	if err := checkFound(&named, found); err != nil {
		return nil, nil, err
	}
	var def catalog.Package
	if err := json.Unmarshal(found[0].Definition, &def); err != nil {
		return nil, nil, fmt.Errorf("definition of installed package %s %s: %w", found[0].Name, found[0].Version, err)
	}
	return found[0], &def, nil
}

// describeInstalled returns an installed package with its options, without secrets.
func (s *server) describeInstalled(r *request) (any, error) {
	v, err := s.State.View(r.w, r.http)
	if err != nil {
		return nil, err
	}
	row, def, err := one(v, &r.body)
	if err != nil {
		return nil, err
	}
	out := client.ServiceDescribed{Package: row.Definition, UpgradesTo: []string{}, DowngradesTo: []string{}, UserProvidedOptions: row.Options}
	for _, p := range s.packages(r).Versions(row.Name) {
		switch {
		case p.Version == row.Version || !mayChange(def, p):
		case p.Release > row.Release:
			out.UpgradesTo = append(out.UpgradesTo, p.Version)
		default:
			out.DowngradesTo = append(out.DowngradesTo, p.Version)
		}
	}
	out.ResolvedOptions, err = resolved(v, row, def.Until(r.patience()))
	return out, err
}

// resolved returns the options that an installed package runs with, without secrets.
func resolved(v state.View, row *dcos.Package, def *catalog.Package) ([]byte, error) {
	if s, ok := v.Service(row.App); ok {
		if cfg, ok := v.ServiceConfig(s.ID, s.Target); ok {
			return cfg.Options, nil
		}
	}
	merged, _, err := def.Options(row.Options)
	return merged, err
}

// mayChange reports whether an installed version may be replaced by another. Packages
// that name no versions allow all.
func mayChange(from, to *catalog.Package) bool {
	if from.Version == to.Version || len(to.UpgradesFrom) == 0 && len(from.DowngradesTo) == 0 {
		return true
	}
	names := func(list []string, version string) bool {
		return slices.Contains(list, "*") || slices.Contains(list, version)
	}
	return names(to.UpgradesFrom, from.Version) || names(from.DowngradesTo, to.Version)
}

// update is a planned change of an installed package.
type update struct {
	row      *dcos.Package
	to       *catalog.Package
	change   state.Command
	forecast scheduler.Forecast // for a service or a dry run
	resolved []byte
	secrets  []string // see newSecrets
	resets   string   // see byHand
}

// updatePackage changes the options or the version of an installed package.
func (s *server) updatePackage(r *request) (any, error) {
	dryRun, err := api.DryRun(r.http)
	if err != nil {
		return nil, err
	}
	var u update
	decide := func(v state.View) (_ state.Command, err error) {
		if u, err = s.planUpdate(v, r); err != nil {
			return nil, err
		}
		if err := s.State.Admit(r.http, v, u.change); err != nil {
			return nil, err
		}
		if _, ok := v.Service(u.row.App); !ok && !dryRun {
			return u.change, nil
		}
		if u.forecast, err = scheduler.Try(v, s.State.Time(), u.change); err != nil {
			return nil, err
		}
		return u.change, errNoPlace(v, u.to, u.row.App, &u.forecast)
	}
	if dryRun {
		if _, err := decide(s.State.Local(r.http)); err != nil {
			return nil, err
		}
		return u.describe(), nil
	}
	res, err := s.State.Decide(r.http, decide)
	if err != nil {
		return nil, err
	}
	if u.resets != "" {
		api.Warn(r.w, fmt.Sprintf("changes by hand were reset (%s): `dcos marathon app show %s --app-version -1` has the old values", u.resets, u.row.App))
	}
	return client.ServiceUpdated{
		Package: u.to.Definition(), ResolvedOptions: u.resolved, AppID: string(u.row.App), MarathonDeploymentID: string(res.Items[0].Deployment),
	}, nil
}

// describe returns what the update would do.
func (u *update) describe() client.DryRun {
	would := fmt.Sprintf("change the options of %s, installed from %s %s", u.row.App, u.row.Name, u.row.Version)
	if u.to.Version != u.row.Version {
		would = fmt.Sprintf("change %s from %s %s to %s", u.row.App, u.row.Name, u.row.Version, u.to.Version)
	}
	out := client.DryRun{DryRun: true, Would: append([]string{would}, u.secrets...)}
	if u.resets != "" {
		out.Would = append(out.Would, "reset what was changed by hand: "+u.resets)
	}
	addServices(&out, &u.forecast)
	api.AddOutcomes(&out, u.forecast.Apps)
	return out
}

func (s *server) planUpdate(v state.View, r *request) (update, error) {
	row, from, err := one(v, &r.body)
	if err != nil {
		return update{}, err
	}
	if err := mayRunSomething(r); err != nil {
		return update{}, err
	}
	to := from.Until(r.patience())
	if version := r.body.PackageVersion; version != "" && version != row.Version || r.body.Package != nil {
		r.body.PackageName = row.Name
		if to, err = s.requested(r); err != nil {
			return update{}, err
		}
		if !mayChange(from, to) {
			return update{}, &apiError{
				typ: "VersionUpgradeNotSupported", message: fmt.Sprintf("%s cannot be changed from version %s to %s directly", row.Name, row.Version, to.Version),
				data: map[string]string{"requested": to.Version, "actual": row.Version},
			}
		}
	}
	chosen, err := decodeOptions(r.options())
	if err != nil {
		return update{}, err
	}
	if !r.body.Replace {
		before, err := decodeOptions(row.Options)
		if err != nil {
			return update{}, err
		}
		chosen = catalog.MergeOptions(before, chosen)
	}
	dropNulls(chosen)
	u := update{row: row, to: to}
	if _, ok := v.Service(row.App); ok {
		return u, s.planService(v, r, &u, chosen)
	}
	return u, s.planApp(v, r, &u, chosen)
}

func (s *server) planService(v state.View, r *request, u *update, chosen map[string]any) error {
	if u.to.Service == "" {
		return &apiError{typ: "VersionUpgradeNotSupported", message: fmt.Sprintf("%s %s is a single app, and %s a service of several pods", u.to.Name, u.to.Version, u.row.App)}
	}
	row, _ := v.Service(u.row.App)
	before, _ := v.ServiceConfig(row.ID, row.Target)
	set, err := s.settingsOf(r, v, u.to, chosen, before)
	if err != nil {
		return err
	}
	values, err := s.newValues(&set.config)
	if err != nil {
		return err
	}
	change, err := service.Configure(v, row.ID, set.config, values)
	if err != nil {
		return err
	}
	u.secrets = newSecrets(v, &set.config)
	u.change, u.resolved = withPackage(v, change, s.packageRow(u.to, row.ID, set.user)), set.config.Options
	return nil
}

func (s *server) planApp(v state.View, r *request, u *update, chosen map[string]any) error {
	if u.to.Marathon == nil {
		return &apiError{typ: "VersionUpgradeNotSupported", message: fmt.Sprintf("%s %s is no app, and %s is one", u.to.Name, u.to.Version, u.row.App)}
	}
	user, err := json.Marshal(chosen)
	if err != nil {
		return err
	}
	if u.to.IsService(user) {
		return errOtherForm(u.to, u.row.App)
	}
	row, ok := v.App(u.row.App)
	if !ok {
		return errNotInstalled(&client.PackageRequest{PackageName: u.row.Name, AppID: string(u.row.App)})
	}
	doc, err := u.to.Render(cmp.Or(u.to.Source, row.App.Labels["DCOS_PACKAGE_SOURCE"]), user, string(u.row.App))
	if err != nil {
		return err
	}
	def, warnings, err := readApp(v, r, doc, row.App)
	if err != nil {
		return err
	}
	if err := app.CheckVolumes(v, &def); err != nil {
		return err
	}
	if len(def.Dependencies) == 0 { // those of its document for apply
		def.Dependencies = row.App.Dependencies
	}
	u.resets = byHand(v, r, row.App, &def)
	r.w.Header().Del("Warning") // of an earlier attempt
	api.Warn(r.w, warnings...)
	put := state.PutApp{App: def, Mode: state.PutUpdate, Force: true, IfVersion: row.App.Version}
	u.change = withPackage(v, put, s.packageRow(u.to, u.row.App, user))
	u.resolved, _, err = u.to.Options(user)
	return err
}
