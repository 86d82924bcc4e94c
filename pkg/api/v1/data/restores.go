package data

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/data/recovery"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) restores(w http.ResponseWriter, r *http.Request) error {
	id := func(r client.Restore) string { return r.ID }
	return endpoint.Page(s.Server, w, r, restoreRows, id, func(_ state.View, r client.Restore) client.Restore { return r }, map[string]api.Column[client.Restore]{"id": endpoint.Text(id)})
}

func restoreRows(v state.View) iter.Seq[client.Restore] {
	var rows []client.Restore
	for id, from := range v.Restores() {
		rows = append(rows, restoreRow(v, id, from))
	}
	slices.SortFunc(rows, func(a, b client.Restore) int { return cmp.Compare(a.ID, b.ID) })
	return slices.Values(rows)
}

func restoreRow(v state.View, id dcos.AppID, from *dcos.BackupSource) client.Restore {
	out := client.Restore{ID: string(id), From: from.Place.URL, Name: from.Name, Problem: recovery.Problem(v, id)}
	if from.At != 0 {
		out.At = from.At.String()
	}
	return out
}

func (s *server) cancelRestore(w http.ResponseWriter, r *http.Request) error {
	return s.changeBackups(w, r, r.PathValue("id"), http.StatusNoContent, func(v state.View, id dcos.AppID, c *backupChange) (err error) {
		waiting := slices.DeleteFunc(v.RefillsOf(id), func(r *dcos.Refill) bool { return r.FilledAt != 0 })
		c.cmds, err = backups.GiveUp(v, id)
		c.would = []string{fmt.Sprintf("let %s of %s start with empty volumes, in place of the data in its backup", english.Count(len(waiting), "instance"), id)}
		return err
	})
}

// restorePlan is a request for a restore, with what it refers to.
type restorePlan struct {
	client.RestoreRequest
	id     dcos.AppID
	source dcos.BackupSource
	// series and backup are zero if the cluster does not list the backup.
	series dcos.BackupSeries
	backup dcos.Backup
}

func (s *server) restore(w http.ResponseWriter, r *http.Request) error {
	var in client.RestoreRequest
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	if in.As == "" {
		return fmt.Errorf("%w: as: a restore needs the id of a new service or app", dcos.ErrInvalid)
	}
	key, err := s.recoveryKey(in.RecoveryKey, false)
	if err != nil {
		return err
	}
	return s.changeBackups(w, r, in.As, http.StatusCreated, func(v state.View, id dcos.AppID, c *backupChange) (err error) {
		p := restorePlan{RestoreRequest: in, id: id}
		if err := p.find(v, s.State.Time()); err != nil {
			return err
		}
		if p.Of == "" { // even the cluster's own key must be shown, since the folder may be anybody's
			p.source.Place.Key = key.ID
		}
		if of := p.series.Of; of != "" { // its data is worth as much as a shell in its tasks
			if err := auth.Allow(api.PrincipalOf(r.Context()), endpoint.Need(auth.AppsPath, auth.ActionExec).On(of)); err != nil {
				return fmt.Errorf("restore the data of %s: %w", of, err)
			}
		}
		if err := cmp.Or(s.State.MayReachBackups(r, v, p.source.Place), backups.CheckPlace(v, p.source.Place, id)); err != nil {
			return err
		}
		_, isService := v.Service(id)
		_, isApp := v.App(id)
		var warnings []string
		what := "create"
		switch asApp := len(p.App) > 0 || p.series.App != nil; {
		case p.series.Of == id && p.Name != "" && len(p.App)+len(p.At) == 0 && slices.ContainsFunc(v.RefillsOf(id), backups.Stuck):
			what = "fill the waiting volumes of"
			c.cmds, err = backups.FallBack(v, id, p.source, p.backup.Instances)
		case isService || isApp || hasVolumesBelow(v, id) || len(v.RefillsOf(id)) > 0:
			return fmt.Errorf("%w: %s exists or has left volumes, and a restore overwrites nothing: take another id", dcos.ErrConflict, id)
		case asApp == (p.Package != "" || p.series.Package != nil), asApp && len(p.Options)+len(p.PackageVersion) > 0:
			return fmt.Errorf("%w: a service's backup needs a package and takes options, and one of volumes needs an app: give one of the two", dcos.ErrInvalid)
		case asApp:
			c.cmds, warnings, err = s.restoreApp(r, v, &p)
		default:
			c.cmds, warnings, err = s.restoreService(r, v, &p)
		}
		if key.ID != "" {
			c.cmds = append(c.cmds, key)
		}
		w.Header().Del("Warning") // of an earlier attempt
		api.Warn(w, append(warnings, p.doubts()...)...)
		c.would, c.answer = []string{fmt.Sprintf("%s %s with the data of backup %s in %s", what, id, p.source.Name, p.source.Place.URL)}, restoreRow(v, id, &p.source)
		return err
	})
}

