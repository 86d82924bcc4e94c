package cosmos

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// installService installs a package whose software runs in several pods. It refuses a
// service that has no place, before anything starts; a job only if it could never have one.
func (s *server) installService(r *request, p *catalog.Package) (any, error) {
	dryRun, err := api.DryRun(r.http)
	if err != nil {
		return nil, err
	}
	set, err := s.newSettings(r, s.State.Local(r.http), p, r.options(), r.body.AppID)
	if err != nil {
		return nil, err
	}
	values, err := s.newValues(&set.config)
	if err != nil {
		return nil, err
	}
	id := set.config.Service
	if err := api.MayReach(r.http, id); err != nil {
		return nil, errElsewhere(err)
	}
	var forecast scheduler.Forecast
	decide := func(v state.View) (state.Command, error) {
		if exists(v, id) {
			return nil, errServiceInstalled(v, id)
		}
		put, err := service.Install(v, set.config, values)
		if err != nil {
			return nil, err
		}
		all := withPackage(v, put, s.packageRow(p, id, set.user))
		if err := s.State.Admit(r.http, v, all); err != nil {
			return nil, err
		}
		forecast, err = s.tryInstall(v, p, id, all)
		return all, err
	}
	if dryRun {
		if _, err := decide(s.State.Local(r.http)); err != nil {
			return nil, err
		}
		out := client.DryRun{DryRun: true, Would: []string{fmt.Sprintf("install package %s %s as service %s", p.Name, p.Version, id)}}
		out.Would = slices.Concat(out.Would, set.notes(), newSecrets(s.State.Local(r.http), &set.config))
		addServices(&out, &forecast)
		return out, nil
	}
	if _, err := s.State.Decide(r.http, decide); err != nil {
		return nil, err
	}
	api.Warn(r.w, set.notes()...)
	// A package's notes know only the default name.
	const command = "dcos service endpoints "
	notes := strings.ReplaceAll(p.PostInstall, command+p.Name, command+strings.TrimPrefix(string(id), "/"))
	return client.PackageInstalled{PackageName: p.Name, PackageVersion: p.Version, AppID: string(id), PostInstallNotes: notes}, nil
}

// tryInstall returns what the installation of a service would do, or why it is refused.
func (s *server) tryInstall(v state.View, p *catalog.Package, id dcos.AppID, install state.Command) (scheduler.Forecast, error) {
	finite, m, err := scheduler.CheckQueue(v, s.State.Time(), id, install)
	if err != nil {
		return scheduler.Forecast{}, err
	}
	if m != nil {
		return scheduler.Forecast{}, noPlace(p, id, m.Placed, &placement.Outcome{App: m.Pod, Reasons: []string{m.Reason}, Changes: m.Changes})
	}
	f, err := scheduler.Try(v, s.State.Time(), install)
	if err != nil || finite {
		return f, err
	}
	return f, errNoPlace(v, p, id, &f)
}

// withPackage returns a command that also records the package, in place of an earlier
// record.
func withPackage(v state.View, change state.Command, row dcos.Package) state.All {
	all := state.All{}
	if more, ok := change.(state.All); ok {
		all.Commands = append(all.Commands, more.Commands...)
	} else {
		all.Commands = append(all.Commands, change)
	}
	if _, ok := v.Package(row.App); ok {
		all.Commands = append(all.Commands, state.RemovePackage{App: row.App})
	}
	all.Commands = append(all.Commands, state.PutPackage{Package: row})
	return all
}

func (s *server) packageRow(p *catalog.Package, id dcos.AppID, user []byte) dcos.Package {
	return dcos.Package{App: id, Name: p.Name, Version: p.Version, Release: p.Release, Options: user, Definition: p.Definition()}
}

// errNoPlace returns an error if an instance that does not exist yet fits on no node.
func errNoPlace(v state.View, p *catalog.Package, id dcos.AppID, f *scheduler.Forecast) error {
	if o, placed := f.Homeless(v); o != nil {
		return noPlace(p, id, placed, o)
	}
	return nil
}

