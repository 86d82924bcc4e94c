package share_test

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/sim/seedtest"
	"github.com/dcos-go/dcos/pkg/state"
)

// cluster is a real state with one large node. Roles consume by reserving.
type cluster struct {
	t    testing.TB
	view state.View
	seq  int
}

const (
	now               = 1_700_000_000_000
	node  dcos.NodeID = "a0c4d000-0000-4000-8000-000000000001"
	other dcos.NodeID = "a0c4d000-0000-4000-8000-000000000002"
)

func set(cpus, mem int64) resource.Set {
	return resource.Set{CPUs: resource.Whole(cpus), Mem: resource.Whole(mem)}
}

func putNode(id dcos.NodeID, total resource.Set) state.Command {
	return state.PutNode{Node: dcos.Node{ID: id, Hostname: string(id), Addr: "127.0.0.1:7445", IP: "127.0.0.1", Boot: "boot", Isolation: dcos.IsolationContainer, Total: total}}
}

func newCluster(t testing.TB, total resource.Set, roles ...dcos.RoleID) *cluster {
	c := &cluster{t: t, view: state.New().View()}
	c.must(state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "test", Level: state.Level}}, putNode(node, total))
	for _, role := range roles {
		c.must(state.PutRole{Role: role})
	}
	return c
}

func (c *cluster) try(cmds ...state.Command) error {
	var res state.Result
	c.view, res, _ = c.view.Try(now, cmds...)
	return res.Err()
}

func (c *cluster) must(cmds ...state.Command) {
	c.t.Helper()
	if err := c.try(cmds...); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) reserve(on dcos.NodeID, role dcos.RoleID, s resource.Set) (dcos.ReservationID, error) {
	c.seq++
	id := dcos.ReservationID(fmt.Sprint("r", c.seq))
	return id, c.try(state.Reserve{Reservation: dcos.Reservation{ID: id, Node: on, Role: role, Resources: s}})
}

func (c *cluster) quota(role dcos.RoleID, guarantee resource.Set, cpuLimit int64) {
	c.t.Helper()
	q := dcos.Quota{Guarantee: guarantee}
	if cpuLimit > 0 {
		q.Limit.CPUs = new(resource.Whole(cpuLimit))
	}
	c.must(state.PutQuota{Role: role, Quota: q, Force: true})
}

// fill gives one task at a time to the first role that can have one, and
// returns how many each has got.
func (c *cluster) fill(needs map[dcos.RoleID]resource.Set) map[dcos.RoleID]int {
	tree, free, got := share.New(c.view), c.view.Spare(), map[dcos.RoleID]int{}
	for {
		var first *share.Role
		for id, need := range needs {
			r := tree.Role(id)
			if n, _ := r.Fit(need); n > 0 && need.FitsIn(free) && (first == nil || share.Compare(r, first) < 0) {
				first = r
			}
		}
		if first == nil {
			return got
		}
		first.Take(needs[first.ID])
		free = free.Minus(needs[first.ID])
		got[first.ID]++
	}
}

