package data

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// surveyAttention returns what restored masters cannot settle about volumes by themselves.
func surveyAttention(v state.View) (out []client.Attention) {
	if v.Restored() == 0 {
		return nil
	}
	add := func(of string, ids, names []string, title, act, command string) {
		if len(ids) > 0 {
			out = append(out, client.Attention{
				Severity: "warn", Kind: problem.Backup, Of: of, Count: len(ids), IDs: ids[:min(len(ids), present.MaxNamed)],
				Title: title, Cause: "The masters were restored. This concerns " + english.First(8, names) + ".", Act: act, Command: command,
			})
		}
	}
	missing, found := appsWith(v, dcos.VolumeMissing), appsWith(v, dcos.VolumeFound)
	add("service", missing, missing, "Volumes are no longer on their nodes", "Start the agents that have them now, or destroy them to start empty.", "dcos volume list")
	act := "They may hold the newest data. Add their apps, or scale them up."
	if older := leftBehind(v, found); len(older) > 0 {
		act += " Copy what you need from those that a later volume has replaced, and destroy them: " + english.First(8, older) + "."
	}
	add("service", found, found, "Volumes were found that no instance uses", act, "dcos volume list")
	if v != v.Whole() { // machines are no team's business
		return out
	}
	var ids, names []string
	for n := range v.Nodes() {
		if r, rented := v.RentalOfNode(n.ID); state.Awaited(n) || rented && v.Unsurveyed(r) || n.Survey != dcos.Surveyed && n.Schedulable() {
			ids, names = append(ids, string(n.ID)), append(names, n.Hostname)
		}
	}
	add("node", ids, names, "Nodes have not told which volumes they have",
		"New volumes may wait, and rented machines stay. Start or upgrade their agents and mount their disks, or decommission them.", "dcos node list")
	ids, names = nil, nil
	for p := range v.Pools() {
		for r := range v.RentalsOf(p.Name) {
			if _, joined := v.NodeOfRental(r); !joined && r.Instance != "" && v.Unsurveyed(r) {
				ids, names = append(ids, p.Name), append(names, r.Instance)
			}
		}
	}
	add("pool", slices.Compact(ids), names, "Rented machines may hold unknown volumes", "Unless they join, copy what you need and end them at the provider.", "dcos pool list")
	return out
}

// appsWith returns the sorted apps that have a volume with a finding.
func appsWith(v state.View, f dcos.Finding) (ids []string) {
	for vol := range v.Volumes() {
		if vol.Finding.Has(f) && !vol.Dropped {
			r, _ := v.Reservation(vol.Reservation) // every volume has one
			ids = append(ids, string(r.App))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// leftBehind returns a volume of each home of some apps that no instance will get.
func leftBehind(v state.View, apps []string) (ids []string) {
	for _, app := range apps {
		homes := v.Homes(dcos.AppID(app))
		for r := range v.ReservationsOf(dcos.AppID(app)) {
			if h := v.HomeIn(r); h.Has(dcos.VolumeFound) && !slices.ContainsFunc(homes, func(o state.Home) bool { return o.ID == r.ID }) {
				ids = append(ids, string(h.Volumes[0].ID))
			}
		}
	}
	return ids
}

// AwaitsSurvey reports whether surveyAttention names what the instances of an app wait for.
func AwaitsSurvey(v state.View, a *dcos.App) bool {
	return v.Restored() != 0 && a.Resident() &&
		(v == v.Whole() && v.MayHaveNewer(a.ID, nil) != nil || slices.ContainsFunc(v.Homes(a.ID), func(h state.Home) bool { return h.Has(dcos.VolumeMissing) }))
}
