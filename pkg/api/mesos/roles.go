package mesos

import (
	"net/http"

	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/resource"
)

var (
	readRoles  = auth.Permission{Path: "/roles", Action: auth.ActionRead}
	writeRoles = auth.Permission{Path: "/roles", Action: auth.ActionWrite}
)

// roleCall returns how to answer a call about roles, weights or quota.
func roleCall(t masterpb.Call_Type) (operatorCall, bool) {
	switch t {
	case masterpb.Call_GET_ROLES:
		return operatorCall{need: readRoles, offers: true, read: (*server).getRoles}, true
	case masterpb.Call_GET_WEIGHTS:
		return operatorCall{need: readRoles, read: (*server).getWeights}, true
	case masterpb.Call_GET_QUOTA:
		return operatorCall{need: readRoles, read: (*server).getQuota}, true
	case masterpb.Call_UPDATE_WEIGHTS:
		return operatorCall{need: writeRoles, decide: (*server).updateWeights}, true
	case masterpb.Call_UPDATE_QUOTA:
		return operatorCall{need: writeRoles, decide: (*server).updateQuota}, true
	case masterpb.Call_SET_QUOTA:
		return operatorCall{need: writeRoles, decide: (*server).setQuota}, true
	case masterpb.Call_REMOVE_QUOTA:
		return operatorCall{need: writeRoles, decide: (*server).removeQuota}, true
	}
	return operatorCall{}, false
}

func (s *server) roleEndpoints() []endpoint {
	return []endpoint{
		{method: http.MethodGet, name: "roles", need: readRoles, offers: true, handler: s.roles},
		{method: http.MethodGet, name: "weights", need: readRoles, handler: s.weights},
		{method: http.MethodPut, name: "weights", need: writeRoles, handler: s.fromJSON(masterpb.Call_UPDATE_WEIGHTS, "weight_infos")},
		{method: http.MethodGet, name: "quota", need: readRoles, handler: s.show(masterpb.Call_GET_QUOTA,
			func(r *masterpb.Response) proto.Message { return r.GetQuota.Status })},
		{method: http.MethodPost, name: "quota", need: writeRoles, handler: s.fromJSON(masterpb.Call_SET_QUOTA, "quota_request")},
		{method: http.MethodDelete, name: "quota/{role...}", need: writeRoles, handler: func(w http.ResponseWriter, r *http.Request) error {
			return s.change(w, r, &masterpb.Call{Type: new(masterpb.Call_REMOVE_QUOTA), RemoveQuota: &masterpb.Call_RemoveQuota{Role: new(r.PathValue("role"))}})
		}},
	}
}

// mesosRole is a role as Mesos shows it. Its amounts include the roles below it.
type mesosRole struct {
	share.Standing
	quota              dcos.Quota
	allocated, offered resource.Set
	frameworks         []string
}

// roles returns every role that has settings or work.
func (c *scene) roles() []mesosRole {
	offered := map[dcos.RoleID]resource.Set{}
	for f := range c.Frameworks() {
		for role, some := range c.offers.to(f.ID).byRole {
			for ; role != ""; role = role.Parent() {
				offered[role] = offered[role].Plus(some)
			}
		}
	}
	inUse := c.reservedInUse()
	var out []mesosRole
	for _, s := range share.Standings(c.View) {
		r := mesosRole{Standing: s, offered: offered[s.ID], allocated: s.Consumed.Minus(s.Reserved).Plus(inUse[s.ID]), frameworks: []string{}}
		if s.Info != nil {
			r.quota = s.Info.Quota
		}
		for _, f := range s.Frameworks {
			r.frameworks = append(r.frameworks, string(f.ID))
		}
		out = append(out, r)
	}
	return out
}

// reservedInUse returns what tasks and volumes use of the reservations for each role and those
// below it.
func (c *scene) reservedInUse() map[dcos.RoleID]resource.Set {
	used := map[dcos.RoleID]resource.Set{}
	for n := range c.Nodes() {
		for r := range c.ReservationsOn(n.ID) {
			unused, _ := c.UnusedReservation(r.ID)
			for role := r.Role; role != ""; role = role.Parent() {
				used[role] = used[role].Plus(r.Resources.Minus(unused).Amounts())
			}
		}
	}
	return used
}