func TestGreedyRolesGetWhatTheirWeightsAndQuotasGiveThem(t *testing.T) {
	t.Parallel()
	one := set(1, 1)
	for _, tc := range []struct {
		name    string
		prepare func(c *cluster)
		needs   map[dcos.RoleID]resource.Set
		want    string
	}{
		{"scenario 36, equal weights", func(*cluster) {}, map[dcos.RoleID]resource.Set{"a": one, "b": one}, "map[a:45 b:45]"},
		{
			"scenario 36, two to one", func(c *cluster) { c.must(state.PutRole{Role: "a", Weight: 2000}) },
			map[dcos.RoleID]resource.Set{"a": one, "b": one},
			"map[a:60 b:30]",
		},
		{"the dominant resource counts", func(*cluster) {}, map[dcos.RoleID]resource.Set{"a": set(1, 4), "b": set(3, 1)}, "map[a:30 b:20]"},
		{"a role without settings has weight 1", func(*cluster) {}, map[dcos.RoleID]resource.Set{"a": one, "new/deep": one}, "map[a:45 new/deep:45]"},
		{"scenario 40", func(*cluster) {}, map[dcos.RoleID]resource.Set{"a/x": one, "a/y": one, "b": one}, "map[a/x:23 a/y:22 b:45]"},
		{"a role's own work is like a role below it", func(*cluster) {}, map[dcos.RoleID]resource.Set{"a": one, "a/x": one, "a/y": one}, "map[a:30 a/x:30 a/y:30]"},
		{"scenario 38, an unused guarantee", func(c *cluster) { c.quota("a", set(20, 0), 30) }, map[dcos.RoleID]resource.Set{"b": one}, "map[b:70]"},
		{"scenario 38, a limit", func(c *cluster) { c.quota("a", set(20, 0), 30) }, map[dcos.RoleID]resource.Set{"a": one, "b": one}, "map[a:30 b:60]"},
		{"a guarantee above the share", func(c *cluster) { c.quota("a", set(80, 0), 0) }, map[dcos.RoleID]resource.Set{"a": one, "b": one}, "map[a:80 b:10]"},
		{
			"a guarantee within a limit", func(c *cluster) { c.quota("a", set(6, 0), 10); c.quota("a/x", set(6, 0), 0) },
			map[dcos.RoleID]resource.Set{"a/y": one},
			"map[a/y:4]",
		},
		{
			"more is guaranteed than there is", func(c *cluster) { c.quota("a", set(90, 0), 0); c.quota("b", set(90, 0), 0) },
			map[dcos.RoleID]resource.Set{"*": one, "a": one, "b": one},
			"map[a:45 b:45]",
		},
	} {
		c := newCluster(t, set(90, 180), "a", "a/x", "a/y", "b")
		tc.prepare(c)
		if got := fmt.Sprint(c.fill(tc.needs)); got != tc.want {
			t.Errorf("%s: got %s, want %s", tc.name, got, tc.want)
		}
	}
}

var manyRoles = []dcos.RoleID{"a", "a/x", "a/x/deep", "a/y", "ab", "b", "b/x", "c"}

func randomCluster(t *testing.T, rng *rand.Rand) *cluster {
	c := newCluster(t, set(60, 60), manyRoles...)
	c.must(putNode(other, set(20, 20)))
	for _, role := range manyRoles {
		c.must(state.PutRole{Role: role, Weight: 500 * rng.Uint32N(5)})
		_, _ = c.reserve(other, role, set(rng.Int64N(3), 1))
		if cpus := rng.Int64N(20); rng.IntN(2) == 0 {
			c.quota(role, set(cpus, rng.Int64N(2)*rng.Int64N(20)), rng.Int64N(2)*(cpus+rng.Int64N(10)))
		}
	}
	c.must(state.DrainNode{Node: other})
	return c
}

func TestATreeAllowsExactlyWhatTheStateAllows(t *testing.T) {
	t.Parallel()
	kept := 0
	for seed := range seedtest.Seeds(t, 200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		c := randomCluster(t, rng)
		tree := share.New(c.view) // follows the state by Take and Return alone
		for range 40 {
			id, need := manyRoles[rng.IntN(len(manyRoles))], set(1+rng.Int64N(6), rng.Int64N(6))
			r := tree.Role(id)
			n, bound := r.Fit(need)
			if fresh, _ := share.New(c.view).Role(id).Fit(need); fresh != n || (n > 0) != r.Chop(need).Equal(need) {
				t.Fatalf("seed %d: %d of %s fit in role %s, %d in a new tree, and it is chopped to %s", seed, n, need, id, fresh, r.Chop(need))
			}
			fits := n > 0 && need.FitsIn(c.view.Spare())
			made, err := c.reserve(node, id, need)
			if fits != (err == nil) || err != nil && !errors.Is(err, dcos.ErrExhausted) {
				t.Fatalf("seed %d: %d of %s fit in role %s (%s), the state says %v", seed, n, need, id, bound.Words(), err)
			}
			switch {
			case err != nil && bound.Guarantee && n == 0:
				kept++
			case err == nil && rng.IntN(4) == 0:
				c.must(state.Unreserve{ID: made})
			case err == nil:
				r.Take(need)
			}
		}
	}
	if kept < 100 {
		t.Errorf("guarantees have refused only %d times", kept)
	}
}

