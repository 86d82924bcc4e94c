package v1

import (
	"slices"
	"sort"
	"strings"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// sight is what a user may read of the cluster's status.
type sight struct {
	apps                         dcos.Scope
	cluster, nodes, certificates bool
}

func seenBy(p auth.Principal) sight {
	reads := func(path string) bool { return auth.Allow(p, need(path, auth.ActionRead)) == nil }
	return sight{
		apps:    auth.ScopeOf(p, need(auth.AppsPath, auth.ActionRead)),
		cluster: reads("/cluster"), nodes: reads("/nodes"), certificates: reads("/certificates"),
	}
}

// sees reports whether the user may read all things of a kind. An unknown kind needs every grant.
func (who sight) sees(of string) bool {
	switch of {
	case "service", ofJob, ofRun, ofGroup, ofFramework:
		return who.apps.All()
	case "node", ofPool:
		return who.nodes
	case problem.Certificate:
		return who.certificates
	case "cluster", "master", problem.Receiver:
		return who.cluster
	}
	return who.cluster && who.nodes && who.certificates && who.apps.All()
}

// ownProblems returns the problems in a scope, worst first. They are found anew and not picked
// from the cluster's, where one row may have the names and errors of several teams.
func (s *server) ownProblems(v state.View, known *census, scope dcos.Scope, now dcos.Time) []client.Attention {
	own := *known
	own.partial, own.troubles = true, nil
	for _, root := range scope {
		all := known.troubles // by id
		i := sort.Search(len(all), func(i int) bool { return all[i].row.App.ID >= root })
		for ; i < len(all) && strings.HasPrefix(string(all[i].row.App.ID), string(root)); i++ {
			if all[i].row.App.ID.Within(root) {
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
	rows := slices.Concat(serviceAttention(v, &own, now), s.refusalAttention(v), s.Traffic.heldAttention(v, now))
	if len(known.routes) > 0 {
		rows = append(rows, routeAttention(v)...)
	}
	return worstFirst(slices.DeleteFunc(rows, func(r client.Attention) bool {
		return slices.ContainsFunc(r.IDs, func(id string) bool { return !scope.Has(dcos.AppID(id)) })
	}))
}

// statusFor returns the status that a user gets.
func (s *server) statusFor(v state.View, who sight) client.ClusterStatus {
	v = v.Within(dcos.NewScope("/")) // all users share the census
	if who.cluster {
		return s.clusterStatus(v, who)
	}
	return s.ownStatus(v, who.apps)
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
		took, _ := reserved(own, row.App.ID)
		sum = plusWithoutPorts(sum, took)
		countTasks(own, row.App.ID, &out)
	}
	countUnlisted(own, &out)
	out.Allocated = resources(sum)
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
