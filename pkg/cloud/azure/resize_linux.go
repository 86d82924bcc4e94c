package azure

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/resourcemanager/compute/armcompute/v9"

	"github.com/dcos-go/dcos/pkg/cloud"
)

// Start implements cloud.Provider.
func (*scaleSet) Start(context.Context, cloud.Launch) (cloud.Instance, error) {
	return cloud.Instance{}, cloud.Errorf(cloud.Invalid, "a scale set starts its machines itself")
}

// Grow implements cloud.Provider.
func (s *scaleSet) Grow(ctx context.Context, size int) error {
	return s.alone(ctx, func() error {
		set, members, err := s.read(ctx)
		if err != nil || size <= capacity(set) || size < staying(members) {
			return err
		}
		if err := s.unfit(set); err != nil {
			return err
		}
		if types := s.pool.Types; len(types) > 0 && !strings.EqualFold(types[0].Name, of(set.SKU.Name)) {
			return cloud.Errorf(cloud.Invalid, "the scale set %s now has the type %s, not %s: add the pool again, with that type's price",
				s.spec.ScaleSet, s.quote(of(set.SKU.Name)), types[0].Name)
		}
		return s.resize(ctx, set, size)
	})
}

// Trim implements cloud.Provider. It waits for a quiet set, since only then is the list complete.
func (s *scaleSet) Trim(ctx context.Context) error {
	return s.alone(ctx, func() error {
		set, members, err := s.read(ctx)
		if err != nil || capacity(set) <= len(members) {
			return err
		}
		state := strings.ToLower(of(set.Properties.ProvisioningState))
		if state != "succeeded" && state != "failed" || staying(members) < len(members) {
			return cloud.Errorf(cloud.Throttled, "Azure is still changing the scale set %s: it is tried again later", s.spec.ScaleSet)
		}
		// The capacity of a flexible set may still count machines that were deleted in another way.
		// Lowering it then ends as many of the others.
		if isFlexible(set) && len(members) > 0 {
			return cloud.Errorf(cloud.Invalid, "the flexible scale set %s has %d machines for a capacity of %d, and lowering that could end them: "+
				"it is lowered once the set is empty, so return its machines (dcos pool return), or use a uniform set", s.spec.ScaleSet, len(members), capacity(set))
		}
		return s.resize(ctx, set, len(members))
	})
}

// Stop implements cloud.Provider. Azure lowers the capacity by itself.
func (s *scaleSet) Stop(ctx context.Context, instance string) error {
	return s.StopAll(ctx, []string{instance})
}

// StopAll implements cloud.WaveStopper.
func (s *scaleSet) StopAll(ctx context.Context, instances []string) error {
	return s.alone(ctx, func() error {
		set, err := s.find(ctx)
		if set == nil {
			return err
		}
		members, err := s.members(ctx, set)
		var handles []*string
		for _, m := range members {
			switch {
			case m.ID == "" || m.State == cloud.Ending || !slices.Contains(instances, m.ID):
			case m.handle == "" || m.handle == "*": // which would mean all
				return cloud.Errorf(cloud.Invalid, "Azure lists the machine %s without an instance id: delete it by hand", m.ID)
			default:
				handles = append(handles, &m.handle)
			}
		}
		if len(handles) == 0 {
			return err
		}
		if err := s.remove(ctx, handles); err != nil {
			return s.explain(deleteMembers, err)
		}
		return nil
	})
}

func (s *scaleSet) alone(ctx context.Context, change func() error) error {
	select {
	case s.changing <- struct{}{}:
		defer func() { <-s.changing }()
		return change()
	case <-ctx.Done():
		return cloud.Errorf(cloud.Throttled, "an earlier change of the scale set %s is not answered yet: it is tried again later", s.spec.ScaleSet)
	}
}

func staying(members []member) (n int) {
	for _, m := range members {
		if m.State != cloud.Ending {
			n++
		}
	}
	return n
}

// resize sets the capacity, unless the set has changed since it was read. The first call tags the
// set, whose new machines inherit that.
func (s *scaleSet) resize(ctx context.Context, set *armcompute.VirtualMachineScaleSet, size int) error {
	change := armcompute.VirtualMachineScaleSetUpdate{SKU: &armcompute.SKU{Name: set.SKU.Name, Tier: set.SKU.Tier, Capacity: new(int64(size))}}
	if tag(set, cloud.TagCluster) == "" {
		change.Tags = map[string]*string{} // they replace all that it has
		maps.Copy(change.Tags, set.Tags)
		change.Tags[cloud.TagCluster], change.Tags[cloud.TagPool] = &s.cluster, &s.pool.Name
	}
	if err := s.update(ctx, change, set.Etag); err != nil {
		return s.explain(writeSet, err)
	}
	return nil
}
