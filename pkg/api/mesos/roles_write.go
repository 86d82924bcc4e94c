package mesos

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// maxRolesInCall bounds the roles that one call changes.
	maxRolesInCall = 1000
	maxWeight      = 1_000_000
)

// roleChange collects the commands that change roles, all or none.
type roleChange struct {
	view  state.View
	named []string
	made  map[dcos.RoleID]bool
	cmds  []state.Command
}

// role reads the name of a role, and makes it and those above it: Mesos' roles need not exist.
func (c *roleChange) role(name string) (dcos.RoleID, error) {
	id, err := dcos.ParseRoleID(name)
	switch {
	case err != nil:
		return "", err
	case len(c.named) == maxRolesInCall:
		return "", fmt.Errorf("%w: a call changes at most %d roles", dcos.ErrInvalid, maxRolesInCall)
	case slices.Contains(c.named, name):
		return "", fmt.Errorf("%w: role %s is named twice", dcos.ErrInvalid, id)
	}
	c.named = append(c.named, name)
	c.create(id)
	return id, nil
}

func (c *roleChange) create(id dcos.RoleID) {
	if _, exists := c.view.Role(id); id == "" || exists || c.made[id] {
		return
	}
	c.create(id.Parent())
	c.made[id], c.cmds = true, append(c.cmds, state.PutRole{Role: id})
}

// command returns all that was collected, or nil. It tells a dry run what is set.
func (c *roleChange) command(q *request, what string) state.Command {
	if len(c.cmds) == 0 {
		return nil
	}
	q.would = fmt.Sprintf("set the %s of %.500s", what, strings.Join(c.named, ", "))
	return state.All{Commands: c.cmds}
}

func newRoleChange(q *request) *roleChange {
	return &roleChange{view: q.view, made: map[dcos.RoleID]bool{}}
}

func (*server) updateWeights(q *request) (state.Command, error) {
	c := newRoleChange(q)
	for _, info := range q.call.UpdateWeights.WeightInfos {
		id, err := c.role(strings.TrimSpace(info.GetRole()))
		if err != nil {
			return nil, err
		}
		weight, err := resource.FromFloat(info.GetWeight())
		if err != nil || weight == 0 || weight > resource.Whole(maxWeight) {
			return nil, fmt.Errorf("%w: role %s: got the weight %v, expected 0.001 to %d", dcos.ErrInvalid, id, info.GetWeight(), maxWeight)
		}
		c.cmds = append(c.cmds, state.PutRole{Role: id, Weight: uint32(weight)})
	}
	return c.command(q, "weight"), nil
}

func (s *server) updateQuota(q *request) (state.Command, error) {
	cmd, err := quotaCommand(q, q.call.UpdateQuota.GetForce(), q.call.UpdateQuota.QuotaConfigs...)
	if cmd == nil {
		return nil, err
	}
	// Mesos answers 400 if the cluster is too small, or the role consumes too much.
	if _, res, _ := q.view.Try(s.State.Time(), cmd); errors.Is(res.Err(), dcos.ErrConflict) {
		_, why, _ := strings.Cut(res.Err().Error(), dcos.ErrConflict.Error()+": ")
		return nil, fmt.Errorf("%w: %s", dcos.ErrInvalid, why)
	}
	return cmd, nil
}

// quotaCommand replaces the quotas of roles. Unless they are forced, each is checked once all
// are set, so that one call can move a guarantee from one role to another.
func quotaCommand(q *request, force bool, configs ...*mesospb.QuotaConfig) (state.Command, error) {
	c := newRoleChange(q)
	var checks []state.Command
	for _, config := range configs {
		id, err := c.role(config.GetRole())
		if err != nil {
			return nil, err
		}
		quota, err := quotaOf(config)
		if err != nil {
			return nil, fmt.Errorf("quota of role %s: %w", id, err)
		}
		if force || len(configs) > 1 {
			c.cmds = append(c.cmds, state.PutQuota{Role: id, Quota: quota, Force: true})
		}
		if !force {
			checks = append(checks, state.PutQuota{Role: id, Quota: quota})
		}
	}
	c.cmds = append(c.cmds, checks...)
	return c.command(q, "quota"), nil
}

func quotaOf(config *mesospb.QuotaConfig) (q dcos.Quota, err error) {
	if q.Guarantee, err = convert.Quantities(config.Guarantees); err != nil {
		return q, err
	}
	most, err := convert.Quantities(config.Limits)
	if err != nil {
		return q, err
	}
	for _, name := range slices.Sorted(maps.Keys(config.Limits)) {
		switch resource.Kind(name) {
		case resource.CPUs:
			q.Limit.CPUs = &most.CPUs
		case resource.Mem:
			q.Limit.Mem = &most.Mem
		case resource.Disk:
			q.Limit.Disk = &most.Disk
		case resource.GPUs:
			q.Limit.GPUs = &most.GPUs
		default:
			return q, fmt.Errorf("%w: %.64q cannot be limited: expected cpus, mem, disk or gpus", dcos.ErrInvalid, name)
		}
	}
	return q, q.Check()
}

// setQuota answers the older call, whose guarantee is the limit too.
func (*server) setQuota(q *request) (state.Command, error) {
	in := q.call.SetQuota.QuotaRequest
	if info, _ := q.view.Role(dcos.RoleID(in.GetRole())); hasQuota(info) {
		return nil, fmt.Errorf("%w: role %s has a quota already: remove it first, or use UPDATE_QUOTA", dcos.ErrInvalid, info.ID)
	}
	amounts := map[string]*mesospb.Value_Scalar{}
	for _, r := range in.GetGuarantee() {
		reserved := len(r.Reservations) > 0 || r.Reservation != nil || r.GetRole() != "" && r.GetRole() != string(dcos.DefaultRole)
		if r.Scalar == nil || reserved || r.Disk != nil || r.Revocable != nil || amounts[r.GetName()] != nil {
			return nil, fmt.Errorf("%w: guarantee of %.64q: expected one plain, unreserved scalar", dcos.ErrInvalid, r.GetName())
		}
		amounts[r.GetName()] = r.Scalar
	}
	if len(amounts) == 0 {
		return nil, fmt.Errorf("%w: the quota has no guarantee: name at least one resource", dcos.ErrInvalid)
	}
	return quotaCommand(q, in.GetForce(), &mesospb.QuotaConfig{Role: in.Role, Guarantees: amounts, Limits: amounts})
}

func (*server) removeQuota(q *request) (state.Command, error) {
	info, _ := q.view.Role(dcos.RoleID(q.call.RemoveQuota.GetRole()))
	if !hasQuota(info) {
		return nil, fmt.Errorf("%w: role %.80q has no quota to remove", dcos.ErrInvalid, q.call.RemoveQuota.GetRole())
	}
	q.would = fmt.Sprintf("remove the limit and the guarantee of role %s", info.ID)
	return state.PutQuota{Role: info.ID}, nil
}
