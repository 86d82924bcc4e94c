package offer

import (
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
)

// framework is a connected framework.
type framework struct {
	Framework
	members  []*member
	withheld string // why it gets no offers; "" if it does

	offers map[ID]*offer
	queue  []*offer // its offers, oldest first, and some that have ended
	taken  graveyard

	inverses map[*node]*inverse
	askAt    dcos.Time // when they need attention; 0 means never
	surveyed bool      // it was asked to leave the nodes that were leaving when it came

	stats    Stats
	lastLoss string // the last race that it lost, in words
	lostAt   dcos.Time
	news     News
	told     bool // it is in Core.news
}

func newFramework() *framework {
	return &framework{offers: map[ID]*offer{}, inverses: map[*node]*inverse{}}
}

// member is a framework in one of its roles: what stands in line.
type member struct {
	f           *framework
	role        dcos.RoleID
	suppressed  bool
	gone        bool // the framework has left the role; what it is taking no longer counts
	minimum     []resource.Set
	constraints *Constraints

	pending bitset       // nodes that it has not looked at since they last had news for it
	barred  bitset       // nodes that it may not have, whatever is free there
	capped  bitset       // nodes of which its quota has kept something from it
	quota   resource.Set // what its quota allowed when it last looked
	cursor  int          // the slot at which it looks on

	filters map[*node]*filter
	sweepAt dcos.Time // when some of them end; 0 means never

	fresh []*offer // within their head start, in the order in which that ends
	// Amounts of unreserved resources:
	counted resource.Set // in fresh offers, and being taken
	overdue resource.Set // in its other offers

	habits
	standing
}

// standing is a member's place in Core.tree. It is valid if share belongs to that tree.
type standing struct {
	tree  *share.Tree
	share *share.Role
	holds resource.Set // in the view
}

// defaultMinimum is Mesos' min_allocatable_resources.
var defaultMinimum = []resource.Set{{CPUs: leastCPUs}, {Mem: leastMem}}

const (
	leastCPUs resource.Scalar = 10
	leastMem  resource.Scalar = 32_000
)

// Connect adds a framework that has subscribed. If it was connected, its offers end
// without a word and its filters are forgotten, as in Mesos.
func (c *Core) Connect(now dcos.Time, info Framework) {
	c.now = now
	f, ok := c.frameworks[info.ID]
	if !ok {
		f = newFramework()
		c.frameworks[info.ID], c.connected = f, append(c.connected, f)
	}
	c.forget(f)
	c.configure(f, info)
	for _, m := range f.members {
		c.revive(m)
	}
}

// Update changes what a connected framework wants. Its offers in roles that it
// gives up are rescinded, and a role that it no longer suppresses is revived.
func (c *Core) Update(now dcos.Time, info Framework) {
	if f, ok := c.frameworks[info.ID]; ok {
		c.now = now
		c.configure(f, info)
	}
}

// Disconnect removes a framework. Its offers end without a word.
func (c *Core) Disconnect(id dcos.FrameworkID) {
	f, ok := c.frameworks[id]
	if !ok {
		return
	}
	c.forget(f)
	c.configure(f, Framework{ID: id})
	delete(c.frameworks, id)
	c.connected = slices.DeleteFunc(c.connected, func(o *framework) bool { return o == f })
}

// forget ends all that a framework was offered or asked.
func (c *Core) forget(f *framework) {
	for _, o := range f.outstanding() {
		c.end(o)
	}
	clear(f.inverses)
	f.taken, f.news, f.withheld, f.askAt, f.surveyed = graveyard{}, News{Framework: f.ID}, "", 0, false
}

func (c *Core) configure(f *framework, info Framework) {
	old := make(map[dcos.RoleID]*member, len(f.members))
	for _, m := range f.members {
		old[m.role] = m
	}
	suppressed := setOf(info.Suppressed)
	f.Framework, f.members = info, nil
	for _, role := range info.Roles {
		m, known := old[role]
		if delete(old, role); !known {
			// Members begin at different nodes, so that those who answer late seldom meet.
			m = &member{f: f, role: role, suppressed: true, cursor: len(c.members) * 257 % max(1, len(c.slots))}
			c.members = append(c.members, m)
		}
		f.members = append(f.members, m)
		if m.minimum, known = info.Minimum[role]; !known {
			m.minimum = defaultMinimum
		}
		m.constraints, m.barred = info.Constraints[role], nil
		m.pending.addAll(c.all)
		if m.suppressed && !suppressed[role] {
			c.revive(m)
		}
		m.suppressed = suppressed[role]
	}
	if len(old) > 0 {
		c.dismiss(f, old)
	}
}

// dismiss removes members of a framework.
func (c *Core) dismiss(f *framework, gone map[dcos.RoleID]*member) {
	for _, o := range f.outstanding() {
		if gone[o.Role] != nil {
			c.rescind(o, roleRemoved)
		}
	}
	for _, m := range gone {
		c.clearFilters(m)
		m.gone = true
	}
	c.members, c.tree = slices.DeleteFunc(c.members, func(m *member) bool { return m.gone }), nil
}