// noPlace returns the error for an instance that fits nowhere after others were placed.
func noPlace(p *catalog.Package, id dcos.AppID, placed int, o *placement.Outcome) error {
	words := fmt.Sprintf("%s has no place for %s; %d of its instances have one", p.Name, strings.TrimPrefix(string(o.App), string(id)+"/"), placed)
	if len(o.Reasons) > 0 {
		words += ": " + strings.TrimPrefix(o.Reasons[0], "1: ")
	}
	if len(o.Changes) > 0 && !strings.Contains(words, o.Changes[0]) {
		words += "; smallest change that lets it run: " + o.Changes[0]
	}
	return &apiError{
		status: http.StatusConflict, typ: "ServiceHasNoPlace", message: words + ". Nothing was changed", kind: dcos.ErrConflict,
		data: map[string]any{"appId": string(id), "pod": string(o.App), "reasons": o.Reasons, "suggest": o.Changes},
	}
}

// addServices adds to the answer of a dry run which instances start, restart, stop and
// keep running.
func addServices(out *client.DryRun, f *scheduler.Forecast) {
	for _, one := range f.Services {
		var added, restarted, removed, kept []string
		for i := range one.Instances {
			o := &one.Instances[i]
			name := strings.TrimPrefix(string(o.App), string(one.Service)+"/")
			switch {
			case o.Wanted == 0:
				removed = append(removed, name)
			case o.Stopped > 0:
				restarted = append(restarted, name)
			case o.Kept > 0:
				kept = append(kept, name)
			default:
				added = append(added, name)
			}
		}
		say := func(what string, names []string) {
			if len(names) > 0 {
				out.Would = append(out.Would, what+": "+strings.Join(names, ", "))
			}
		}
		if one.Queued != "" {
			out.Would = append(out.Would, "start nothing yet: "+one.Queued)
		}
		say("start", added)
		say("restart, one at a time", restarted)
		say("remove, with their data", removed)
		say("keep running", kept)
		for i := range one.Instances {
			if o := &one.Instances[i]; o.Waiting > 0 {
				out.Would = append(out.Would, o.Sentences()...)
			}
		}
		var rows client.DryRun
		api.AddOutcomes(&rows, one.Instances)
		out.Apps = append(out.Apps, rows.Apps...)
	}
}

// renderService returns the pods that an installation would create, without their
// files.
func (s *server) renderService(r *request, p *catalog.Package) (any, error) {
	v := s.State.Local(r.http)
	set, err := s.newSettings(r, v, p, r.options(), r.body.AppID)
	if err != nil {
		return nil, err
	}
	values, err := s.newValues(&set.config)
	if err != nil {
		return nil, err
	}
	cmd, err := service.Install(v, set.config, values)
	if errors.Is(err, dcos.ErrConflict) { // it is installed: its ports and values are in use
		cmd, err = service.Configure(v, set.config.Service, set.config, values)
	}
	if err != nil {
		return nil, err
	}
	put, ok := cmd.(state.PutService)
	if !ok {
		return nil, fmt.Errorf("install %s: got %T, expected a service", p.Name, cmd)
	}
	def, err := service.Open(put.Add)
	if err != nil {
		return nil, err
	}
	pods, stop := []client.Pod{}, r.patience()
	for _, t := range def.Pods {
		for n := range t.Count {
			if err := stop(); err != nil {
				return nil, fmt.Errorf("render package %s: %w", p.Name, err)
			}
			pod, err := def.Pod(&put.Service, service.Instance{Member: dcos.Member{Service: put.Service.ID, Pod: t.Name, Index: n, Config: put.Add.Number}, Count: t.Count})
			if err != nil {
				return nil, err
			}
			pods = append(pods, app.RenderPod(&pod))
		}
	}
	return map[string]any{"marathonJson": map[string]any{"id": put.Service.ID, "pods": pods}}, nil
}
