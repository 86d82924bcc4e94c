package dcos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/resource"
)

// MaxName bounds short texts such as ids, names and addresses, in bytes.
const MaxName = 512

// Limits of one app.
const (
	MaxInstances = 1 << 20
	MaxPorts     = 1000
)

const (
	maxGPUs       = 1 << 20 // keeps sums from overflowing
	maxLabels     = 256     // of a reservation
	maxSealed     = 4096    // bytes of sealed gossip keys
	maxGossipKeys = 8
)

// CheckSet returns ErrInvalid if the state could not do its arithmetic with the
// resources.
func CheckSet(s resource.Set) error {
	for _, v := range []resource.Scalar{s.CPUs, s.Mem, s.Disk} {
		if v < 0 || v > resource.MaxScalar {
			return fmt.Errorf("%w: amount %s, expected 0 to %s", ErrInvalid, v, resource.MaxScalar)
		}
	}
	if s.GPUs < 0 || s.GPUs > maxGPUs {
		return fmt.Errorf("%w: %d gpus, expected 0 to %d", ErrInvalid, s.GPUs, maxGPUs)
	}
	if len(s.Shares) > 0 {
		return fmt.Errorf("%w: a share of a GPU, expected whole ones", ErrInvalid)
	}
	if !slices.Equal(resource.NewRanges(s.Ports...), s.Ports) {
		return fmt.Errorf("%w: ports %s, expected sorted ranges that do not overlap", ErrInvalid, s.Ports)
	}
	return nil
}

// Check returns ErrInvalid if the state cannot store the node.
func (n *Node) Check() error {
	if n.ID == "" || n.Boot == "" {
		return fmt.Errorf("%w: node without an id or boot nonce", ErrInvalid)
	}
	for _, s := range []string{string(n.ID), n.Hostname, n.Addr, n.IP, n.Boot, n.Version, n.Region, n.Zone, n.Arch} {
		if len(s) > MaxName {
			return fmt.Errorf("%w: node %.64q: field of %d bytes, expected at most %d", ErrInvalid, n.ID, len(s), MaxName)
		}
	}
	for i, d := range n.Disks {
		if i == MaxDisks || d.Path == "" || len(d.Path) > MaxName || len(d.Profile) > MaxName || d.Size < 0 || d.Size > resource.MaxScalar {
			return fmt.Errorf("%w: node %s: expected at most %d disks, each with a path and a size", ErrInvalid, n.ID, MaxDisks)
		}
	}
	if len(n.Drivers) > MaxDrivers || slices.ContainsFunc(n.Drivers, func(d string) bool { return len(d) > MaxVolumeText }) {
		return fmt.Errorf("%w: node %s: expected at most %d drivers for volumes, of %d bytes each", ErrInvalid, n.ID, MaxDrivers, MaxVolumeText)
	}
	if len(n.GPUFaults) > MaxGPUFaults || slices.ContainsFunc(n.GPUFaults, func(f string) bool { return len(f) > MaxMessage }) {
		return fmt.Errorf("%w: node %s: expected at most %d faults of GPUs, of %d bytes each", ErrInvalid, n.ID, MaxGPUFaults, MaxMessage)
	}
	if err := CheckSet(n.Total); err != nil {
		return fmt.Errorf("node %s: %w", n.ID, err)
	}
	return nil
}

// Check returns ErrInvalid if the limit or the guarantee is out of range, or if
// the guarantee exceeds the limit.
func (q Quota) Check() error {
	if q.Guarantee.Ports != nil {
		return fmt.Errorf("%w: ports cannot be guaranteed, because they belong to nodes", ErrInvalid)
	}
	if err := CheckSet(q.Guarantee); err != nil {
		return err
	}
	for _, l := range []*resource.Scalar{q.Limit.CPUs, q.Limit.Mem, q.Limit.Disk} {
		if l != nil && (*l < 0 || *l > resource.MaxScalar) {
			return fmt.Errorf("%w: limit %s, expected 0 to %s", ErrInvalid, *l, resource.MaxScalar)
		}
	}
	if l := q.Limit.GPUs; l != nil && (*l < 0 || *l > maxGPUs) {
		return fmt.Errorf("%w: limit of %d gpus, expected 0 to %d", ErrInvalid, *l, maxGPUs)
	}
	if kind, over := q.Limit.Exceeded(q.Guarantee); over {
		return fmt.Errorf("%w: the guarantee of %s exceeds the limit", ErrInvalid, kind)
	}
	return nil
}

