package azure

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/resourcemanager/compute/armcompute/v9"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// The most machines that Azure lets a set have, and one with a single placement group.
const maxSet, maxPlacementGroup = 1000, 100

// Check implements cloud.Provider. Azure cannot try a change without making it, so the permissions
// to write are not checked.
func (s *scaleSet) Check(ctx context.Context) (cloud.Offer, error) {
	set, members, err := s.read(ctx)
	if err != nil {
		return cloud.Offer{}, err
	}
	if err := s.unfit(set); err != nil {
		return cloud.Offer{}, err
	}
	if _, err := s.addresses(ctx, set); err != nil {
		return cloud.Offer{}, err
	}
	priority := of(set.Properties.VirtualMachineProfile.Priority)
	o := cloud.Offer{
		Max: maxSet, Present: staying(members), Warnings: s.warnings(set),
		Spot: priority == armcompute.VirtualMachinePriorityTypesSpot || priority == armcompute.VirtualMachinePriorityTypesLow,
	}
	if of(set.Properties.SinglePlacementGroup) {
		o.Max = maxPlacementGroup
	}
	for _, zone := range set.Zones {
		o.Zones = append(o.Zones, of(zone))
	}
	slices.Sort(o.Zones)
	lookUp := s.sizeFromSKUs
	if s.spec.APIVersion != "" { // the list of SKUs has versions of its own
		lookUp = s.sizeFromSizes
	}
	size, warning := lookUp(ctx, of(set.Location), *set.SKU.Name)
	if warning != "" {
		o.Warnings = append(o.Warnings, warning)
	}
	size.Disk = resource.Whole(1024 * int64(max(of(of(of(set.Properties.VirtualMachineProfile.StorageProfile).OSDisk).DiskSizeGB), 0)))
	o.Types = []dcos.MachineType{{Name: *set.SKU.Name, Size: size}}
	return o, nil
}

// unfit refuses a set whose machines would not be those that dcos has counted and priced.
func (s *scaleSet) unfit(set *armcompute.VirtualMachineScaleSet) error {
	p, why := set.Properties, ""
	switch {
	case p.VirtualMachineProfile == nil || set.SKU.Name == nil:
		why = "has no virtual machine profile, so it cannot start machines: make one that has"
	case of(p.Overprovision):
		why = fmt.Sprintf("overprovisions, so Azure would delete machines that may have joined: run `az vmss update -g %s -n %s --set overprovision=false`",
			s.spec.ResourceGroup, s.spec.ScaleSet)
	case len(of(p.SKUProfile).VMSizes) > 0:
		why = "mixes sizes (skuProfile): make a set and a pool for each size"
	case p.PriorityMixPolicy != nil:
		why = "mixes spot and regular machines (priorityMixPolicy): make a set and a pool for each kind"
	case of(p.VirtualMachineProfile.OSProfile).WindowsConfiguration != nil:
		why = "starts Windows: make one with an image of Linux"
	default:
		return nil
	}
	return cloud.Errorf(cloud.Invalid, "the scale set %s %s", s.spec.ScaleSet, why)
}

// warnings name the settings with which Azure would wipe machines, or leave something behind.
func (s *scaleSet) warnings(set *armcompute.VirtualMachineScaleSet) (out []string) {
	p, upgrades := set.Properties, of(set.Properties.UpgradePolicy)
	warn := func(is bool, words string) {
		if is {
			out = append(out, "the scale set "+s.spec.ScaleSet+" "+words)
		}
	}
	warn(of(of(p.AutomaticRepairsPolicy).Enabled), "repairs machines by itself, without draining them: turn automaticRepairsPolicy off")
	warn(of(of(upgrades.AutomaticOSUpgradePolicy).EnableAutomaticOSUpgrade), "replaces the disks of machines for new images: turn enableAutomaticOSUpgrade off")
	warn(upgrades.Mode != nil && *upgrades.Mode != armcompute.UpgradeModeManual, "restarts machines when it is changed: set its upgradePolicy.mode to Manual")
	warn(of(of(p.SpotRestorePolicy).Enabled), "starts spot machines again that dcos has not asked for: turn spotRestorePolicy off")
	disk := of(of(p.VirtualMachineProfile.StorageProfile).OSDisk)
	warn(of(disk.DeleteOption) == armcompute.DiskDeleteOptionTypesDetach, "keeps the disks of deleted machines, which cost money: set osDisk.deleteOption to Delete")
	if location := of(set.Location); s.pool.Region != "" {
		warn(!strings.EqualFold(location, s.pool.Region), fmt.Sprintf("is in %s, and its nodes get the region %s", s.quote(location), s.pool.Region))
	}
	return out
}

// sizeFromSKUs returns the size of a type if Azure tells it, and a warning. The pool's file or the
// price list may tell it instead.
func (s *scaleSet) sizeFromSKUs(ctx context.Context, location, name string) (resource.Set, string) {
	skus, err := s.skus(ctx, location)
	if err != nil {
		return resource.Set{}, "the size of " + name + " is not checked: " + s.explain(readSKUs, err).Words
	}
	for _, sku := range skus {
		if of(sku.ResourceType) != "virtualMachines" || !strings.EqualFold(of(sku.Name), name) {
			continue
		}
		has, warning := map[string]resource.Scalar{}, ""
		for _, c := range sku.Capabilities {
			if n, err := strconv.ParseFloat(of(of(c).Value), 64); err == nil && n < 1e6 {
				has[of(c.Name)], _ = resource.FromFloat(n) // 0 stands for unknown
			}
		}
		if len(sku.Restrictions) > 0 {
			warning = fmt.Sprintf("Azure restricts %s in %s or some of its zones for this subscription: see `az vm list-skus --all`", name, s.quote(location))
		}
		return resource.Set{CPUs: cmp.Or(has["vCPUsAvailable"], has["vCPUs"]), Mem: has["MemoryGB"] * 1024, GPUs: int64(has["GPUs"].Float())}, warning
	}
	return resource.Set{}, ""
}

// sizeFromSizes is like sizeFromSKUs for old versions of the API, which tell no GPUs.
func (s *scaleSet) sizeFromSizes(ctx context.Context, location, name string) (resource.Set, string) {
	sizes, err := s.sizes(ctx, location)
	if err != nil {
		return resource.Set{}, "the size of " + name + " is not checked: " + s.explain(readSizes, err).Words
	}
	for _, size := range sizes {
		if strings.EqualFold(of(size.Name), name) {
			return resource.Set{CPUs: resource.Whole(int64(of(size.NumberOfCores))), Mem: resource.Whole(int64(of(size.MemoryInMB)))}, ""
		}
	}
	return resource.Set{}, ""
}