func (*server) getRoles(q *request) (*masterpb.Response, error) {
	out := &masterpb.Response_GetRoles{}
	for _, r := range q.scene.roles() {
		role := &mesospb.Role{Name: new(string(r.ID)), Weight: &r.Weight, Resources: convert.Set(r.allocated.Plus(r.offered), convert.Endpoint(""))}
		for _, id := range r.frameworks {
			role.Frameworks = append(role.Frameworks, &mesospb.FrameworkID{Value: &id})
		}
		out.Roles = append(out.Roles, role)
	}
	return &masterpb.Response{GetRoles: out}, nil
}

// quantities are amounts by the names of their resources.
type quantities map[string]float64

func quantitiesOf(s resource.Set) quantities {
	out := quantities{}
	for _, r := range convert.Set(s.Amounts(), convert.Format{}) {
		out[r.GetName()] = r.Scalar.GetValue()
	}
	return out
}

func limitsOf(l resource.Limit) quantities {
	out := quantities{}
	for kind, most := range map[resource.Kind]*resource.Scalar{resource.CPUs: l.CPUs, resource.Mem: l.Mem, resource.Disk: l.Disk} {
		if most != nil {
			out[string(kind)] = most.Float()
		}
	}
	if l.GPUs != nil {
		out[string(resource.GPUs)] = float64(*l.GPUs)
	}
	return out
}

func (q quantities) scalars() map[string]*mesospb.Value_Scalar {
	out := map[string]*mesospb.Value_Scalar{}
	for name, n := range q {
		out[name] = &mesospb.Value_Scalar{Value: &n}
	}
	return out
}

// roles answers GET /roles.
func (s *server) roles(w http.ResponseWriter, r *http.Request) error {
	type quota struct {
		Role      dcos.RoleID `json:"role"`
		Guarantee quantities  `json:"guarantee"`
		Limit     quantities  `json:"limit"`
		Consumed  quantities  `json:"consumed"`
	}
	type role struct {
		Name       dcos.RoleID `json:"name"`
		Weight     float64     `json:"weight"`
		Quota      quota       `json:"quota"`
		Resources  resources   `json:"resources"`
		Allocated  quantities  `json:"allocated"`
		Offered    quantities  `json:"offered"`
		Reserved   quantities  `json:"reserved"`
		Frameworks []string    `json:"frameworks"`
	}
	c, err := s.scene(w, r)
	if err != nil {
		return err
	}
	all := []role{}
	for _, r := range c.roles() {
		all = append(all, role{
			Name: r.ID, Weight: r.Weight, Quota: quota{r.ID, quantitiesOf(r.quota.Guarantee), limitsOf(r.quota.Limit), quantitiesOf(r.Consumed)},
			Resources: resourcesOf(r.allocated.Plus(r.offered)), Allocated: quantitiesOf(r.allocated), Offered: quantitiesOf(r.offered),
			Reserved: quantitiesOf(r.Reserved), Frameworks: r.frameworks,
		})
	}
	api.WriteJSON(w, http.StatusOK, map[string][]role{"roles": all})
	return nil
}

func (*server) getWeights(q *request) (*masterpb.Response, error) {
	out := &masterpb.Response_GetWeights{}
	for info := range q.view.Roles() {
		out.WeightInfos = append(out.WeightInfos, &mesospb.WeightInfo{Role: new(string(info.ID)), Weight: new(resource.Scalar(info.Weight).Float())})
	}
	return &masterpb.Response{GetWeights: out}, nil
}

// weights answers GET /weights.
func (s *server) weights(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	answer, err := s.getWeights(&request{view: v})
	if err != nil {
		return err
	}
	api.WriteJSON(w, http.StatusOK, rawList(answer.GetWeights.WeightInfos))
	return nil
}

func (*server) getQuota(q *request) (*masterpb.Response, error) {
	status := &mesospb.QuotaStatus{}
	for info := range q.view.Roles() {
		if role, quota := new(string(info.ID)), info.Quota; hasQuota(info) {
			status.Infos = append(status.Infos, &mesospb.QuotaInfo{Role: role, Guarantee: convert.Set(quota.Guarantee, convert.Endpoint(""))})
			status.Configs = append(status.Configs, &mesospb.QuotaConfig{Role: role, Guarantees: quantitiesOf(quota.Guarantee).scalars(), Limits: limitsOf(quota.Limit).scalars()})
		}
	}
	return &masterpb.Response{GetQuota: &masterpb.Response_GetQuota{Status: status}}, nil
}

func hasQuota(info *dcos.RoleInfo) bool {
	return info != nil && !(info.Quota.Limit.IsZero() && info.Quota.Guarantee.IsZero())
}
