package mesos

import (
	"context"
	"encoding/json"
	"iter"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// scene is what one answer is made from: a state, and the offers that the leader has made.
// The answers in JSON and the messages of the operator API both read it, so they agree.
type scene struct {
	state.View
	cluster dcos.ClusterInfo
	leader  dcos.Master // zero if there is none
	offers  *offers     // nil if there are none, or this master does not know them
	plain   bool        // Mesos' own ports are open

	busy map[dcos.NodeID]bool // nodes with tasks that frameworks have not seen end; nil until needed
}

// sceneOf returns a scene without offers.
func (s *server) sceneOf(v state.View) *scene {
	c := &scene{View: v, plain: s.Settings.Mesos}
	c.cluster, _ = v.Cluster()
	if m, ok := v.Master(s.Leader()); ok {
		c.leader = *m
	}
	return c
}

// scene returns the scene for a read.
func (s *server) scene(w http.ResponseWriter, r *http.Request) (*scene, error) {
	v, err := s.State.View(w, r)
	if err != nil {
		return nil, err
	}
	c := s.sceneOf(v)
	if s.Frameworks != nil && hasFrameworks(v) && s.leads() && !api.AsksForPast(r) {
		c.offers, err = s.offersNow(r.Context(), v)
	}
	return c, err
}

// withOffers says which master answers a read that shows offers. Without frameworks any does.
func (s *server) withOffers() api.Place {
	if hasFrameworks(s.State.Feed.View()) {
		return api.LeaderUnlessStale
	}
	return api.AnyMaster
}

func hasFrameworks(v state.View) bool {
	for f := range v.Frameworks() {
		if !f.Removed() {
			return true
		}
	}
	return false
}

func connected(f *dcos.Framework) bool { return f.DisconnectedAt == 0 && !f.Removed() }

// deactivated reports whether an operator keeps new tasks off a node.
func deactivated(n *dcos.Node) bool { return n.Deactivated != 0 || n.Drain != nil }

// hostname returns the host of the leader's API.
func (c *scene) hostname() string {
	host, _, _ := net.SplitHostPort(c.leader.API)
	return host
}

// agentAddress returns the port of a node's agent, and its address as a process of Mesos.
func (c *scene) agentAddress(n *dcos.Node) (port int, pid string) {
	host, text, _ := net.SplitHostPort(n.Addr)
	if n.IP != "" {
		host = n.IP
	}
	if c.plain {
		text = strconv.Itoa(convert.AgentPort)
	}
	port, _ = strconv.Atoi(text)
	return port, "slave(1)@" + net.JoinHostPort(host, text)
}

// drainInfo describes a node's drain, or returns nil. It is over once all tasks have ended
// and their frameworks have acknowledged that.
func (c *scene) drainInfo(n *dcos.Node) *mesospb.DrainInfo {
	if n.Drain == nil {
		return nil
	}
	if c.busy == nil {
		c.busy = map[dcos.NodeID]bool{}
		for f := range c.Frameworks() {
			for t := range c.FrameworkTasks(f.ID) {
				c.busy[t.Node] = true
			}
		}
	}
	out := &mesospb.DrainInfo{State: new(mesospb.DrainState_DRAINED), Config: &mesospb.DrainConfig{MarkGone: new(n.Drain.Remove)}}
	if c.busy[n.ID] || hasTasks(c.View, n.ID) {
		out.State = new(mesospb.DrainState_DRAINING)
	}
	if ms := n.Drain.MaxGraceMillis; ms != 0 {
		out.Config.MaxGracePeriod = &mesospb.DurationInfo{Nanoseconds: new(ms * int64(time.Millisecond))}
	}
	return out
}

func hasTasks(v state.View, n dcos.NodeID) bool {
	for range v.TasksOn(n) {
		return true
	}
	return false
}

// nodeUse says what becomes of a node's resources. The reservations of apps count as used.
type nodeUse struct {
	reserved         []dcos.Portion // for frameworks
	unreserved, used resource.Set
	withoutVolumes   resource.Set // used, without ports and the volumes of frameworks
}

func useOf(v state.View, n *dcos.Node) nodeUse {
	free, _ := v.Free(n.ID)
	taken := n.Total.Minus(free)
	u := nodeUse{reserved: v.ReservedPortions(n.ID), unreserved: n.Total, used: taken, withoutVolumes: taken}
	if len(u.reserved) > 0 {
		all, unused := sumOf(u.reserved), v.UnusedPortions(n.ID)
		u.unreserved, u.used = n.Total.Minus(all), taken.Minus(sumOf(unused))
		u.withoutVolumes = taken.Minus(all).Plus(dcos.SumPortions(u.reserved)).Minus(dcos.SumPortions(unused))
	}
	u.withoutVolumes.Ports = nil
	return u
}

func (u nodeUse) byRole() map[string][]dcos.Portion {
	if len(u.reserved) == 0 {
		return nil
	}
	out := map[string][]dcos.Portion{}
	for _, p := range u.reserved {
		role := string(p.Stack.Role())
		out[role] = append(out[role], p)
	}
	return out
}

// sumOf returns what portions hold together, with their volumes.
func sumOf(portions []dcos.Portion) (sum resource.Set) {
	for i := range portions {
		sum = sum.Plus(portions[i].Resources)
	}
	return sum
}

// guaranteed returns the portions that are not revocable.
func guaranteed(portions []dcos.Portion) []dcos.Portion {
	return slices.DeleteFunc(slices.Clone(portions), func(p dcos.Portion) bool { return p.Revocable })
}

// frameworkTasks yields the tasks of a framework, and then its history.
func frameworkTasks(v state.View, f dcos.FrameworkID) iter.Seq[*dcos.FrameworkTask] {
	return func(yield func(*dcos.FrameworkTask) bool) {
		for _, rows := range [...]iter.Seq[*dcos.FrameworkTask]{v.FrameworkTasks(f), v.CompletedFrameworkTasks(f)} {
			for t := range rows {
				if !yield(t) {
					return
				}
			}
		}
	}
}

// rawJSON returns a message in Mesos' JSON, or nil for a nil pointer.
func rawJSON(m proto.Message) json.RawMessage {
	if !m.ProtoReflect().IsValid() {
		return nil
	}
	return mesos.JSON.Marshal(m)
}

func rawList[M proto.Message](messages []M) []json.RawMessage {
	out := make([]json.RawMessage, len(messages))
	for i, m := range messages {
		out[i] = rawJSON(m)
	}
	return out
}

const (
	// maxListedOffers bounds the offers in one answer, and separately its inverse offers.
	// Frameworks get equal parts of it.
	maxListedOffers = 20_000
	// Reading offers holds up all frameworks, so more than manyOffers are read once in keepOffers.
	manyOffers = 2000
	keepOffers = 2 * time.Second
)

// offers holds the outstanding offers of one moment. It never changes.
type offers struct {
	at          dcos.Time
	byFramework map[dcos.FrameworkID]offered
	// byNode has the newest offer of each node. Its offers overlap, so their sum means nothing.
	byNode map[dcos.NodeID]*offer.Offer
}

// offered is what one framework has been offered.
type offered struct {
	listed   []*offer.Offer
	sum      resource.Set // of all its offers, without ports
	byRole   map[dcos.RoleID]resource.Set
	inverses []offer.InverseStatus
}

func (o *offers) to(f dcos.FrameworkID) offered {
	if o == nil {
		return offered{}
	}
	return o.byFramework[f]
}

func (o *offers) of(n dcos.NodeID) []dcos.Portion {
	if o == nil || o.byNode[n] == nil {
		return nil
	}
	return o.byNode[n].Resources
}

// offersNow returns the offers to the frameworks of a view, or nil if there are none.
func (s *server) offersNow(ctx context.Context, v state.View) (*offers, error) {
	now := s.State.Time()
	s.mu.Lock()
	kept := s.offers
	s.mu.Unlock()
	if kept != nil && now.Sub(kept.at).Abs() < keepOffers {
		return kept, nil
	}
	all := map[dcos.FrameworkID]offered{}
	if err := s.Frameworks.Inspect(ctx, func(core *offer.Core) {
		for f := range v.Frameworks() {
			if !f.Removed() {
				all[f.ID] = offered{listed: core.Offers(f.ID), inverses: core.Inverses(f.ID)}
			}
		}
	}); err != nil {
		return nil, err
	}
	out, n := sumOffers(now, all)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.offers = nil; n > manyOffers {
		s.offers = out
	}
	if n == 0 { // so that the cached summary holds
		return nil, nil
	}
	return out, nil
}

// sumOffers adds up the offers of each framework, shortens its list, and counts them all.
func sumOffers(now dcos.Time, all map[dcos.FrameworkID]offered) (out *offers, n int) {
	out = &offers{at: now, byFramework: all, byNode: map[dcos.NodeID]*offer.Offer{}}
	for id, f := range all {
		f.byRole = map[dcos.RoleID]resource.Set{}
		for _, o := range f.listed {
			if last := out.byNode[o.Node.ID]; last == nil || o.Made > last.Made {
				out.byNode[o.Node.ID] = o
			}
			for _, p := range o.Resources {
				if p.Resources.Ports = nil; p.Revocable {
					continue // it counts towards no share
				}
				f.sum, f.byRole[o.Role] = f.sum.Plus(p.Resources), f.byRole[o.Role].Plus(p.Resources)
			}
		}
		n += len(f.listed) + len(f.inverses)
		f.listed = append([]*offer.Offer(nil), f.listed[:min(len(f.listed), maxListedOffers/len(all))]...) // lets go of the rest
		all[id] = f
	}
	return out, n
}
