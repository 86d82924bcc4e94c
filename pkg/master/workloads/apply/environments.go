package apply

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
)

const maxLifetime = 365 * 24 * time.Hour

func checkEnvironment(r *client.Apply) error {
	switch name := cmp.Or(r.Source, &client.Source{}).Environment; {
	case name != "" && !dcos.ValidNetwork(name):
		return fmt.Errorf("%w: environment %.80q: expected up to 63 small letters, digits and dashes", dcos.ErrInvalid, name)
	case r.ExpireSeconds != 0 && (name == "" || r.Remove):
		return fmt.Errorf("%w: only an environment that is applied can expire: name one", dcos.ErrInvalid)
	case r.ExpireSeconds < 0 || r.ExpireSeconds > int64(maxLifetime.Seconds()):
		return fmt.Errorf("%w: an environment expires within a year, or never", dcos.ErrInvalid)
	}
	return nil
}

// guardEnvironments refuses to change what belongs to another environment. What was made by hand
// belongs to none. All may ask that a secret exists.
func (p *planner) guardEnvironments() {
	own := cmp.Or(p.request.Source, &client.Source{}).Environment
	for _, t := range p.things {
		m, _ := p.view.MadeBy(t.target)
		other := cmp.Or(m, &state.Made{}).Source.Environment
		_, _, coming := p.before.HeldBy(t.target)
		switch {
		case other == own, t.action == client.ApplyUnchanged, !coming && !present(p.before, t.target):
		case other == "":
			p.problem(t.at.field("/id"), "%s exists outside the environment %s: give each environment its own ids, as in /shop${DCOS_SUFFIX}/web", t.target, own)
		default:
			p.problem(t.at.field("/id"), "%s belongs to the environment %s: apply it with --environment %[2]s, or give each environment its own ids, as in /shop${DCOS_SUFFIX}/web", t.target, other)
		}
	}
}

// forgetDocuments turns a request into one for nothing, once its documents have told the places of its source.
func (p *planner) forgetDocuments() error {
	p.places = p.ownPlaces()
	if len(p.request.Documents) == 0 {
		p.places = nil
		for m := range p.view.Origins() {
			if p.namesake(m) && m.Target.Kind != state.KindSecret && !slices.Contains(p.places, m.Source.Place) {
				p.places = append(p.places, m.Source.Place)
			}
		}
		if len(p.places) > 1 {
			return fmt.Errorf("%w: %d folders named %q were applied: name the files of the one that you mean", dcos.ErrConflict, len(p.places), p.request.Source.Name)
		}
		p.places = append(p.places, p.request.Source.Place)
	}
	p.view, p.remarks, p.things, p.byID, p.secrets, p.tags = p.before, remarks{}, nil, nil, nil, nil
	return nil
}

// volumesOf returns the persistent volumes of what lies at or below an id.
func volumesOf(v state.View, id dcos.AppID) (all []string) {
	for vol := range v.Volumes() {
		if r, ok := v.Reservation(vol.Reservation); ok && !vol.Dropped && r.App.Within(id) {
			all = append(all, string(vol.ID))
		}
	}
	return all
}

func keptVolumes(v state.View, t state.Target) string {
	if all := volumesOf(v, t.ID); len(all) > 0 && t.Kind != state.KindGroup {
		return "keeps its volumes: " + strings.Join(all, ", ")
	}
	return ""
}

// Environments returns the rows of the apps, jobs and services that each source has made.
func Environments(v state.View) [][]state.Made {
	return bySource(v, func(m *state.Made) bool { return m.Target.Kind != state.KindSecret && present(v, m.Target) })
}

func bySource(v state.View, take func(*state.Made) bool) [][]state.Made {
	all := map[state.Source][]state.Made{}
	for m := range v.Origins() {
		if take(m) {
			all[m.Source] = append(all[m.Source], *m)
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b []state.Made) int { return cmp.Compare(fmt.Sprint(a[0].Source), fmt.Sprint(b[0].Source)) })
}

// Expire returns the commands that remove expired environments, and when to ask again; 0 means never.
// An apply that comes between makes them fail. Volumes stay, and so do the secrets that may unlock them.
func Expire(v state.View, now dcos.Time) (cmds []state.Command, next dcos.Time) {
	const again = 10 * time.Second
	for _, rows := range bySource(v, func(m *state.Made) bool { return m.Expires != 0 }) {
		at := slices.MaxFunc(rows, func(a, b state.Made) int { return cmp.Compare(a.Expires, b.Expires) }).Expires
		if at <= now {
			cmds, at = append(cmds, expire(v, rows)...), now.Add(again)
		}
		next = min(cmp.Or(next, at), at)
	}
	return cmds, next
}

func expire(v state.View, rows []state.Made) []state.Command {
	record, w := state.RecordSource{Source: rows[0].Source}, group.Wanted{Force: true}
	for _, m := range rows {
		_, action, held := v.HeldBy(m.Target)
		if held && action.Verb == state.VerbRemove {
			return nil
		} else if held || m.Target.Kind != state.KindSecret && present(v, m.Target) {
			record.Pruned, w.Remove = append(record.Pruned, m), append(w.Remove, m.Target)
		}
	}
	if len(w.Remove) > 0 {
		steps, _ := group.Make(v, w) // it refuses no removal
		return []state.Command{state.All{Commands: []state.Command{record, steps.Start}}}
	}
	var all state.All
	users := v.SecretUsers()
	for _, m := range rows {
		id := dcos.SecretID(m.Target.ID)
		if !present(v, m.Target) {
			record.Gone = append(record.Gone, m)
		} else if len(users[id])+len(volumesOf(v, dcos.AppID(path.Dir(string(id))))) > 0 {
			record.Renewed = append(record.Renewed, m)
		} else {
			record.Gone, all.Commands = append(record.Gone, m), append(all.Commands, state.RemoveSecret{ID: id})
		}
	}
	all.Commands = append(all.Commands, record)
	return []state.Command{all}
}
