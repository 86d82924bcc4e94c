package convert

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/resource"
)

// maxFailoverSeconds is the longest time that Mesos' durations can hold, about 292 years.
const maxFailoverSeconds = math.MaxInt64 / 1e9

// FrameworkID returns the id of a framework.
func FrameworkID(id dcos.FrameworkID) *mesospb.FrameworkID {
	return &mesospb.FrameworkID{Value: new(string(id))}
}

// Framework checks a FrameworkInfo as Mesos does, and returns it as a row. The ID is "" if the
// message has none. Owner, Path and Session are left to the caller.
func Framework(info *mesospb.FrameworkInfo) (dcos.Framework, error) {
	f := dcos.Framework{
		ID: dcos.FrameworkID(info.GetId().GetValue()), Name: info.GetName(), Principal: info.GetPrincipal(), User: info.GetUser(),
		Checkpoint: info.GetCheckpoint(), Hostname: info.GetHostname(), WebUI: info.GetWebuiUrl(), Info: Encode(info),
	}
	for _, c := range info.GetCapabilities() {
		if kind := c.GetType(); kind > 0 && kind <= mesospb.FrameworkInfo_Capability_REGION_AWARE {
			f.Capabilities |= 1 << kind
		}
	}
	seconds := info.GetFailoverTimeout()
	if !(math.Abs(seconds) <= maxFailoverSeconds) { // also refuses NaN
		return f, invalid("failover_timeout: got %v, expected at most %.0f seconds", seconds, math.Floor(maxFailoverSeconds))
	}
	f.FailoverMillis = int64(math.Ceil(max(seconds, 0) * 1000))
	role := cmp.Or(dcos.RoleID(info.GetRole()), dcos.DefaultRole)
	switch many := f.Capabilities.Has(dcos.CapMultiRole); {
	case many && role != dcos.DefaultRole:
		return f, invalid("role must not be set with the capability MULTI_ROLE: use roles")
	case !many && len(info.GetRoles()) > 0:
		return f, invalid("roles must not be set without the capability MULTI_ROLE: add that, or use role")
	case !many:
		f.Roles = []dcos.RoleID{role}
	}
	for _, role := range info.GetRoles() {
		f.Roles = append(f.Roles, dcos.RoleID(role))
	}
	if _, err := Minimum(info); err != nil {
		return f, err
	}
	named := f
	named.ID = cmp.Or(f.ID, "without an id")
	return f, named.Check()
}

// Minimum returns min_allocatable_resources by role. A role with an empty list takes any offer.
func Minimum(info *mesospb.FrameworkInfo) (map[dcos.RoleID][]resource.Set, error) {
	filters := info.GetOfferFilters()
	if len(filters) == 0 {
		return nil, nil
	}
	out := make(map[dcos.RoleID][]resource.Set, len(filters))
	for _, role := range slices.Sorted(maps.Keys(filters)) {
		least := filters[role].GetMinAllocatableResources()
		if least == nil {
			continue
		}
		sets := []resource.Set{}
		for _, q := range least.Quantities {
			s, err := Quantities(q.GetQuantities())
			if err == nil && len(q.GetQuantities()) == 0 {
				err = invalid("offer_filters of role %.256q: quantities must name a resource", role)
			}
			if err != nil {
				return nil, err
			}
			sets = append(sets, s)
		}
		out[dcos.RoleID(role)] = sets
	}
	return out, nil
}

// FrameworkInfo describes a framework, with the settings that count: a later subscription
// cannot change its user or checkpoint.
func FrameworkInfo(f *dcos.Framework) *mesospb.FrameworkInfo {
	info := decoded(f.Info, &mesospb.FrameworkInfo{})
	info.Id, info.Name, info.User, info.Checkpoint = FrameworkID(f.ID), new(f.Name), new(f.User), new(f.Checkpoint)
	return info
}

// Encode returns a message as rows hold it. Equal messages give equal bytes.
func Encode(m proto.Message) []byte {
	// With missing fields allowed, only a message of over 2 GiB fails, and no call is that large.
	b, _ := proto.MarshalOptions{AllowPartial: true, Deterministic: true}.Marshal(m)
	return b
}

// decoded reads what Encode has written into m. It leaves m empty if the bytes are anything else.
func decoded[M proto.Message](b []byte, m M) M {
	if (proto.UnmarshalOptions{AllowPartial: true}).Unmarshal(b, m) != nil {
		proto.Reset(m)
	}
	return m
}