// doubts returns warnings about the backup that was chosen for a request that names none.
func (p *restorePlan) doubts() []string {
	if p.Name != "" {
		return nil
	}
	notes := backups.Notes(&p.series)
	if p.source.Before != 0 {
		notes = append(notes, "if its folder has newer backups than "+p.source.Name+", the newest is restored in its place")
	}
	return notes
}

// hasVolumesBelow reports whether a new app or service with an id could get volumes that exist.
func hasVolumesBelow(v state.View, id dcos.AppID) bool {
	for vol := range v.Volumes() {
		if r, ok := v.Reservation(vol.Reservation); ok && !vol.Dropped && r.App != "" && state.Within(r.App, id) {
			return true
		}
	}
	return false
}

// find finds the backup that the request means.
func (p *restorePlan) find(v state.View, now dcos.Time) (err error) {
	if p.At != "" {
		at, err := time.Parse(time.RFC3339Nano, p.At)
		if p.source.At = dcos.TimeOf(at); err != nil || p.source.At <= 0 || p.source.At > now {
			return fmt.Errorf("%w: at: got %.64q, expected a time in the past such as 2026-01-31T14:30:00Z", dcos.ErrInvalid, p.At)
		}
	}
	given, err := BackupPlace(p.From)
	switch {
	case err != nil:
		return err
	case (p.Of == "") == (given.URL == ""):
		return fmt.Errorf("%w: name either the service or app whose backup is to be restored, or the folder of its backups", dcos.ErrInvalid)
	case p.Of == "":
		p.source.Place, p.source.Name = given, p.Name
		return backups.CheckName(p.Name, p.source.At)
	}
	of, err := dcos.ParseAppID(p.Of)
	if err != nil {
		return err
	}
	series, backup, err := backups.Choose(v, of, p.Name, p.source.At)
	if err != nil {
		return err
	}
	p.series, p.backup, p.source.Name, p.source.Place = *series, backup, backup.Name, series.Place().With(given)
	if p.Name == "" && p.source.At == 0 {
		p.source.Before = series.Before()
	}
	return nil
}

