package data

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/cron"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/data/coverage"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) addBackups(rt *endpoint.Router) {
	set := endpoint.Takes[client.BackupSettings, client.BackupSeries]("Turn the backups of a service or app on, or change them")
	rt.Get("backups", "/apps", s.backups, endpoint.Lists[client.BackupSeries]("List the backups, by service or app and target"))
	rt.Put("backups/{id...}", "/apps", s.setBackups, set)
	rt.Post("backups/{id...}", "/apps", s.startBackup, endpoint.Shows[client.BackupSeries]("Make a backup now"))
	rt.Delete("backups/{id...}", "/apps", s.stopBackups, endpoint.Does("Make no further backups", nil,
		endpoint.FlagParam("forget", "Instead, take stopped and orphaned backups off the list. Their data stays.")))
	rt.Post("backup-trials/{id...}", "/apps", s.tryBackup, endpoint.Shows[client.BackupSeries]("Restore the newest backup as a trial"))
	rt.Delete("restores/{id...}", "/apps", s.cancelRestore, endpoint.Does("Let the instances of an app that wait for a backup start empty", nil))
	rt.Get("restores", "/apps", s.restores, endpoint.Lists[client.Restore]("List the restores under way"))
	rt.Post("restores", "/apps", s.restore, endpoint.Creates[client.RestoreRequest, client.Restore]("Restore a backup into a new service or app"))
}

func (s *server) backups(w http.ResponseWriter, r *http.Request) error {
	return endpoint.Page(s.Server, w, r, state.View.AllSeries, func(b *dcos.BackupSeries) string { return b.ID }, endpoint.Bind(s.Server, seriesRow), map[string]api.Column[client.BackupSeries]{
		"id":    endpoint.Text(func(b client.BackupSeries) string { return b.ID }),
		"of":    endpoint.Text(func(b client.BackupSeries) string { return b.Of }),
		"state": endpoint.Text(func(b client.BackupSeries) string { return b.State }),
	})
}

// backupChange is a write about backups, with what it would do and its answer, which may be nil.
type backupChange struct {
	cmds   []state.Command
	would  []string
	answer any
}

// changeBackups carries out a write, or its dry run. The id is that of the service or app.
func (s *server) changeBackups(w http.ResponseWriter, r *http.Request, id string, status int, plan func(state.View, dcos.AppID, *backupChange) error) error {
	of, err := dcos.ParseAppID(id)
	if err != nil {
		return err
	}
	dry, err := api.DryRun(r)
	if err := cmp.Or(err, api.MayReach(r, of)); err != nil {
		return err
	}
	var c backupChange
	_, err = s.State.Decide(r, func(v state.View) (state.Command, error) {
		c = backupChange{}
		if err := plan(v, of, &c); err != nil {
			return nil, err
		}
		all := state.All{Commands: c.cmds}
		if !dry {
			return all, nil
		}
		_, res, _ := v.Try(s.State.Time(), all)
		return nil, cmp.Or(s.State.Admit(r, v, all), res.Err())
	})
	switch {
	case err != nil:
		return err
	case dry:
		return endpoint.DryRun(w, c.would...)
	case c.answer == nil:
		w.WriteHeader(status)
	default:
		api.WriteJSON(w, status, c.answer)
	}
	return nil
}

// BackupPlace reads where a request wants backups to go.
func BackupPlace(in client.BackupPlace) (p dcos.BackupPlace, err error) {
	p = dcos.BackupPlace{URL: cmp.Or(strings.TrimRight(in.URL, "/"), in.URL), Endpoint: strings.TrimRight(in.Endpoint, "/"), Region: in.Region, CA: in.CA}
	if in.Secret != "" {
		p.Secret, err = dcos.ParseSecretID(in.Secret)
	}
	return p, err
}

// backupSettings reads what a request wants of backups, and warns about its schedules.
func (s *server) backupSettings(w http.ResponseWriter, r *http.Request, in client.BackupSettings) (backups.Settings, error) {
	target, err := BackupPlace(in.Target)
	target.Within = backups.Within(target.URL, s.State.HostPaths)
	api.Warn(w, append(cron.Warnings(in.Schedule), cron.Warnings(in.Rules.Trials)...)...)
	return backups.Settings{
		Target: target, Schedule: in.Schedule, Keep: in.Keep, Before: in.Before, After: in.After, TrialStart: in.TrialStart,
		Days: in.Rules.KeepDaily, Weeks: in.Rules.KeepWeekly, Months: in.Rules.KeepMonthly, Trials: in.Rules.Trials,
	}, cmp.Or(err, api.MayKnowSecret(r, target.Secret))
}