// Check returns ErrInvalid if the reservation can never be valid, whatever the
// state.
func (r *Reservation) Check() error {
	if r.ID == "" || len(r.ID) > MaxName+64 || len(r.Principal) > MaxName || len(r.Labels) > maxLabels {
		return fmt.Errorf("%w: reservation: expected an id and a principal of at most %d bytes each, and at most %d labels", ErrInvalid, MaxName, maxLabels)
	}
	for k, v := range r.Labels {
		if len(k) > MaxName || len(v) > MaxName {
			return fmt.Errorf("%w: reservation %s: expected label keys and values of at most %d bytes", ErrInvalid, r.ID, MaxName)
		}
	}
	if r.Resources.IsZero() {
		return fmt.Errorf("%w: reservation %s reserves nothing", ErrInvalid, r.ID)
	}
	if err := CheckSet(r.Resources); err != nil {
		return fmt.Errorf("reservation %s: %w", r.ID, err)
	}
	if r.App != "" && !strings.HasPrefix(string(r.ID), string(ReservationPrefix(r.App))) || len(r.Instance) > MaxName+64 {
		return fmt.Errorf("%w: reservation %s of app %s: its id must begin with %s", ErrInvalid, r.ID, r.App, ReservationPrefix(r.App))
	}
	if r.Role == "" || r.Role == DefaultRole && r.App == "" {
		return fmt.Errorf("%w: reservation %s: nothing can be reserved for role %s", ErrInvalid, r.ID, DefaultRole)
	}
	return nil
}

// Check returns ErrInvalid unless ParseAppID returns the id unchanged.
func (id AppID) Check() error {
	parsed, err := ParseAppID(string(id))
	if err == nil && parsed != id {
		err = fmt.Errorf("%w: app id %.64q, expected %q", ErrInvalid, id, parsed)
	}
	return err
}

// Check returns ErrInvalid if the state could not do its arithmetic with the
// app. All other rules are checked by package app.
func (a *App) Check() error {
	if err := a.ID.Check(); err != nil {
		return err
	}
	if err := a.checkNeed(); err != nil {
		return fmt.Errorf("app %s: %w", a.ID, err)
	}
	if err := a.checkOverlay(); err != nil {
		return err
	}
	if err := a.checkCare(); err != nil {
		return err
	}
	if err := a.checkPriority(); err != nil {
		return err
	}
	if err := a.checkAutoscale(); err != nil {
		return err
	}
	if err := cmp.Or(a.checkNetworkVolumes(), a.CheckSharing()); err != nil {
		return err
	}
	if err := a.checkSecrets(); err != nil {
		return err
	}
	if err := a.CheckFiles(); err != nil {
		return fmt.Errorf("app %s: %w", a.ID, err)
	}
	switch {
	case a.Need.Ports != nil:
		return fmt.Errorf("%w: app %s: ports must be requested by port definitions", ErrInvalid, a.ID)
	case a.Instances > MaxInstances:
		return fmt.Errorf("%w: app %s: %d instances, expected at most %d", ErrInvalid, a.ID, a.Instances, MaxInstances)
	case len(a.Ports) > MaxPorts:
		return fmt.Errorf("%w: app %s: %d ports, expected at most %d", ErrInvalid, a.ID, len(a.Ports), MaxPorts)
	case !(a.Upgrade.MinHealth >= 0 && a.Upgrade.MinHealth <= 1 && a.Upgrade.MaxOver >= 0 && a.Upgrade.MaxOver <= 1): // also refuses NaN
		return fmt.Errorf("%w: app %s: the shares of the upgrade strategy must be numbers from 0 to 1", ErrInvalid, a.ID)
	case a.Pod != nil:
		return a.Pod.check(a)
	}
	return nil
}

// PortSet returns host ports as a set. It returns ErrInvalid if they do not
// match HostPorts.
func (a *App) PortSet(ports []uint16) (resource.Ranges, error) {
	if want := len(a.HostPorts()); len(ports) != want {
		return nil, fmt.Errorf("%w: %d host ports, but the app asks for %d", ErrInvalid, len(ports), want)
	}
	if len(ports) == 0 {
		return nil, nil
	}
	for i, p := range a.TaskPorts(ports) {
		if required := a.HostPort(i); p == 0 && !a.Ports[i].Private || required != 0 && p != required {
			return nil, fmt.Errorf("%w: host port %d, but the app requires %d", ErrInvalid, p, required)
		}
	}
	if len(ports) == 1 {
		return resource.Ranges{{First: ports[0], Last: ports[0]}}, nil
	}
	set := resource.PortSet(ports...)
	if set.Size() != len(ports) {
		return nil, fmt.Errorf("%w: a host port appears twice in %v", ErrInvalid, ports)
	}
	return slices.Clip(set), nil
}

