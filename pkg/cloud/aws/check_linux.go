package aws

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"github.com/aws/aws-sdk-go-v2/service/ec2/types"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// typesPerCall is how many types DescribeInstanceTypes may be asked for.
const typesPerCall = 100

// architecture is EC2's name for the only processor on which the masters' binary runs.
func architecture() string {
	if runtime.GOARCH == "amd64" {
		return "x86_64"
	}
	return runtime.GOARCH
}

// Check implements cloud.Provider. It tells no prices: EC2 has none for machines on demand, and
// the spot price of the moment would be a ceiling that the next minute passes.
func (p *instances) Check(ctx context.Context) (cloud.Offer, error) {
	listing, err := p.List(ctx)
	if err != nil {
		return cloud.Offer{}, err
	}
	var offer cloud.Offer
	for _, m := range listing.Instances {
		if m.State < cloud.Ending {
			offer.Present++
		}
	}
	if offer.Types, err = p.sizes(ctx, p.typeNames(), p.pool.Spot); err != nil {
		return offer, err
	}
	if err := p.checkImage(ctx, offer.Types); err != nil {
		return offer, err
	}
	for _, check := range []func(context.Context) error{p.checkSubnets, p.checkLaunch} {
		if err := check(ctx); err != nil {
			return offer, err
		}
	}
	if p.pool.Spot {
		if _, err := p.notices(ctx); err != nil {
			offer.Warnings = append(offer.Warnings, fmt.Sprintf("only the machines themselves will hear of spot notices: %v", err))
		}
	}
	return offer, nil
}

func (s *session) typeNames() []string {
	var names []string
	for _, t := range s.pool.Types {
		names = append(names, t.Name)
	}
	return names
}

// sizes looks types up, and refuses those that the pool could not use.
func (s *session) sizes(ctx context.Context, names []string, spot bool) ([]dcos.MachineType, error) {
	known := map[string]types.InstanceTypeInfo{}
	for some := range slices.Chunk(names, typesPerCall) {
		request := &ec2.DescribeInstanceTypesInput{}
		for _, name := range some {
			request.InstanceTypes = append(request.InstanceTypes, types.InstanceType(name))
		}
		if err := s.pages("ec2:DescribeInstanceTypes", func(token *string) (*string, error) {
			request.NextToken = token
			out, err := s.describeTypes(ctx, request)
			if err != nil {
				return nil, err
			}
			for _, t := range out.InstanceTypes {
				known[string(t.InstanceType)] = t
			}
			return out.NextToken, nil
		}); err != nil {
			return nil, err
		}
	}
	var found []dcos.MachineType
	for _, name := range names {
		t := known[name]
		switch {
		case t.VCpuInfo == nil || t.MemoryInfo == nil:
			return nil, cloud.Errorf(cloud.Invalid, "AWS has no type %s in %s: see aws ec2 describe-instance-types", name, s.pool.Region)
		case t.ProcessorInfo != nil && !slices.Contains(t.ProcessorInfo.SupportedArchitectures, types.ArchitectureType(architecture())):
			return nil, cloud.Errorf(cloud.Invalid, "the type %s cannot run the masters' binary: choose a type for %s", name, architecture())
		case spot && len(t.SupportedUsageClasses) > 0 && !slices.Contains(t.SupportedUsageClasses, types.UsageClassTypeSpot):
			return nil, cloud.Errorf(cloud.Invalid, "AWS has no spot machines of the type %s: choose another type", name)
		}
		found = append(found, dcos.MachineType{Name: name, Size: size(&t)})
	}
	return found, nil
}

func size(t *types.InstanceTypeInfo) resource.Set {
	size := resource.Set{
		CPUs: resource.Whole(int64(sdk.ToInt32(t.VCpuInfo.DefaultVCpus))), Mem: resource.Whole(sdk.ToInt64(t.MemoryInfo.SizeInMiB)),
	}
	if t.GpuInfo != nil {
		for _, gpu := range t.GpuInfo.Gpus {
			if sdk.ToString(gpu.Manufacturer) == "NVIDIA" { // agents find no others
				size.GPUs += int64(sdk.ToInt32(gpu.Count))
			}
		}
	}
	return size
}

