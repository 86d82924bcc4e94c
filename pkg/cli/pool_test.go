package cli

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/cli/cluster"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// emptyCloud is a provider that accepts every pool, and has no machines.
type emptyCloud struct{}

func (emptyCloud) Check(context.Context, state.View, *dcos.Pool) (cloud.Offer, error) {
	return cloud.Offer{}, nil
}

func (emptyCloud) List(context.Context, state.View, *dcos.Pool) (cloud.Listing, error) {
	return cloud.Listing{}, nil
}

const burstFile = "name: burst\nmax: 3\nspot: true\ntypes: [m5.large]\nlimit: {month: 300}\ncommand: {program: lab}\n"

// withRented returns a world with the pool burst, whose machine i-1 is the node r1.
func withRented(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, false)
	w.attach()
	out, errs := w.run(cmdline.ExitOK, burstFile, "pool", "add", "-")
	contains(t, out, "added pool burst: 0 to 3 machines from program lab, at most 300 USD a month")
	contains(t, errs, "Warning: pool burst: the price list")
	w.cluster.Do(state.AskRentals{Pool: "burst", Machines: []state.Ask{{Type: "m5.large", Why: "/web \x1b[2Jwaited"}}})
	id, node := slices.Collect(w.cluster.View().RentalsOf("burst"))[0].ID, apitest.Node("r1")
	node.IP = "10.0.9.1"
	w.cluster.Do(state.SeeRental{ID: id, Seen: state.Sighting{Instance: "i-1"}}, state.JoinRental{ID: id, Node: "r1"}, state.PutNode{Node: node})
	return w
}

func TestRentedMachineShowsWhereverNodesDo(t *testing.T) {
	t.Parallel()
	w := withRented(t)
	for command, want := range map[string][]string{
		"pool list":       {"command (spot)", "0.096", "/300.00", "STEADY", "RUNNING m5.large, i-1, node r1.example with 0 tasks", "waited", "kept: it is not needed"},
		"pool show burst": {"0 to 3 machines from command", "m5.large", "i-1"},
		"pool limit":      {"0.096 USD an hour (no limit)"},
		"status":          {"Rented  1 machine in 1 pool; 0.096 USD an hour"},
		"node list":       {"agent (pool burst, spot)"},
		"why burst":       {"pool burst\nit has 1 machine"},
		"why r1.example":  {"rented from pool burst, running", "started at", "kept: "},
		"why n1":          {"node n1\nactive, with 0 tasks"},
	} {
		out, _ := w.run(cmdline.ExitOK, "", strings.Fields(command)...)
		if contains(t, out, want...); strings.Contains(out, "\x1b") {
			t.Errorf("dcos %s prints a control character", command)
		}
	}
	e, _, errs := w.env("")
	machines, err := new(cluster.FleetFlags).Machines(t.Context(), e)
	if contains(t, errs.String(), "Left out: 1 machine of pool burst"); err != nil || len(machines) != 2 {
		t.Errorf("an upgrade would work on %v, %v", machines, err)
	}
}

func TestPoolLimitKeepsWhatIsNotNamed(t *testing.T) {
	t.Parallel()
	w := withRented(t)
	w.run(cmdline.ExitOK, "", "pool", "limit", "burst", "--hour", "2.50")
	for _, amount := range []string{"0", "-1", "NaN", "Inf", "", "2,50"} {
		_, errs := w.run(cmdline.ExitUsage, "", "pool", "limit", "burst", "--month="+amount)
		contains(t, errs, "expected an amount above 0")
	}
	w.run(cmdline.ExitUsage, "", "pool", "limit", "", "--month", "1")
	w.run(cmdline.ExitOK, "", "pool", "limit", "burst", "--hour", "none", "--dry-run")
	out, _ := w.run(cmdline.ExitOK, "", "pool", "limit", "burst")
	contains(t, out, "(at most 2.50)", "(at most 300.00)")
}

func TestRemovedPoolComesBackFromWhatWasPrinted(t *testing.T) {
	t.Parallel()
	w := withRented(t)
	out, _ := w.run(cmdline.ExitOK, "", "pool", "return", "i-1", "--dry-run")
	contains(t, out, "drain and return 1 machine (i-1)")
	_, errs := w.run(cmdline.ExitUsage, "", "pool", "remove", "burst", "--forget")
	contains(t, errs, "never return the 1 machine", "--yes")
	out, _ = w.run(cmdline.ExitOK, "", "pool", "remove", "burst")
	_, file, _ := strings.Cut(out, "\n\n")
	if out, _ = w.run(cmdline.ExitOK, file, "pool", "add", "-"); out != "called off the removal of pool burst\n" {
		t.Errorf("adding\n%s\nprints %s", file, out)
	}
}