func rulesRow(r *dcos.BackupRules) client.BackupRules {
	if r == nil {
		return client.BackupRules{}
	}
	return client.BackupRules{KeepDaily: new(int(r.Days)), KeepWeekly: new(int(r.Weeks)), KeepMonthly: new(int(r.Months)), Trials: r.Trials}
}

// lossWords names the backups of a series that go, of which there must be some.
func lossWords(b *dcos.BackupSeries, going []string) string {
	last := going[len(going)-1]
	if stay := slices.IndexFunc(b.Backups, func(o dcos.Backup) bool { return o.Name == last }) + 1 - len(going); stay > 0 {
		return fmt.Sprintf("backups from %s to %s that no rule keeps", going[0], last)
	}
	return "backups up to " + last
}

func (s *server) setBackups(w http.ResponseWriter, r *http.Request) error {
	var in client.BackupSettings
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	want, err := s.backupSettings(w, r, in)
	if err != nil {
		return err
	}
	var random [5]byte
	if _, err := io.ReadFull(s.Random, random[:]); err != nil {
		return fmt.Errorf("name the folder of the backups: %w", err)
	}
	return s.changeBackups(w, r, r.PathValue("id"), http.StatusOK, func(v state.View, id dcos.AppID, c *backupChange) error {
		b, err := coverage.SetOne(v, s.State.Time(), id, want, hex.EncodeToString(random[:]))
		if err != nil {
			return err
		}
		if old := v.ActiveSeries(id); old != nil && old.ID != b.ID {
			c.stop(*old)
		}
		c.cmds, c.answer = append(c.cmds, state.PutBackups{Series: b, By: fmt.Sprintf("back up to %s, keep %d", b.Target.URL, b.Keep)}), seriesRow(s.Server, v, &b)
		c.would = append(c.would, fmt.Sprintf("back up %s to %s (schedule: %s) and keep %s", id, b.Target.URL, cmp.Or(b.Schedule, backups.Never), backups.PolicyOf(&b).Keeps()))
		if b.Hooks != nil {
			c.would = append(c.would, "run the commands before and after in each of its tasks")
			if err := auth.Allow(api.PrincipalOf(r.Context()), endpoint.Need(auth.AppsPath, auth.ActionExec).On(id)); err != nil {
				return fmt.Errorf("run commands around the backups of %s: %w", id, err)
			}
		}
		if going := backups.Going(v, &b, s.State.Time()); len(going) > 1 {
			loss := fmt.Sprintf("remove the %d %s after the next one", len(going), lossWords(&b, going))
			c.would = append(c.would, loss)
			api.Warn(w, "this will "+loss)
		}
		return cmp.Or(s.State.MayReachBackups(r, v, b.Place()), c.tellService(r, v, &b, new(b.Place())))
	})
}

func (c *backupChange) stop(b dcos.BackupSeries) {
	b.Stopped = true
	c.cmds = append(c.cmds, state.PutBackups{Series: b, By: "stop"})
	c.would = append(c.would, fmt.Sprintf("stop backing up %s to %s, and keep %s there", b.Of, b.Target.URL, english.Count(len(b.Backups), "backup")))
}

// tellService gives the place of its backups to a series' service, if it is of one.
func (c *backupChange) tellService(r *http.Request, v state.View, b *dcos.BackupSeries, place *dcos.BackupPlace) error {
	if b.App != nil {
		return nil
	}
	cmd, restarts, err := service.SetBackup(v, b.Of, place)
	if cmd != nil {
		c.cmds = append(c.cmds, cmd)
	}
	if restarts {
		c.would = append(c.would, "restart the instances that write logs to the target, one at a time")
	}
	return cmp.Or(endpoint.MayChangePackage(r, b.Of), err)
}

func activeSeries(v state.View, id dcos.AppID) (dcos.BackupSeries, error) {
	if b := v.ActiveSeries(id); b != nil {
		return *b, nil
	}
	return dcos.BackupSeries{}, fmt.Errorf("%w: %s is not being backed up: begin with `dcos backup set %[2]s --to TARGET`", dcos.ErrNotFound, id)
}