func (s *server) restoreService(r *http.Request, v state.View, p *restorePlan) ([]state.Command, []string, error) {
	if err := endpoint.MayChangePackage(r, p.id); err != nil || s.Packages == nil {
		return nil, nil, cmp.Or(err, fmt.Errorf("%w: this master has no packages", dcos.ErrUnavailable))
	}
	old := cmp.Or(p.series.Package, &dcos.Package{Name: p.Package})
	if cmp.Or(p.Package, old.Name) != old.Name {
		return nil, nil, fmt.Errorf("%w: backup %s is one of the package %s: name no other", dcos.ErrInvalid, p.source.Name, old.Name)
	}
	before, _ := jsonObject("options", old.Options) // they were accepted
	given, err := jsonObject("options", p.Options)
	if err != nil {
		return nil, nil, err
	}
	if own, _ := before["service"].(map[string]any); own["name"] != nil {
		own["name"] = string(p.id[1:])
	}
	want := apply.Package{ID: p.id, Name: old.Name, Version: cmp.Or(p.PackageVersion, old.Version)}
	if want.Options, err = json.Marshal(catalog.MergeOptions(before, given)); err != nil {
		return nil, nil, err
	}
	if v.HasOrigin(&p.series) {
		want.Like = p.series.Of
	}
	def, warnings, err := s.Packages(r, v, want)
	switch {
	case err != nil:
		return nil, nil, err
	case def.Service == nil:
		return nil, nil, fmt.Errorf("%w: the package %s is a single app: give its definition instead", dcos.ErrInvalid, want.Name)
	case want.Like == "":
		warnings = append(warnings, "secret options of the old service, such as passwords, are not in its backups: give them again if it had any")
	}
	if d, err := service.Open(def.Service); err == nil && d.KeepsLogs() && p.Name != "" {
		p.source.At = cmp.Or(p.source.At, backups.Began(p.backup.Name)) // which stands for the backup itself, without later logs
	}
	def.Service.Restore = &p.source
	install, err := service.Install(v, *def.Service, def.Values)
	cmds := state.Effects(install)
	if _, stale := v.Package(p.id); stale {
		cmds = append(cmds, state.RemovePackage{App: p.id})
	}
	return append(cmds, state.PutPackage{Package: *def.Package}), warnings, err
}

func (s *server) restoreApp(r *http.Request, v state.View, p *restorePlan) (_ []state.Command, warnings []string, err error) {
	var a dcos.App
	if len(p.App) == 0 {
		a = backups.CopyOf(p.series.App, p.id, cmp.Or(p.backup.Instances, p.series.App.Instances))
		if a.SoleWriter() && v.HasOrigin(&p.series) {
			return nil, nil, fmt.Errorf("%w: the copy would take the network volume of %s when that restarts: give it a definition of its own with --app", dcos.ErrConflict, p.series.Of)
		}
	} else if a, warnings, err = readRestoredApp(v, p.id, p.App); err != nil {
		return nil, nil, err
	}
	if n := p.backup.Instances; n != 0 && n != a.Instances && p.source.Before == 0 {
		return nil, nil, fmt.Errorf("%w: backup %s has the volumes of %s: give the app as many", dcos.ErrInvalid, p.source.Name, english.Count(int(n), "instance"))
	}
	if p.backup.Changed {
		warnings = append(warnings, "files changed while backup "+p.source.Name+" was made, so they may not fit together")
	}
	cmd, err := backups.RestoreVolumes(v, s.State.Time(), &a, p.source)
	return state.Effects(cmd), warnings, cmp.Or(s.State.Admit(r, v, state.PutApp{App: a}), err)
}

// readRestoredApp reads the definition of an app or pod, and gives it an id.
func readRestoredApp(v state.View, id dcos.AppID, doc []byte) (a dcos.App, warnings []string, _ error) {
	fields, err := jsonObject("app", doc)
	if err != nil {
		return a, nil, err
	}
	fields["id"] = id
	if doc, err = json.Marshal(fields); err != nil {
		return a, nil, err
	}
	how := api.Reading(v, false)
	if fields["containers"] != nil {
		a, err = how.ParsePod(doc)
	} else {
		a, err = how.Parse("", doc)
	}
	return a, how.Warnings, err
}

// jsonObject decodes a field that may be left out. Numbers keep their notation.
func jsonObject(field string, doc []byte) (map[string]any, error) {
	out, d := map[string]any{}, json.NewDecoder(bytes.NewReader(doc))
	if d.UseNumber(); len(doc) > 0 && (d.Decode(&out) != nil || out == nil) {
		return map[string]any{}, fmt.Errorf("%w: %s: expected a JSON object", dcos.ErrInvalid, field)
	}
	return out, nil
}
