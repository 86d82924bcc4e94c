package scheduling

import (
	"cmp"
	"fmt"
	"iter"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) roles(w http.ResponseWriter, r *http.Request) error {
	own := auth.ScopeOf(api.PrincipalOf(r.Context()), endpoint.Need(auth.RolesPath, auth.ActionRead))
	all := func(v state.View) iter.Seq[share.Standing] {
		return slices.Values(slices.DeleteFunc(share.Standings(v), func(s share.Standing) bool { return !own.Has("/" + dcos.AppID(s.ID)) }))
	}
	// Names of apps and frameworks are for those who may list them.
	named := auth.Allow(api.PrincipalOf(r.Context()), endpoint.Need("/apps", auth.ActionRead)) == nil
	row := func(_ state.View, s share.Standing) client.Role { return roleRow(&s, named) }
	return endpoint.Page(s.Server, w, r, all, func(s share.Standing) string { return string(s.ID) }, row, map[string]api.Column[client.Role]{
		"id": endpoint.Text(func(r client.Role) string { return r.ID }),
	})
}

// maxWaitingNamed is how many waiting apps and runs a role names.
const maxWaitingNamed = 20

func roleRow(s *share.Standing, named bool) client.Role {
	out := client.Role{
		ID: string(s.ID), Implicit: s.Info == nil, Weight: s.Weight, Share: s.Share, FairShare: s.Fair,
		Consumed: present.Resources(s.Consumed), Reserved: present.Resources(s.Reserved), Kept: present.Resources(s.Kept), WaitingTasks: s.Tasks, Waiting: present.Resources(s.Need),
	}
	if s.Info != nil {
		out.Guarantee, out.Limit = present.Resources(s.Info.Quota.Guarantee), LimitOf(s.Info.Quota.Limit)
	}
	if !named || len(s.Frameworks)+len(s.Apps) == 0 {
		return out
	}
	out.Work = &client.RoleWork{}
	for _, f := range s.Frameworks {
		out.Work.Frameworks = append(out.Work.Frameworks, client.RoleFramework{ID: string(f.ID), Name: f.Name})
	}
	for _, id := range s.Apps[:min(len(s.Apps), maxWaitingNamed)] {
		out.Work.Waiting = append(out.Work.Waiting, string(id))
	}
	return out
}

// settingWords describes a weight, in thousandths, and a quota.
func settingWords(weight uint32, q dcos.Quota) string {
	guarantee := "no guarantee"
	if !q.Guarantee.IsZero() {
		guarantee = "a guarantee of " + q.Guarantee.String()
	}
	return fmt.Sprintf("weight %s, %s and %s", resource.Scalar(cmp.Or(weight, 1000)), guarantee, LimitWords(q))
}

// LimitWords describes the limit of a quota.
func LimitWords(q dcos.Quota) string {
	var limits []string
	for i, most := range limitAmounts(q.Limit) {
		if most != nil {
			limits = append(limits, fmt.Sprintf("%s:%s", roleUnits[i].kind, most))
		}
	}
	if len(limits) > 0 {
		return "a limit of " + strings.Join(limits, "; ")
	}
	return "no limit"
}

// LimitOf shows one limit of a quota.
func LimitOf(l resource.Limit) client.Limit {
	out := client.Limit{GPUs: l.GPUs}
	for _, f := range []struct {
		from *resource.Scalar
		to   **float64
	}{{l.CPUs, &out.CPUs}, {l.Mem, &out.Mem}, {l.Disk, &out.Disk}} {
		if f.from != nil {
			n := f.from.Float()
			*f.to = &n
		}
	}
	return out
}

// putRole creates a role or replaces its weight, limit and guarantee.
func (s *server) putRole(w http.ResponseWriter, r *http.Request) error {
	var in client.RoleSettings
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	id, err := dcos.ParseRoleID(r.PathValue("role"))
	if err != nil {
		return err
	}
	quota, weight, err := QuotaOf(in)
	if err != nil {
		return fmt.Errorf("role %s: %w", id, err)
	}
	if err := s.State.Try(r, state.PutRole{Role: id, Weight: weight}); err != nil { // alone, its error is in the user's words
		return err
	}
	would, force := fmt.Sprintf("create role %s with %s", id, settingWords(weight, quota)), in.Force
	if old, ok := s.State.Feed.View().Role(id); ok {
		would = fmt.Sprintf("give role %s %s; it has %s", id, settingWords(weight, quota), settingWords(old.Weight, old.Quota))
		force = force || reflect.DeepEqual(old.Quota, quota) // what was forced once does not keep the weight from changing
	}
	return s.Change(w, r, state.All{Commands: []state.Command{
		state.PutRole{Role: id, Weight: weight}, state.PutQuota{Role: id, Quota: quota, Force: force},
	}}, would)
}

// QuotaOf reads the settings of a role.
func QuotaOf(in client.RoleSettings) (q dcos.Quota, weight uint32, err error) {
	scalar := func(name string, n float64) resource.Scalar {
		s, bad := resource.FromFloat(n)
		if bad != nil && err == nil {
			err = fmt.Errorf("%w: %s: %w", dcos.ErrInvalid, name, bad)
		}
		return s
	}
	optional := func(name string, n *float64) *resource.Scalar {
		if n == nil {
			return nil
		}
		s := scalar(name, *n)
		return &s
	}
	q.Limit = resource.Limit{
		CPUs: optional("limit.cpus", in.Limit.CPUs), Mem: optional("limit.mem", in.Limit.Mem), Disk: optional("limit.disk", in.Limit.Disk), GPUs: in.Limit.GPUs,
	}
	g := in.Guarantee
	q.Guarantee = resource.Set{CPUs: scalar("guarantee.cpus", g.CPUs), Mem: scalar("guarantee.mem", g.Mem), Disk: scalar("guarantee.disk", g.Disk), GPUs: g.GPUs}
	if g.Ports != "" {
		err = fmt.Errorf("%w: guarantee.ports: ports belong to nodes and cannot be guaranteed", dcos.ErrInvalid)
	}
	weightMilli := scalar("weight", in.Weight)
	if weightMilli > 1_000_000_000 && err == nil {
		err = fmt.Errorf("%w: weight %v, expected at most 1000000", dcos.ErrInvalid, in.Weight)
	}
	return q, uint32(weightMilli), err
}

func (s *server) removeRole(w http.ResponseWriter, r *http.Request) error {
	id := dcos.RoleID(r.PathValue("role"))
	would := fmt.Sprintf("remove role %s", id)
	if old, ok := s.State.Feed.View().Role(id); ok {
		would += ", which has " + settingWords(old.Weight, old.Quota)
	}
	return s.Change(w, r, state.RemoveRole{Role: id}, would)
}
