package dcos

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/resource"
)

// RoleID names a role as in Mesos: a share of the cluster, like "eng", or a
// part of one, like "eng/search". It is unrelated to Role, the kind of a
// machine.
type RoleID string

// DefaultRole is the role of apps that name none. It always exists, and nothing
// can be reserved for it.
const DefaultRole RoleID = "*"

// Limits of role names.
const (
	MaxRole      = 256 // bytes
	MaxRoleDepth = 8
)

// ParseRoleID checks a name against Mesos' rules.
func ParseRoleID(text string) (RoleID, error) {
	if text == string(DefaultRole) {
		return DefaultRole, nil
	}
	if text == "" || len(text) > MaxRole || strings.Count(text, "/") >= MaxRoleDepth {
		return "", fmt.Errorf("%w: role %.64q: expected 1 to %d bytes and at most %d parts", ErrInvalid, text, MaxRole, MaxRoleDepth)
	}
	for part := range strings.SplitSeq(text, "/") {
		switch {
		case part == "" || part == "." || part == ".." || part == "*":
			return "", fmt.Errorf("%w: role %q: %q is not a valid name", ErrInvalid, text, part)
		case part[0] == '-':
			return "", fmt.Errorf("%w: role %q: names must not begin with -", ErrInvalid, text)
		case strings.ContainsAny(part, "\t\n\v\f\r \b\x7f\\"):
			return "", fmt.Errorf("%w: role %q: names must not contain white space, backslashes or control characters", ErrInvalid, text)
		}
	}
	return RoleID(text), nil
}

// Parent returns the role above, "" for a top-level role.
func (r RoleID) Parent() RoleID {
	i := strings.LastIndexByte(string(r), '/')
	return r[:max(i, 0)]
}

// Covers reports whether r is other or one of its ancestors. What is reserved
// for r may then be used by other.
func (r RoleID) Covers(other RoleID) bool {
	return other == r || len(other) > len(r) && other[:len(r)] == r && other[len(r)] == '/'
}

// GroupRole returns the role with the name of the top-level group around an id,
// or "" if there is no such group. A team's builder counts as lying in the team's group.
func GroupRole(id AppID) RoleID {
	if team := id.buildsFor(); team != "" {
		return RoleID(team)
	}
	if top, _, ok := strings.Cut(strings.TrimPrefix(string(id), "/"), "/"); ok {
		return RoleID(top)
	}
	return ""
}

// RoleInfo holds the settings of a role.
type RoleInfo struct {
	ID RoleID `cbor:"1,keyasint"`
	// Weight is in thousandths. A role with 2000 gets twice as much as one with
	// 1000 if both want more than there is.
	Weight uint32 `cbor:"2,keyasint"`
	Quota  Quota  `cbor:"3,keyasint"`
	// Written by state only. Forced means that the limit was set below the
	// role's consumption at that time, or that right-sized tasks have outgrown
	// it. The role keeps what it has but gets nothing more.
	Forced    bool `cbor:"4,keyasint,omitempty"`
	CreatedAt Time `cbor:"5,keyasint,omitempty"`
	// Rightsize holds for the apps of the role, and of those below it, that have no setting.
	Rightsize Rightsize `cbor:"245,keyasint,omitempty" json:",omitempty" since:"4"`
}

// Quota limits the consumption of a role, including the roles below it, and
// guarantees resources to it. Consumption is everything reserved for the role,
// used or not, plus what its live tasks use beyond that.
type Quota struct {
	Limit     resource.Limit `cbor:"1,keyasint,omitempty"`
	Guarantee resource.Set   `cbor:"2,keyasint,omitempty"` // without ports
}

// ReservationID identifies a reservation. The proposer chooses it and never
// reuses it.
type ReservationID string

// Reservation is a part of a node's resources that only one role, and the roles
// below it, may use.
type Reservation struct {
	ID        ReservationID     `cbor:"1,keyasint"`
	Node      NodeID            `cbor:"2,keyasint"`
	Role      RoleID            `cbor:"3,keyasint"`
	Resources resource.Set      `cbor:"4,keyasint"`
	Principal string            `cbor:"5,keyasint,omitempty"` // who made the reservation
	Labels    map[string]string `cbor:"6,keyasint,omitempty"`
	CreatedAt Time              `cbor:"7,keyasint,omitempty"` // written by state
	// App restricts the reservation to the instances of one app. Its id then
	// begins with ReservationPrefix, and its role may be DefaultRole.
	App AppID `cbor:"8,keyasint,omitempty" since:"2"`
	// Instance is the instance that it was made for. Another one may use it
	// later.
	Instance string `cbor:"9,keyasint,omitempty" since:"2"`
	// Below holds the levels that the reservation refines.
	Below Stack `cbor:"213,keyasint,omitempty" since:"4"`
}

// VolumeID identifies a persistent volume. The proposer chooses it and never
// reuses it.
type VolumeID string