func setOf(roles []dcos.RoleID) map[dcos.RoleID]bool {
	set := make(map[dcos.RoleID]bool, len(roles))
	for _, r := range roles {
		set[r] = true
	}
	return set
}

// Suppress stops offers in some roles of a framework, or in all if it names none.
// Outstanding offers stay. It changes nothing if the framework lacks one of the roles.
func (c *Core) Suppress(id dcos.FrameworkID, roles []dcos.RoleID) error {
	members, err := c.membersOf(id, roles)
	for _, m := range members {
		m.suppressed = true
	}
	return err
}

// Revive undoes Suppress, and forgets what the framework has refused in these roles.
func (c *Core) Revive(now dcos.Time, id dcos.FrameworkID, roles []dcos.RoleID) error {
	c.now = now
	members, err := c.membersOf(id, roles)
	for _, m := range members {
		m.suppressed = false
		c.revive(m)
	}
	if len(members) > 0 {
		c.askAgain(members[0].f)
	}
	return err
}

func (c *Core) revive(m *member) {
	c.clearFilters(m)
	m.pending.addAll(c.all)
	m.askedAt = c.now
}

func (c *Core) membersOf(id dcos.FrameworkID, roles []dcos.RoleID) ([]*member, error) {
	f, ok := c.frameworks[id]
	switch {
	case !ok:
		return nil, fmt.Errorf("%w: framework %s is not connected", dcos.ErrNotFound, id)
	case len(roles) == 0:
		return f.members, nil
	}
	named := setOf(roles)
	var members []*member
	for _, m := range f.members {
		if named[m.role] {
			members = append(members, m)
			delete(named, m.role)
		}
	}
	if i := slices.IndexFunc(roles, func(r dcos.RoleID) bool { return named[r] }); i >= 0 {
		return nil, fmt.Errorf("%w: framework %s does not have the role %.64q", dcos.ErrInvalid, id, roles[i])
	}
	return members, nil
}

// Withhold stops offers to a framework for a reason, which Why gives as a sentence
// of its own. An empty reason lets it have offers again.
func (c *Core) Withhold(id dcos.FrameworkID, reason string) {
	if f, ok := c.frameworks[id]; ok {
		f.withheld = reason
	}
}

// wants reports whether the member takes offers at all.
func (m *member) wants() bool { return !m.suppressed && m.f.withheld == "" }

// habits are what a member has done with its offers.
type habits struct {
	askedAt    dcos.Time // when it last subscribed or revived
	acceptedAt dcos.Time // when it last took something; 0 if it never has
	declines   int       // since then
	spurned    int       // those of them that were large enough for bite
	sitting    bool      // its last head start ran out, and it has answered nothing in time since
	pace       time.Duration
	bite       resource.Set // what one of its last tasks took
	lastOffer  uint64       // Core.seq at its last offer
}

// A mood is how much demand a member shows.
type mood uint8

const (
	keen     mood = iota // it takes what it is offered
	asking               // it has come or revived, and may take something
	declines             // it keeps declining
	sits                 // it leaves offers unanswered
)

const (
	// A member keeps declining if it has declined so many offers in a row, and has
	// shown no demand for that long.
	patience    = 3
	demandLasts = 5 * time.Second

	// The head start of a member that is not keen, and the bounds of that of one that is.
	shortHeadStart = 500 * time.Millisecond
	minHeadStart   = time.Second
	maxHeadStart   = 5 * time.Second
)

func (h *habits) mood(now dcos.Time) mood {
	patient := h.declines < patience
	switch {
	case h.sitting:
		return sits
	case h.acceptedAt != 0 && (patient || now.Sub(h.acceptedAt) < demandLasts):
		return keen
	case patient || now.Sub(h.askedAt) < demandLasts:
		return asking
	}
	return declines
}

// promising reports whether the member is likely to take an offer that is large enough.
func (h *habits) promising(m mood) bool { return m == keen || m != sits && h.spurned < patience }

// headStart returns how long the member has an offer to itself. That follows its pace,
// so that a framework does not lose by being slow.
func (h *habits) headStart(now dcos.Time) time.Duration {
	if h.mood(now) != keen {
		return min(max(shortHeadStart, 2*h.pace), maxHeadStart)
	}
	return min(max(minHeadStart, 2*h.pace), maxHeadStart)
}

// accepted records that the member has launched tasks on an offer of some age.
func (h *habits) accepted(now dcos.Time, age time.Duration, used resource.Set, tasks int) {
	h.acceptedAt, h.declines, h.spurned, h.sitting = now, 0, 0, false
	if age < maxHeadStart { // otherwise no head start would have helped
		h.pace = max(age, h.pace-h.pace/8)
	}
	if n := resource.Scalar(tasks); n > 0 {
		h.bite = resource.Set{CPUs: used.CPUs / n, Mem: used.Mem / n, Disk: used.Disk / n, GPUs: used.GPUs / int64(n)}
	}
}
