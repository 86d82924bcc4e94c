package convert

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// AgentPort is the port at which clients of Mesos expect an agent.
const AgentPort = 5051

// AgentID returns the id of a node, or nil for "".
func AgentID(id dcos.NodeID) *mesospb.AgentID {
	if id == "" {
		return nil
	}
	return &mesospb.AgentID{Value: new(string(id))}
}

// AgentInfo describes a node. Its resources are all that it has, without reservations.
func AgentInfo(n *dcos.Node) *mesospb.AgentInfo {
	return &mesospb.AgentInfo{
		Id: AgentID(n.ID), Hostname: new(n.Hostname), Port: new(int32(AgentPort)),
		Resources: Set(n.Total, Endpoint("")), Attributes: Attributes(n), Domain: Domain(n),
	}
}

// Attributes returns the attributes of a node in the order of their names. As in Mesos, a
// number is a scalar, and a list like [1-4,7-9] is ranges.
func Attributes(n *dcos.Node) []*mesospb.Attribute {
	if len(n.Attributes) == 0 {
		return nil
	}
	out := make([]*mesospb.Attribute, 0, len(n.Attributes))
	for _, name := range slices.Sorted(maps.Keys(n.Attributes)) {
		text, a := dcos.AttributeText(n.Attributes[name]), &mesospb.Attribute{Name: new(name)}
		if number, ok := numberOf(text); ok {
			a.Type, a.Scalar = new(mesospb.Value_SCALAR), &mesospb.Value_Scalar{Value: &number}
		} else if a.Ranges = rangesOf(text); a.Ranges != nil {
			a.Type = new(mesospb.Value_RANGES)
		} else {
			a.Type, a.Text = new(mesospb.Value_TEXT), &mesospb.Value_Text{Value: &text}
		}
		out = append(out, a)
	}
	return out
}

// numberOf reads a decimal number. Words like "inf" are text.
func numberOf(text string) (float64, bool) {
	if strings.Trim(text, "0123456789+-.") != "" {
		return 0, false
	}
	number, err := strconv.ParseFloat(text, 64)
	return number, err == nil
}

// rangesOf returns nil unless the text is a list of ranges.
func rangesOf(text string) *mesospb.Value_Ranges {
	if !strings.HasPrefix(text, "[") || !strings.HasSuffix(text, "]") {
		return nil
	}
	out := &mesospb.Value_Ranges{}
	for part := range strings.SplitSeq(text[1:len(text)-1], ",") {
		from, to, _ := strings.Cut(part, "-")
		first, err1 := strconv.ParseUint(from, 10, 64)
		last, err2 := strconv.ParseUint(to, 10, 64)
		if err1 != nil || err2 != nil {
			return nil
		}
		out.Range = append(out.Range, &mesospb.Value_Range{Begin: &first, End: &last})
	}
	return out
}

// Domain returns the region and zone of a node, or nil if it has neither.
func Domain(n *dcos.Node) *mesospb.DomainInfo {
	if n.Region == "" && n.Zone == "" {
		return nil
	}
	return &mesospb.DomainInfo{FaultDomain: &mesospb.DomainInfo_FaultDomain{
		Region: &mesospb.DomainInfo_FaultDomain_RegionInfo{Name: new(n.Region)},
		Zone:   &mesospb.DomainInfo_FaultDomain_ZoneInfo{Name: new(n.Zone)},
	}}
}

// Window returns the time of a maintenance.
func Window(m *dcos.Maintenance) *mesospb.Unavailability {
	out := &mesospb.Unavailability{Start: &mesospb.TimeInfo{Nanoseconds: new(m.StartNanos)}}
	if m.Ends {
		out.Duration = &mesospb.DurationInfo{Nanoseconds: new(m.DurationNanos)}
	}
	return out
}

// Unavailability returns when a node goes away: with its maintenance, or else at the deadline
// of its drain, or at the start of one without a deadline. It returns nil if nothing is planned.
func Unavailability(n *dcos.Node) *mesospb.Unavailability {
	switch {
	case n.Maintenance != nil:
		return Window(n.Maintenance)
	case n.Drain != nil:
		return &mesospb.Unavailability{Start: TimeInfo(max(n.Drain.Since, n.Drain.Deadline))}
	}
	return nil
}

// TimeInfo returns a time, or nil for never.
func TimeInfo(t dcos.Time) *mesospb.TimeInfo {
	if t == 0 {
		return nil
	}
	return &mesospb.TimeInfo{Nanoseconds: new(t.Std().UnixNano())}
}

func urlOf(n *dcos.Node) *mesospb.URL {
	return &mesospb.URL{
		Scheme: new("http"), Path: new("/slave(1)"),
		Address: &mesospb.Address{Hostname: new(n.Hostname), Ip: optional(n.IP), Port: new(int32(AgentPort))},
	}
}

// Offer returns an offer as its framework gets it. The executors are the framework's on the node.
func Offer(id string, f *dcos.Framework, role dcos.RoleID, n *dcos.Node, portions []dcos.Portion, executors []dcos.ExecutorID) *mesospb.Offer {
	format := FormatFor(f, role)
	out := &mesospb.Offer{
		Id: &mesospb.OfferID{Value: &id}, FrameworkId: FrameworkID(f.ID), AgentId: AgentID(n.ID), Hostname: new(n.Hostname), Url: urlOf(n),
		Domain: Domain(n), Attributes: Attributes(n), Unavailability: Unavailability(n),
		Resources: Resources(portions, format), AllocationInfo: allocation(format.Allocated),
	}
	for _, e := range executors {
		out.ExecutorIds = append(out.ExecutorIds, ExecutorID(e))
	}
	return out
}

// InverseOffer returns the request that a framework gives up all that it has on a node, which
// must have an Unavailability.
func InverseOffer(id string, f dcos.FrameworkID, n *dcos.Node) *mesospb.InverseOffer {
	return &mesospb.InverseOffer{
		Id: &mesospb.OfferID{Value: &id}, FrameworkId: FrameworkID(f), AgentId: AgentID(n.ID), Url: urlOf(n), Unavailability: Unavailability(n),
	}
}
