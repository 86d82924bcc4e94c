package monitoring

import (
	"slices"
	"sort"
	"strings"

	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/api/v1/traffic"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// ownProblems returns the problems in a scope, worst first. They are found anew and not picked
// from the cluster's, where one row may have the names and errors of several teams.
func (s *server) ownProblems(v state.View, known *census, scope dcos.Scope, now dcos.Time) []client.Attention {
	own := *known
	own.partial, own.troubles = true, nil
	for _, root := range scope {
		all := known.troubles // by id
		i := sort.Search(len(all), func(i int) bool { return all[i].Row.App.ID >= root })
		for ; i < len(all) && strings.HasPrefix(string(all[i].Row.App.ID), string(root)); i++ {
			if all[i].Row.App.ID.Within(root) {
				own.troubles = append(own.troubles, all[i])
			}
		}
	}
	if known.pools && len(own.troubles) > 0 {
		own.unrented = map[string]bool{}
		all, _ := s.status.attention(v, known, now)
		for i := range all {
			if all[i].Kind == problem.NoRoom {
				for _, id := range all[i].IDs {
					own.unrented[id] = true
				}
			}
		}
	}
	v = v.Within(scope)
	rows := slices.Concat(serviceAttention(v, &own, now), s.refusalAttention(v), traffic.HeldAttention(s.Traffic, v, now))
	if len(known.routes) > 0 {
		rows = append(rows, traffic.RouteAttention(v)...)
	}
	return worstFirst(slices.DeleteFunc(rows, func(r client.Attention) bool {
		return slices.ContainsFunc(r.IDs, func(id string) bool { return !scope.Has(dcos.AppID(id)) })
	}))
}

// statusFor returns the status that a user gets.
func (s *server) statusFor(v state.View, who present.Sight) client.ClusterStatus {
	v = v.Within(dcos.NewScope("/")) // all users share the census
	if who.Cluster {
		return s.clusterStatus(v, who)
	}
	return s.ownStatus(v, who.Apps)
}

// ownStatus is clusterStatus for a user who may read apps, but not the cluster.
func (s *server) ownStatus(v state.View, scope dcos.Scope) client.ClusterStatus {
	now, known := s.State.Time(), s.status.at(v)
	all := &known.status
	out := client.ClusterStatus{
		ID: all.ID, Name: all.Name, Level: all.Level, Index: all.Index, Version: s.Version.Version, Partial: true,
		Masters: []client.MasterStatus{}, Nodes: map[string]int{}, Tasks: map[string]int{}, TaskStatus: map[string]int{}, Problems: []string{},
	}
	own := v.Within(scope)
	var sum resource.Set
	for row := range own.Apps() {
		if !row.Deleting {
			out.Apps++
		}
		took, _ := present.Reserved(own, row.App.ID)
		sum = present.PlusWithoutPorts(sum, took)
		countTasks(own, row.App.ID, &out)
	}
	countUnlisted(own, &out)
	out.Allocated = present.Resources(sum)
	rows := s.ownProblems(v, known, scope, now)
	if s.Leader() == 0 || s.Refuses() != nil {
		rows = slices.Insert(rows, 0, client.Attention{
			Severity: "bad", Kind: problem.ChangesRefused, Of: "cluster", IDs: []string{}, Title: "Changes are refused",
			Cause: "The masters have a problem. Running tasks continue.", Act: "Tell an operator if it persists.",
		})
	}
	out.Attention = forPeople(v, rows, now, true)
	for i := range out.Attention {
		out.Problems = append(out.Problems, out.Attention[i].Title)
	}
	out.Headline = headline(&out)
	return out
}