// image looks the pool's image up, and remembers its root device.
func (p *instances) image(ctx context.Context) (types.Image, error) {
	out, err := p.describeImages(ctx, &ec2.DescribeImagesInput{ImageIds: []string{p.spec.Image}})
	if err != nil {
		return types.Image{}, p.explain("ec2:DescribeImages", err)
	}
	if len(out.Images) == 0 {
		return types.Image{}, cloud.Errorf(cloud.Invalid, "AWS has no image %s in %s: each region has ids of its own", p.spec.Image, p.pool.Region)
	}
	p.rootDevice.Store(out.Images[0].RootDeviceName)
	return out.Images[0], nil
}

// checkImage also gives the offered types the disk of the image.
func (p *instances) checkImage(ctx context.Context, offered []dcos.MachineType) error {
	image, err := p.image(ctx)
	if err == nil && string(image.Architecture) != architecture() {
		return cloud.Errorf(cloud.Invalid, "the image %s cannot run the masters' binary: choose an image for %s", p.spec.Image, architecture())
	}
	for _, d := range image.BlockDeviceMappings {
		if d.Ebs != nil && sdk.ToString(d.DeviceName) == sdk.ToString(image.RootDeviceName) {
			for i := range offered {
				offered[i].Size.Disk = resource.Whole(1024 * int64(max(sdk.ToInt32(d.Ebs.VolumeSize), 0)))
			}
		}
	}
	return err
}

func (p *instances) checkSubnets(ctx context.Context) error {
	for _, zone := range slices.Sorted(maps.Keys(p.spec.Subnets)) {
		id := p.spec.Subnets[zone]
		out, err := p.describeSubnets(ctx, &ec2.DescribeSubnetsInput{SubnetIds: []string{id}})
		switch {
		case err != nil:
			return p.explain("ec2:DescribeSubnets", err)
		case len(out.Subnets) == 0:
			return cloud.Errorf(cloud.Invalid, "AWS has no subnet %s in %s: correct the pool's subnets", id, p.pool.Region)
		case zone != "" && zone != sdk.ToString(out.Subnets[0].AvailabilityZone):
			return cloud.Errorf(cloud.Invalid, "the subnet %s is in %.40s, not in %s: correct the pool's subnets", id, sdk.ToString(out.Subnets[0].AvailabilityZone), zone)
		}
	}
	return nil
}

// checkLaunch has EC2 try the permissions for a launch in each zone.
func (p *instances) checkLaunch(ctx context.Context) error {
	if len(p.pool.Types) == 0 {
		return cloud.Errorf(cloud.Invalid, "the pool names no types: add some, such as m6i.large")
	}
	zones := slices.Concat(p.pool.Zones, slices.Collect(maps.Keys(p.spec.Subnets)))
	if slices.Sort(zones); len(zones) == 0 {
		zones = []string{""}
	}
	for _, zone := range slices.Compact(zones) {
		request, err := p.request(ctx, cloud.Launch{Rental: "check", Type: p.pool.Types[0].Name, Zone: zone})
		if err != nil {
			return err
		}
		request.DryRun, request.ClientToken, request.UserData = sdk.Bool(true), nil, nil
		_, err = p.runInstances(ctx, request)
		if err == nil {
			return cloud.Errorf(cloud.Unsure, "the endpoint has taken a dry run of ec2:RunInstances for a real one: end the instance with the tag %s=check", cloud.TagRental)
		}
		if refused := p.explain("ec2:RunInstances", err); code(err) != "DryRunOperation" && refused.Kind != cloud.Capacity && refused.Kind != cloud.Quota {
			return refused
		}
	}
	return nil
}