// Check returns ErrInvalid if agents may not report such a status.
func (s *Status) Check() error {
	switch {
	case s.State < TaskStaging || s.State > TaskLost:
		return fmt.Errorf("%w: task %s: agents cannot report state %d", ErrInvalid, s.Task, s.State)
	case len(s.Message) > MaxMessage || len(s.Reason) > MaxName || len(s.IP) > MaxName:
		return fmt.Errorf("%w: task %s: message of %d bytes, expected at most %d", ErrInvalid, s.Task, len(s.Message), MaxMessage)
	case s.Remains != nil && max(len(s.Remains.Stdout), len(s.Remains.Stderr)) > MaxLastLines:
		return fmt.Errorf("%w: task %s: expected last lines of at most %d bytes", ErrInvalid, s.Task, MaxLastLines)
	case len(s.Digests) > MaxContainers:
		return fmt.Errorf("%w: task %s: %d digests, expected at most %d", ErrInvalid, s.Task, len(s.Digests), MaxContainers)
	}
	for _, d := range s.Digests {
		if d != "" && !ValidDigest(d) {
			return fmt.Errorf("%w: task %s: %.100q is not a digest", ErrInvalid, s.Task, d)
		}
	}
	for i := range s.Containers {
		if s.Containers[i].State > TaskLost {
			return fmt.Errorf("%w: task %s: unknown state %d of container %d", ErrInvalid, s.Task, s.Containers[i].State, i)
		}
	}
	return nil
}

// Check returns ErrInvalid if the volume can never be valid, whatever the
// state.
func (v *Volume) Check() error {
	if v.ID == "" || len(v.ID) > MaxName || len(v.Path) > MaxName || len(v.Principal) > MaxName || v.Size <= 0 || v.Size > resource.MaxScalar {
		return fmt.Errorf("%w: volume: expected an id, a path and a principal of at most %d bytes each, and a size", ErrInvalid, MaxName)
	}
	return nil
}

// Check returns ErrInvalid if the state cannot store the package.
func (p *Package) Check() error {
	if err := p.App.Check(); err != nil {
		return err
	}
	if p.Name == "" || len(p.Name) > MaxName || len(p.Version) > MaxName {
		return fmt.Errorf("%w: package: expected a name of 1 to %d bytes and a version of at most as many", ErrInvalid, MaxName)
	}
	return nil
}

// Check returns ErrInvalid if the state cannot store the user.
func (u *User) Check() error {
	if len(u.Description) > MaxName {
		return fmt.Errorf("%w: user: a description has at most %d bytes", ErrInvalid, MaxName)
	}
	if u.ID == "" || len(u.ID) > MaxName || len(u.PasswordHash) > MaxName {
		return fmt.Errorf("%w: user: expected an id of 1 to %d bytes and a password hash of at most as many", ErrInvalid, MaxName)
	}
	return nil
}

// Check returns ErrInvalid if nobody could use the token, or if the state
// cannot store it.
func (k *JoinToken) Check() error {
	switch {
	case k.ID == "" || len(k.ID) > MaxName || len(k.SecretHash) == 0 || len(k.SecretHash) > MaxName:
		return fmt.Errorf("%w: join token: expected an id and the hash of its secret, of at most %d bytes each", ErrInvalid, MaxName)
	case k.Role != RoleMaster && k.Role != RoleAgent:
		return fmt.Errorf("%w: join token %s: role %q, expected %s or %s", ErrInvalid, k.ID, k.Role, RoleMaster, RoleAgent)
	}
	return nil
}

// Check returns ErrInvalid if the state cannot store the master.
func (m *Master) Check() error {
	switch {
	case m.ID == 0:
		return fmt.Errorf("%w: the id of a master must not be 0", ErrInvalid)
	case len(m.Name) > MaxName || len(m.Peer) > MaxName || len(m.API) > MaxName || len(m.Version) > MaxName:
		return fmt.Errorf("%w: master %016x: expected a name, addresses and a version of at most %d bytes each", ErrInvalid, uint64(m.ID), MaxName)
	}
	return nil
}

// Check returns ErrInvalid if the keys can never be valid, whatever the state.
func (r *GossipRing) Check() error {
	switch {
	case r.Step > GossipUse:
		return fmt.Errorf("%w: unknown step %d of a change of the gossip key", ErrInvalid, r.Step)
	case len(r.Sealed) == 0 || len(r.Sealed) > maxSealed || len(r.Keys) == 0 || len(r.Keys) > maxGossipKeys:
		return fmt.Errorf("%w: %d gossip keys in %d bytes, expected at most %d keys in %d bytes", ErrInvalid, len(r.Keys), len(r.Sealed), maxGossipKeys, maxSealed)
	}
	for _, k := range r.Keys {
		if k == "" || len(k) > MaxName {
			return fmt.Errorf("%w: fingerprint of %d bytes for a gossip key, expected 1 to %d", ErrInvalid, len(k), MaxName)
		}
	}
	return nil
}