func (s *server) startBackup(w http.ResponseWriter, r *http.Request) error {
	return s.changeBackups(w, r, r.PathValue("id"), http.StatusOK, func(v state.View, id dcos.AppID, c *backupChange) error {
		b, err := activeSeries(v, id)
		if err != nil {
			return err
		}
		now := s.State.Time()
		b.Due = min(cmp.Or(b.Due, now), now)
		c.cmds, c.answer = []state.Command{state.PutBackups{Series: b, By: "back up now"}}, seriesRow(s.Server, v, &b)
		c.would = []string{fmt.Sprintf("back up %s to %s", id, b.Target.URL)}
		if going := backups.Going(v, &b, now); len(going) > 0 {
			c.would = append(c.would, "then remove the "+lossWords(&b, going))
		}
		if b.App == nil {
			return endpoint.MayChangePackage(r, id)
		}
		return nil
	})
}

func (s *server) stopBackups(w http.ResponseWriter, r *http.Request) error {
	forget, err := api.Flag(r.URL.Query(), "forget", false)
	if err != nil {
		return err
	}
	return s.changeBackups(w, r, r.PathValue("id"), http.StatusNoContent, func(v state.View, id dcos.AppID, c *backupChange) error {
		if forget {
			return c.forget(v, id)
		}
		b, err := activeSeries(v, id)
		if err != nil {
			return err
		}
		if b.Inherits {
			return fmt.Errorf("%w: %s is part of the cluster's backups: leave it out with `dcos backup cluster set --except %[2]s`", dcos.ErrConflict, id)
		}
		c.stop(b)
		return c.tellService(r, v, &b, nil)
	})
}

func (c *backupChange) forget(v state.View, id dcos.AppID) error {
	for b := range v.AllSeries() {
		if b.Of == id && b.Attempt == nil && backups.Trials(b).Present.Backup == "" && (b.Stopped || !v.HasOrigin(b)) {
			c.cmds = append(c.cmds, state.PutBackups{Series: *b, Remove: true, By: "forget " + b.Place().URL})
			c.would = append(c.would, fmt.Sprintf("forget %s, whose data stays in %s", english.Count(len(b.Backups), "backup"), b.Place().URL))
		}
	}
	if len(c.cmds) == 0 {
		return fmt.Errorf("%w: %s has no stopped or orphaned backups: see `dcos backup list`", dcos.ErrNotFound, id)
	}
	return nil
}

func seriesRow(s *endpoint.Server, v state.View, b *dcos.BackupSeries) client.BackupSeries {
	t := b.Target
	out := client.BackupSeries{
		ID: b.ID, Of: string(b.Of), Kind: backups.KindVolumes, Schedule: cmp.Or(b.Schedule, backups.Never), Keep: int(b.Keep), State: "idle",
		Target:  PlaceRow(t),
		Problem: b.Problem, Ended: b.Begun, Awaited: b.Begun, Backups: []client.Backup{}, Notes: backups.Notes(b),
		Rules: rulesRow(b.Rules), Encrypted: t.Key != "", Inherits: b.Inherits, Trial: trialsRow(v, b, s.State.Time()),
	}
	if b.Hooks != nil {
		out.Before, out.After = b.Hooks.Before, b.Hooks.After
	}
	if b.Package != nil {
		out.Kind = b.Package.Name
	}
	for _, one := range slices.Backward(b.Backups) {
		out.Backups = append(out.Backups, client.Backup{
			Name: one.Name, At: one.At.String(), Bytes: one.Bytes, Changed: one.Changed, Added: one.Added, Instant: string(one.Instant), PausedMillis: one.PausedMillis,
		})
	}
	switch {
	case b.Stopped:
		out.State = "stopped"
	case !v.HasOrigin(b):
		out.State = "orphaned"
	case b.Due > s.State.Time():
		out.NextAt = b.Due.String()
	case b.Due != 0:
		out.State, out.Why, out.Awaited = "waiting", backups.WhyWait(v, b, service.Backups{}), b.Begun+1
	}
	if b.Attempt != nil {
		out.State, out.Ended = "running", b.Begun-1
	}
	return out
}