// Volume is a persistent volume: a part of a reservation's disk space whose
// files outlive tasks, agents and reboots.
type Volume struct {
	ID          VolumeID        `cbor:"1,keyasint"`
	Reservation ReservationID   `cbor:"2,keyasint"`
	Size        resource.Scalar `cbor:"3,keyasint"` // MiB
	Principal   string          `cbor:"4,keyasint,omitempty"`

	// Written by state only. A volume belongs to one task at a time. Later
	// tasks have a higher epoch, by which a node that was cut off tells the old
	// one from the new one.
	Node      NodeID `cbor:"10,keyasint,omitempty"`
	Task      TaskID `cbor:"11,keyasint,omitempty"` // "" means none
	Epoch     Epoch  `cbor:"12,keyasint,omitempty"` // of the current or last task
	CreatedAt Time   `cbor:"13,keyasint,omitempty"`

	// Path is the mount point in the app's tasks.
	Path string `cbor:"20,keyasint,omitempty" since:"2"`
	// Dropped means that the node is to destroy the volume. Written by state.
	Dropped bool `cbor:"21,keyasint,omitempty" since:"2"`
	// FreedAt is when its last task ended. Written by state.
	FreedAt Time `cbor:"22,keyasint,omitempty" since:"4"`
	// Name and Shared are as in PortionVolume. A shared volume has no Task.
	Name   string `cbor:"213,keyasint,omitempty" since:"4"`
	Shared bool   `cbor:"214,keyasint,omitempty" since:"4"`
	// Borrowers counts the live containers of frameworks that use it without being its Task.
	// Written by state.
	Borrowers uint32 `cbor:"215,keyasint,omitempty" since:"4"`
	// Disk is the path of the further disk that it lies on; "" means the data disk.
	Disk string `cbor:"440,keyasint,omitempty" json:",omitempty" since:"4"`
	// Whole is the size of that disk, if the volume has all of it. Written by state.
	Whole resource.Scalar `cbor:"441,keyasint,omitempty" json:",omitempty" since:"4"`
	// CopyOf is the volume that is being moved into this one, which no task may use yet.
	CopyOf VolumeID `cbor:"442,keyasint,omitempty" json:",omitempty" since:"4"`
	// Finding is written by state.
	Finding Finding `cbor:"531,keyasint,omitempty" json:",omitempty" since:"5"`
}

// TaskHold holds the reservation and volumes that a task uses, and details that
// few tasks have.
type TaskHold struct {
	// Reservation provides all resources of the task except ports; "" means
	// none.
	Reservation ReservationID `cbor:"1,keyasint"`
	Volumes     []VolumeID    `cbor:"2,keyasint,omitempty"`

	// IP is the task's own address on its node, once the agent has reported it;
	// "" means the node's address.
	IP string `cbor:"100,keyasint,omitempty" since:"2"`
	// Overlay means that the state has chosen IP, which no agent can change.
	Overlay bool `cbor:"160,keyasint,omitempty" since:"4"`
	// Containers are the states of a pod's containers, in the order of its
	// definition; nil until the agent has reported them.
	Containers []ContainerState `cbor:"61,keyasint,omitempty" since:"2"`

	// Draws take the place of Reservation in the container of a framework. What they leave
	// of its Need is unreserved.
	Draws []Draw `cbor:"213,keyasint,omitempty" since:"4"`
	// KillGraceMillis, if set, replaces the grace period of the task's app and its containers.
	KillGraceMillis *int64 `cbor:"214,keyasint,omitempty" since:"4"`
	// Guest means that an older group of the same default executor holds the executor's resources.
	Guest bool `cbor:"215,keyasint,omitempty" since:"4"`

	// Asked and BestEffort are those of the task's Allocation.
	Asked      Size `cbor:"245,keyasint,omitempty" since:"4"`
	BestEffort bool `cbor:"246,keyasint,omitempty" since:"4"`

	// Claim is all that a waiting task can hold.
	Claim *Claim `cbor:"255,keyasint,omitempty" since:"4"`
}

// Updated returns the hold of a task after its agent has reported an address and
// the states of its containers. Empty arguments change nothing, and no
// container returns to an earlier state. It does not modify h, which may be
// nil.
func (h *TaskHold) Updated(ip string, containers []ContainerState) *TaskHold {
	if h != nil && h.Overlay {
		ip = ""
	}
	if (ip == "" || h != nil && h.IP == ip) && len(containers) == 0 {
		return h
	}
	next := &TaskHold{}
	if h != nil {
		*next = *h
	}
	if ip != "" {
		next.IP = ip
	}
	if len(containers) > 0 {
		known := next.Containers
		next.Containers = slices.Clone(containers)
		for i := range min(len(known), len(containers)) {
			if known[i].State.Terminal() || known[i].State > containers[i].State {
				next.Containers[i] = known[i]
			}
		}
	}
	return next
}