func TestTheOrderOfRolesIsTotal(t *testing.T) {
	t.Parallel()
	for seed := range seedtest.Seeds(t, 100) {
		tree := share.New(randomCluster(t, rand.New(rand.NewPCG(seed, 1))).view)
		var roles []*share.Role
		for _, id := range manyRoles {
			roles = append(roles, tree.Role(id))
		}
		slices.SortFunc(roles, share.Compare)
		for i, a := range roles {
			for _, b := range roles[i+1:] {
				if share.Compare(a, b) >= 0 || share.Compare(b, a) <= 0 {
					t.Fatalf("seed %d: %s and %s are out of order", seed, a.ID, b.ID)
				}
			}
		}
	}
}

func TestABoundSaysForWhomResourcesAreKept(t *testing.T) {
	t.Parallel()
	c := newCluster(t, set(20, 20), manyRoles...)
	c.quota("a", set(6, 0), 8)
	c.quota("a/x", set(6, 0), 0)
	c.quota("b", set(5, 0), 0)
	for role, want := range map[dcos.RoleID]string{
		"a/x": "role a uses 0 cpus and its limit is 8; raise the limit of role a to 10 cpus",
		"a/y": "role a uses 0 cpus and its limit is 8; raise the limit of role a to 10 cpus",
		"c":   "11 cpus are kept for the guarantee of roles a/x and b, and 20 is all that the cluster has free; lower the guarantee of roles a/x and b, or add machines",
	} {
		if n, b := share.New(c.view).Role(role).Fit(set(10, 1)); n != 0 || b.Words()+"; "+b.Help() != want {
			t.Errorf("role %s: %d fit: %s; %s", role, n, b.Words(), b.Help())
		}
	}
	_, b := share.New(c.view).Role("a/y").Fit(set(3, 1))
	if want := "6 cpus are kept for the guarantee of role a/x, and 8 is all that role a has left within its limit"; b.Words() != want {
		t.Errorf("within a limit: %s", b.Words())
	}
	if n, _ := share.Idle(c.view).Role("c").Fit(set(10, 1)); n != math.MaxInt {
		t.Errorf("%d fit in an idle tree", n)
	}
}

func TestFairSharesDivideTheClusterAmongRolesWithWork(t *testing.T) {
	t.Parallel()
	c := newCluster(t, set(100, 100), manyRoles...)
	c.must(state.PutRole{Role: "a", Weight: 3000})
	for _, role := range []dcos.RoleID{"a", "a/x", "a/y", "b/x"} {
		if _, err := c.reserve(node, role, set(10, 5)); err != nil {
			t.Fatal(err)
		}
	}
	var got []string
	for _, s := range share.Standings(c.view) {
		got = append(got, fmt.Sprint(s.ID, " ", share.Percent(s.Share), " ", share.Percent(s.Fair)))
	}
	want := []string{"a 30% 75%", "a/x 10% 25%", "a/x/deep 0% 0%", "a/y 10% 25%", "ab 0% 0%", "b 10% 25%", "b/x 10% 25%", "c 0% 0%"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAStoredGuaranteeKeepsNothingFreeUntilTheUpgradeIsFinished(t *testing.T) {
	t.Parallel()
	for level, want := range map[uint64]int{3: 10, 4: 2} {
		c := &cluster{t: t, view: state.New().View()}
		c.must(state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "test", Level: level}}, putNode(node, set(10, 10)))
		c.must(state.PutRole{Role: "a"})
		c.quota("a", set(8, 8), 0)
		if got := c.fill(map[dcos.RoleID]resource.Set{dcos.DefaultRole: set(1, 1)})[dcos.DefaultRole]; got != want {
			t.Errorf("at level %d another role gets %d tasks, want %d", level, got, want)
		}
	}
}
