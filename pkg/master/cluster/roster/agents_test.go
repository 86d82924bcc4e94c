package roster

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// apply applies commands to a state as one entry.
func apply(t *testing.T, s *state.Store, index dcos.Index, cmds ...state.Command) {
	t.Helper()
	b, err := state.EncodeProposal(state.Proposal{Commands: cmds})
	if err != nil {
		t.Fatal(err)
	}
	_, results, err := s.Apply(index, state.EncodeEntry(dcos.Time(index), b))
	for _, r := range results {
		err = errors.Join(err, r.Err())
	}
	if err != nil {
		t.Fatal(err)
	}
}

func newState(t *testing.T) *state.Store {
	t.Helper()
	s := state.New()
	apply(t, s, 1, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
	return s
}

func TestANodeThatJoinsAgainReplacesItsOldSelf(t *testing.T) {
	t.Parallel()
	s := newState(t)
	put := func(id dcos.NodeID, host, addr string) state.Command {
		return state.PutNode{Node: dcos.Node{
			ID: id, Hostname: host, Addr: addr, IP: "10.0.0.1", Boot: "b", Isolation: dcos.IsolationProcess,
			Total: resource.Set{CPUs: resource.Whole(4), Mem: resource.Whole(1024), Disk: resource.Whole(100)},
		}}
	}
	lose := func(id dcos.NodeID) state.Command {
		return state.SetNodeState{Node: id, Boot: "b", State: dcos.NodeLost}
	}
	apply(t, s, 2,
		put("old", "w1", "10.0.0.1:7445"), put("keeps", "w1", "10.0.0.1:7445"), put("other", "w2", "10.0.0.2:7445"),
		put("renamed", "w0", "10.0.0.1:7445"), put("alone", "w3", "10.0.0.3:7445"),
		state.PutRole{Role: "db"},
		state.Reserve{Reservation: dcos.Reservation{ID: "r", Node: "keeps", Role: "db", Resources: resource.Set{Disk: resource.Whole(10)}}},
		lose("old"), lose("keeps"), lose("renamed"), lose("alone"),
	)
	if got := Begin(Policy{}, time.UnixMilli(2)).Retirements(s.View(), time.UnixMilli(3)); len(got) != 0 {
		t.Errorf("before it joins again: %v", got)
	}
	apply(t, s, 3, put("new", "w1", "10.0.0.1:7445"))
	if got := Begin(Policy{}, time.UnixMilli(2)).Retirements(s.View(), time.UnixMilli(3)); !slices.Equal(got, []state.RetireNode{{Node: "old", Why: "its machine has joined again as new"}}) {
		t.Errorf("replaced are %v, want only old by new: nodes with reservations, another name or another address stay", got)
	}
}

func TestALostNodeIsForgottenAfterTheTimeUnlessSomethingNeedsIt(t *testing.T) {
	t.Parallel()
	s := newState(t)
	put := func(id dcos.NodeID) state.Command {
		return state.PutNode{Node: dcos.Node{
			ID: id, Hostname: string(id), Addr: "10.0.0.1:7445", IP: "10.0.0.1", Boot: "b", Isolation: dcos.IsolationProcess,
			Total: resource.Set{CPUs: resource.Whole(4), Mem: resource.Whole(1024), Disk: resource.Whole(100)},
		}}
	}
	apply(t, s, 2,
		put("works"), put("keeps"), put("gone"), state.PutRole{Role: "db"},
		state.Reserve{Reservation: dcos.Reservation{ID: "r", Node: "keeps", Role: "db", Resources: resource.Set{Disk: resource.Whole(10)}}},
		state.SetNodeState{Node: "keeps", Boot: "b", State: dcos.NodeLost}, state.SetNodeState{Node: "gone", Boot: "b", State: dcos.NodeLost},
	)
	lost := dcos.Time(2).Std()
	for _, tt := range []struct {
		name              string
		leads, now, limit time.Duration // the first two since the loss
		want              []dcos.NodeID
	}{
		{"the policy is off", 0, 1000 * time.Hour, 0, nil},
		{"not yet", 0, time.Hour - time.Millisecond, time.Hour, nil},
		{"now", 0, time.Hour, time.Hour, []dcos.NodeID{"gone"}},
		{"after an outage of all machines it may come back", 48 * time.Hour, 48*time.Hour + 59*time.Minute, time.Hour, nil},
		{"it did not come back", 48 * time.Hour, 49 * time.Hour, time.Hour, []dcos.NodeID{"gone"}},
	} {
		var got []dcos.NodeID
		for _, c := range Begin(Policy{DeadAgent: tt.limit}, lost.Add(tt.leads)).Retirements(s.View(), lost.Add(tt.now)) {
			got = append(got, c.Node)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: forgotten are %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestAMachineThatItsPoolHasSwitchedOffIsNotRemoved(t *testing.T) {
	t.Parallel()
	s, size := newState(t), resource.Set{CPUs: resource.Whole(4), Mem: resource.Whole(1024)}
	apply(t, s, 2, state.PutPool{Pool: dcos.Pool{
		Name: "rack", Order: 1, Provider: dcos.Provider{Command: &dcos.CommandProvider{Program: "ipmi", Installed: true}}, Max: 1, JoinMillis: 1000, CalmMillis: 1000,
		Types: []dcos.MachineType{{Name: "blade", Size: size, Hourly: 1}},
	}})
	for i, id := range []dcos.NodeID{"own", "blade"} {
		apply(t, s, dcos.Index(3+i),
			state.PutNode{Node: dcos.Node{ID: id, Hostname: string(id), Addr: string(id) + ":7445", IP: "10.0.0.1", Boot: "b", Isolation: dcos.IsolationProcess, Total: size}},
			state.SetNodeState{Node: id, Boot: "b", State: dcos.NodeLost})
	}
	apply(t, s, 5, state.AdoptRental{Pool: "rack", Seen: state.Sighting{Instance: "1", Addresses: []string{"blade"}}})
	apply(t, s, 6, state.EndRental{ID: slices.Collect(s.View().RentalsOf("rack"))[0].ID})
	got := Begin(Policy{DeadAgent: time.Minute}, time.UnixMilli(6)).Retirements(s.View(), time.UnixMilli(6).Add(time.Hour))
	if len(got) != 1 || got[0].Node != "own" {
		t.Errorf("%v, want only the own machine", got)
	}
}
