package cosmos

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// Define returns what a package is to become in a group deployment, with warnings. It makes the
// checks of an installation or an update whose options replace the present ones, and changes
// nothing. It returns the stored definition if version and options are as they are.
func (c Config) Define(r *http.Request, v state.View, want apply.Package) (state.Definition, []string, error) {
	if err := auth.Allow(api.PrincipalOf(r.Context()), auth.Permission{Path: "/packages", Action: auth.ActionRead}.On(want.ID)); err != nil {
		return state.Definition{}, nil, fmt.Errorf("package %s: %w", want.ID, err)
	}
	warned := warnings{}
	d := definer{server: &server{c}, view: v, want: want, request: &request{w: warned, http: r, body: client.PackageRequest{
		PackageName: want.Name, PackageVersion: want.Version, AppID: string(want.ID),
	}}}
	def, err := d.define()
	return def, warned.texts(), inDocument(err)
}

// warnings takes the place of an answer, of which only the warnings count.
type warnings http.Header

// Header implements http.ResponseWriter.
func (w warnings) Header() http.Header { return http.Header(w) }

// Write implements http.ResponseWriter.
func (warnings) Write(p []byte) (int, error) { return len(p), nil }

// WriteHeader implements http.ResponseWriter.
func (warnings) WriteHeader(int) {}

func (w warnings) texts() (out []string) {
	for _, line := range w["Warning"] {
		text, _ := strconv.Unquote(strings.TrimPrefix(line, "299 - ")) // api.Warn has quoted it
		out = append(out, text)
	}
	return out
}

// inDocument returns an error with the fields of a package's document.
func inDocument(err error) error {
	var missing *catalog.NotFound
	var mismatch *catalog.SchemaMismatch
	out := &dcos.InvalidFields{}
	switch {
	case errors.As(err, &missing) && missing.Version != "":
		out.Fields = []dcos.FieldError{{Path: "/version", Rule: missing.Error()}}
	case errors.As(err, &missing):
		out.Fields = []dcos.FieldError{{Path: "/package", Rule: missing.Error()}}
	case errors.As(err, &mismatch):
		for _, f := range mismatch.Violations {
			out.Fields = append(out.Fields, dcos.FieldError{Path: "/options" + f.Path, Rule: f.Rule})
		}
	case errors.As(err, new(*dcos.InvalidFields)): // they are those of its app
		return fmt.Errorf("%w: %s", dcos.ErrInvalid, apiErrorOf(err).message)
	default:
		return err
	}
	return out
}

// definer makes the definition of one package.
type definer struct {
	*server
	request *request
	view    state.View
	want    apply.Package
	stored  state.Definition
}

func (d *definer) define() (state.Definition, error) {
	if d.stored = d.view.Definition(state.Target{Kind: state.KindService, ID: d.want.ID}); d.stored.Service == nil {
		d.stored = d.view.Definition(state.Target{Kind: state.KindApp, ID: d.want.ID})
	}
	p, err := d.wanted()
	if err != nil {
		return state.Definition{}, err
	}
	chosen, err := decodeOptions(d.want.Options)
	if err != nil {
		return state.Definition{}, err
	}
	dropNulls(chosen)
	p.QuoteTexts(chosen)
	isService := p.IsService(d.want.Options) || p.Service != "" && d.stored.Service != nil
	switch {
	case isService && d.stored.App != nil && p.Marathon != nil:
		return state.Definition{}, errOtherForm(p, d.want.ID)
	case d.stored.Package != nil && isService != (d.stored.Service != nil):
		return state.Definition{}, fmt.Errorf("%w: %s %s and the version that %s has are not both single apps or both services: take another id", dcos.ErrInvalid, p.Name, p.Version, d.want.ID)
	case isService:
		return d.service(p, chosen)
	}
	return d.app(p, chosen)
}

// wanted returns the release that is asked for. One that is installed needs no repository.
func (d *definer) wanted() (*catalog.Package, error) {
	row := d.stored.Package
	switch {
	case d.stored.Target().ID == "":
		return d.newRelease()
	case row == nil:
		return nil, fmt.Errorf("%w: %s exists and is no package: take another id, or remove it first", dcos.ErrConflict, d.want.ID)
	case row.Name != d.want.Name:
		return nil, fmt.Errorf("%w: %s is installed from the package %s: take another id, or uninstall it first", dcos.ErrConflict, d.want.ID, row.Name)
	}
	_, from, err := one(d.view, &client.PackageRequest{AppID: string(d.want.ID)})
	if err != nil {
		return nil, err
	}
	if cmp.Or(d.want.Version, row.Version) == row.Version {
		return from.Until(d.request.patience()), nil
	}
	to, err := d.requested(d.request)
	if err == nil && !mayChange(from, to) {
		err = fmt.Errorf("%w: %s cannot be changed from version %s to %s directly", dcos.ErrInvalid, row.Name, row.Version, to.Version)
	}
	return to, err
}

