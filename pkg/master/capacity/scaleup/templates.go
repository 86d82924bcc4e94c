package scaleup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// assumedDiskGiB is the disk of a type that names none, until one of its machines has joined.
const assumedDiskGiB = 100

// Remembered is how long the size of a machine that was returned stands for its type, unless the pool
// is changed. The image may be changed without it.
const Remembered = 24 * time.Hour

// sample is the id of a node that is only tried out.
const sample dcos.NodeID = "sample"

// Templates imagines the nodes that the machines of pools would be.
type Templates struct {
	joined  map[[2]string]*dcos.Node // the newest, by pool and type
	before  map[[2]string]*dcos.Node // the same for those that joined before their pool was changed
	daemons []placement.Request      // of the apps on every node
}

// NewTemplates returns the templates of a view. It reads all apps.
func NewTemplates(v state.View) *Templates {
	s := &Templates{joined: map[[2]string]*dcos.Node{}, before: map[[2]string]*dcos.Node{}}
	remember := func(r *dcos.Rental) {
		if p, _ := v.Pool(r.Pool); !r.Offered.IsZero() && !p.Installed() { // those need not be alike
			s.joined[[2]string{r.Pool, r.Type}] = &dcos.Node{Total: r.Offered, Named: namedPorts(), Isolation: r.Isolation}
		}
	}
	for p := range v.Pools() {
		for _, e := range slices.Backward(v.EndedRentals(p.Name)) {
			if v.Time().Sub(e.At) < Remembered {
				remember(&e.Rental)
			}
		}
	}
	for r := range v.RentalsOf(state.AllPools) {
		key := [2]string{r.Pool, r.Type}
		switch n, ok := v.NodeOfRental(r); {
		case !ok:
			remember(r)
		case r.Offered.IsZero():
			s.before[key] = n
		default:
			s.joined[key] = n
		}
	}
	for row := range v.AllApps() {
		a := row.App
		if !a.EveryNode || a.Instances == 0 || a.BestEffort() || row.Deleting {
			continue
		}
		if rules, err := placement.Compile(a.Constraints); err == nil {
			r := placement.NewRequest(a, rules, launch.Needs(a))
			r.Allocate(row.Demand(a))
			s.daemons = append(s.daemons, r)
		}
	}
	return s
}

// Node returns a new machine as a node. It is like the last of its type that has joined, since that
// is more certain than what the pool says. A change of the pool may have mended what an older one lacks.
func (s *Templates) Node(id dcos.NodeID, pool *dcos.Pool, t *dcos.MachineType, zone string) *dcos.Node {
	n := &dcos.Node{
		ID: id, Hostname: string(id), State: dcos.NodeActive, Isolation: dcos.IsolationContainer,
		Total: t.Size, Named: namedPorts(),
	}
	n.Total.Ports = resource.Ranges{{First: 1025, Last: 32000}}
	n.Total.Disk = cmp.Or(n.Total.Disk, resource.Whole(1024*cmp.Or(pool.Provider.DiskGiB(), assumedDiskGiB)))
	key := [2]string{pool.Name, t.Name}
	if old := s.before[key]; old != nil {
		n.Total, n.Named, n.Attributes = old.Total.Plus(n.Total.Excess(old.Total)), old.Named, old.Attributes
	}
	if like := s.joined[key]; like != nil {
		n.Total, n.Named, n.Isolation = like.Total, like.Named, like.Isolation
		if like.ID != "" { // of a returned machine they are not known
			n.Attributes, n.Drivers = like.Attributes, like.Drivers
		}
		if n.Firewall = dcos.DropsNothing; !pool.Installed() { // they share an image, so more of them would not help
			n.Firewall, n.NoOverlay = like.Firewall, like.NoOverlay
		}
	}
	pool.Describe(n, &dcos.Rental{ID: string(id), Pool: pool.Name, Type: t.Name, Zone: zone})
	return n
}

// namedPorts returns the ports that agents by default give only to tasks that name them.
func namedPorts() resource.Ranges { return resource.Ranges{{First: 1025, Last: 30999}} }

// Set puts a node into an index, with only the apps of every node on it. It returns what is free.
func (s *Templates) Set(x *placement.Index, n *dcos.Node) resource.Set {
	x.Update(n, n.Total)
	for i := range s.daemons {
		x.PlaceAt(n.ID, &s.daemons[i], 1)
	}
	free, _ := x.Free(n.ID)
	return free
}

// Zones returns the zones in which a pool starts machines; at least one, which may have no name.
func Zones(pool *dcos.Pool) []string {
	if len(pool.Zones) == 0 {
		return []string{""}
	}
	return pool.Zones
}

// Kind is a type of machine in a zone.
type Kind struct {
	Type *dcos.MachineType
	Zone string
}

// Suitable returns the kinds of a pool's machines of which a new one could run a task of the
// request. nodes has the cluster's nodes, and is left as it was. If there is no such kind, lack
// says what the kinds lack.
func (s *Templates) Suitable(nodes *placement.Index, pool *dcos.Pool, r *placement.Request) (kinds []Kind, lack placement.Explanation) {
	if r.Local() {
		nodes = placement.New()
	}
	defer nodes.Remove(sample)
	for i := range pool.Types {
		for _, zone := range Zones(pool) {
			t := &pool.Types[i]
			s.Set(nodes, s.Node(sample, pool, t, zone))
			if len(nodes.PlaceAt(sample, r, 1)) > 0 {
				kinds = append(kinds, Kind{t, zone})
			}
		}
	}
	if len(kinds) > 0 {
		return kinds, lack
	}
	all := placement.New()
	for i := range pool.Types {
		for _, zone := range Zones(pool) {
			s.Set(all, s.Node(dcos.NodeID(pool.Types[i].Name+" "+zone), pool, &pool.Types[i], zone))
		}
	}
	return nil, all.Explain(r)
}

// maxStock is how many machines of a type Stock returns.
const maxStock = 200

// Stock returns machines that the pools could have besides their nodes: of each type as many as
// the maximum allows. What does not fit on them does not fit into the pools.
func (s *Templates) Stock(v state.View) (nodes []*dcos.Node) {
	for pool := range v.Pools() {
		zones, n := Zones(pool), min(int(pool.Max)-v.Machines(pool.Name), maxStock)
		for i := range pool.Types {
			for j := 0; j < n && !pool.Removing; j++ {
				t := &pool.Types[i]
				nodes = append(nodes, s.Node(dcos.NodeID(fmt.Sprintf("%s %s %d", pool.Name, t.Name, j+1)), pool, t, zones[j%len(zones)]))
			}
		}
	}
	return nodes
}
