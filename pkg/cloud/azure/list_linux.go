package azure

import (
	"cmp"
	"context"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/resourcemanager/compute/armcompute/v9"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// member is a machine of the set. Its ID is Azure's vmId, by which cloud-init knows it too: names
// and instance ids are used again.
type member struct {
	cloud.Instance
	handle  string // by which the set deletes it
	path    string // its resource id
	trouble *cloud.Error
}

// List implements cloud.Provider. A set that was deleted has no machines.
func (s *scaleSet) List(ctx context.Context) (cloud.Listing, error) {
	set, err := s.find(ctx)
	if err != nil {
		return cloud.Listing{}, err
	}
	if set == nil {
		return cloud.Listing{Trouble: s.missing()}, nil
	}
	members, err := s.members(ctx, set)
	if err != nil {
		return cloud.Listing{}, err
	}
	var addresses map[string][]string
	if len(members) > 0 {
		if addresses, err = s.addresses(ctx, set); err != nil {
			return cloud.Listing{}, err
		}
	}
	out := cloud.Listing{Size: capacity(set)}
	for _, m := range members {
		if m.Addresses = addresses[strings.ToLower(m.path)]; m.ID != "" {
			out.Instances = append(out.Instances, m.Instance)
		}
		out.Trouble = cmp.Or(out.Trouble, m.trouble)
	}
	// A set stays "Failed" until its next change, also when it has all that it should have.
	if out.Trouble == nil && len(members) < out.Size && strings.EqualFold(of(set.Properties.ProvisioningState), "Failed") {
		out.Trouble = s.failure(ctx, set)
	}
	return out, nil
}

// find returns the set, with its properties and SKU, or nil if Azure says that there is none.
func (s *scaleSet) find(ctx context.Context) (*armcompute.VirtualMachineScaleSet, error) {
	set, err := s.get(ctx)
	switch {
	case code(err) == "ResourceNotFound" || code(err) == "ResourceGroupNotFound":
		return nil, nil
	case err != nil:
		return nil, s.explainRead(readSet, err)
	case set.ID == nil || set.Properties == nil:
		return nil, cloud.Errorf(cloud.Unreachable, "the answer to %s is no scale set: check the pool's endpoint", readSet)
	}
	cluster, pool := tag(set, cloud.TagCluster), tag(set, cloud.TagPool)
	if cluster != "" && (cluster != s.cluster || pool != s.pool.Name) {
		return nil, cloud.Errorf(cloud.Invalid, "the scale set %s belongs to the pool %.64q of the cluster %.64q: if that pool is gone, remove the set's tags %s and %s",
			s.spec.ScaleSet, pool, cluster, cloud.TagCluster, cloud.TagPool)
	}
	set.SKU = cmp.Or(set.SKU, &armcompute.SKU{})
	return set, nil
}

// read returns the set and then its machines.
func (s *scaleSet) read(ctx context.Context) (*armcompute.VirtualMachineScaleSet, []member, error) {
	set, err := s.find(ctx)
	if err != nil {
		return nil, nil, err
	}
	if set == nil {
		return nil, nil, s.missing()
	}
	members, err := s.members(ctx, set)
	return set, members, err
}

func (s *scaleSet) missing() *cloud.Error {
	return cloud.Errorf(cloud.Invalid, "Azure has no scale set %s in the resource group %s: create it, or correct the pool's file", s.spec.ScaleSet, s.spec.ResourceGroup)
}

func capacity(set *armcompute.VirtualMachineScaleSet) int { return int(of(set.SKU.Capacity)) }

func isFlexible(set *armcompute.VirtualMachineScaleSet) bool {
	return of(set.Properties.OrchestrationMode) == armcompute.OrchestrationModeFlexible
}

func tag(set *armcompute.VirtualMachineScaleSet, name string) string {
	for key, value := range set.Tags {
		if strings.EqualFold(key, name) {
			return of(value)
		}
	}
	return ""
}

func (s *scaleSet) members(ctx context.Context, set *armcompute.VirtualMachineScaleSet) ([]member, error) {
	var out []member
	if !isFlexible(set) {
		vms, err := s.uniform(ctx)
		if err != nil {
			return nil, s.explainRead(readUniform, err)
		}
		for _, vm := range vms {
			p := of(vm.Properties)
			m := member{handle: of(vm.InstanceID), path: of(vm.ID), Instance: cloud.Instance{ID: of(p.VMID), Type: cmp.Or(of(of(vm.SKU).Name), of(set.SKU.Name)), Zone: first(vm.Zones)}}
			m.StartedAt = max(dcos.TimeOf(of(p.TimeCreated)), 0)
			out = append(out, s.judge(m, of(vm.Name), of(p.ProvisioningState), of(p.InstanceView).Statuses))
		}
		return out, nil
	}
	vms, err := s.flexible(ctx, *set.ID)
	if err != nil {
		return nil, s.explainRead(readFlexible, err)
	}
	for _, vm := range vms {
		p := of(vm.Properties)
		// This is the list of the whole resource group if an old API ignores the filter.
		if !strings.EqualFold(of(of(p.VirtualMachineScaleSet).ID), *set.ID) {
			continue
		}
		m := member{handle: of(vm.Name), path: of(vm.ID), Instance: cloud.Instance{ID: of(p.VMID), Type: string(of(of(p.HardwareProfile).VMSize)), Zone: first(vm.Zones)}}
		m.StartedAt = max(dcos.TimeOf(of(p.TimeCreated)), 0)
		out = append(out, s.judge(m, of(vm.Name), of(p.ProvisioningState), of(p.InstanceView).Statuses))
	}
	return out, nil
}

func first(zones []*string) string {
	if len(zones) == 0 {
		return ""
	}
	return of(zones[0])
}

// judge sets a machine's state. One that runs is alive, even if an extension or an update has failed.
func (s *scaleSet) judge(m member, name, provisioning string, statuses []*armcompute.InstanceViewStatus) member {
	var power string
	for _, status := range statuses {
		if state, ok := strings.CutPrefix(of(of(status).Code), "PowerState/"); ok {
			power = strings.ToLower(state)
		}
	}
	switch provisioning = strings.ToLower(provisioning); {
	case provisioning == "deleting":
		m.State = cloud.Ending
	case power == "running" || power == "starting" || provisioning == "creating":
	case provisioning == "failed":
		m.State, m.Cause = cloud.Failed, "Azure could not start "+s.quote(name)
		if m.trouble = s.failed(statuses); m.trouble != nil {
			m.Cause = m.trouble.Words
		}
	case power == "stopped" || power == "deallocating" || power == "deallocated":
		m.State, m.Cause = cloud.Failed, s.quote(name)+" is "+power
	}
	if m.ID == "" && m.State != cloud.Alive { // it will never get one
		m.ID = name
	}
	return m
}

// failed returns the failure among statuses such as "ProvisioningState/failed/AllocationFailed", or nil.
func (s *scaleSet) failed(statuses []*armcompute.InstanceViewStatus) *cloud.Error {
	for _, status := range statuses {
		if code, ok := strings.CutPrefix(of(of(status).Code), "ProvisioningState/failed/"); ok {
			kind, next := s.classify(code, of(status.Message), 0)
			return cloud.Errorf(kind, "Azure could not start a machine (%s): %s", s.quote(code+": "+of(status.Message)), next)
		}
	}
	return nil
}

// failure says why a set has fewer machines than it should.
func (s *scaleSet) failure(ctx context.Context, set *armcompute.VirtualMachineScaleSet) *cloud.Error {
	var statuses []*armcompute.InstanceViewStatus
	if !isFlexible(set) {
		statuses, _ = s.statuses(ctx) // only the words depend on it
	}
	return cmp.Or(s.failed(statuses), cloud.Errorf(cloud.Capacity, "Azure could not grow the scale set %s: see its activity log", s.spec.ScaleSet))
}