// isInstalled reports whether a release is installed with these options.
func (d *definer) isInstalled(p *catalog.Package, user []byte) bool {
	if d.stored.Package == nil || d.stored.Package.Version != p.Version {
		return false
	}
	had, _ := decodeOptions(d.stored.Package.Options) // both were decoded before
	has, _ := decodeOptions(user)
	dropNulls(had)
	p.QuoteTexts(had)
	return reflect.DeepEqual(had, has)
}

func (d *definer) app(p *catalog.Package, chosen map[string]any) (def state.Definition, err error) {
	user, err := json.Marshal(chosen)
	if err != nil {
		return def, err
	}
	if d.isInstalled(p, user) {
		d.warnOfHand(nil, "that stays until its options or version change")
		return d.stored, nil
	}
	if d.request.body.Options = user; p.Source == "" && d.stored.App != nil {
		p.Source = d.stored.App.Labels["DCOS_PACKAGE_SOURCE"]
	}
	doc, err := renderApp(d.request, p)
	if err != nil {
		return def, err
	}
	if err := d.checkNeeds(d.request.w, p, doc); err != nil {
		return def, err
	}
	how := api.Reading(d.view, false) // its mistakes are not the user's
	how.Stored = d.stored.App
	a, err := how.Parse("", doc)
	api.Warn(d.request.w, how.Warnings...)
	if err == nil && d.stored.App != nil {
		d.warnOfHand(&a, "this change resets that")
	}
	row := d.packageRow(p, d.want.ID, user)
	return state.Definition{App: &a, Package: &row}, err
}

// warnOfHand says what becomes of changes to the package's app; see byHand.
func (d *definer) warnOfHand(next *dcos.App, fate string) {
	if fields := byHand(d.view, d.request, d.stored.App, next); fields != "" {
		api.Warn(d.request.w, fmt.Sprintf("%s was changed by hand (%s), and %s: set it through the package's options", d.want.ID, fields, fate))
	}
}

func (d *definer) service(p *catalog.Package, chosen map[string]any) (def state.Definition, err error) {
	if err := d.addSecretOptions(p, chosen); err != nil {
		return def, err
	}
	set, err := d.settings(p, chosen)
	if err != nil {
		return def, err
	}
	if c := d.stored.Service; d.isInstalled(p, set.user) && reflect.DeepEqual(c.Secrets, set.config.Secrets) {
		return d.stored, nil
	}
	if def.Values, err = d.newValues(&set.config); err != nil {
		return def, err
	}
	var change state.Command
	if d.stored.Service == nil {
		change, err = service.Install(d.view, set.config, def.Values)
	} else {
		change, err = service.Configure(d.view, d.want.ID, set.config, def.Values)
	}
	if err != nil {
		return def, err
	}
	row := d.packageRow(p, d.want.ID, set.user)
	def.Service, def.Package = &set.config, &row
	forecast, err := scheduler.Try(d.view, d.State.Time(), withPackage(d.view, change, row))
	if err != nil {
		return def, err
	}
	return def, cmp.Or(errNoPlace(d.view, p, d.want.ID, &forecast), errLosesData(d.want.ID, &forecast))
}

// settings returns those of a service. One that was installed in its smallest form keeps that in
// the options that the document leaves out, even if the cluster has grown since.
func (d *definer) settings(p *catalog.Package, chosen map[string]any) (settings, error) {
	if d.stored.Service == nil {
		user, err := json.Marshal(chosen)
		if err != nil {
			return settings{}, err
		}
		set, err := d.newSettings(d.request, d.view, p, user, string(d.want.ID))
		api.Warn(d.request.w, set.notes()...)
		return set, err
	}
	doc, err := service.SmallOptions(p.Service)
	if err != nil {
		return settings{}, err
	}
	small, _ := decodeOptions(doc) // both were encoded from objects
	had, _ := decodeOptions(d.stored.Package.Options)
	keepShared(small, had)
	set, err := d.settingsOf(d.request, d.view, p, catalog.MergeOptions(small, chosen), d.stored.Service)
	set.config.Service = d.want.ID
	return set, err
}

// keepShared removes the options that others do not have with the same value.
func keepShared(options, others map[string]any) {
	for name, v := range options {
		below, isObject := v.(map[string]any)
		if other, ok := others[name].(map[string]any); ok && isObject {
			if keepShared(below, other); len(below) > 0 {
				continue
			}
		}
		if isObject || !reflect.DeepEqual(v, others[name]) {
			delete(options, name)
		}
	}
}

// errLosesData returns an error if a change of a service removes instances. A line that has gone
// from a file must not destroy their volumes.
func errLosesData(id dcos.AppID, f *scheduler.Forecast) error {
	var removed []string
	for _, one := range f.Services {
		for i := range one.Instances {
			if o := &one.Instances[i]; o.Wanted == 0 {
				removed = append(removed, strings.TrimPrefix(string(o.App), string(id)+"/"))
			}
		}
	}
	if len(removed) == 0 {
		return nil
	}
	return fmt.Errorf("%w: these options remove %s of %s with their data, which apply never does: shrink it with `dcos package update`, then apply again",
		dcos.ErrInvalid, strings.Join(removed, ", "), id)
}
