package aws

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/autoscaling"
	"github.com/aws/aws-sdk-go-v2/service/autoscaling/types"
	"github.com/aws/aws-sdk-go-v2/service/ec2"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// recipe is what a group starts.
type recipe struct {
	types          []string
	spot, userData bool
}

// Check implements cloud.Provider. Auto Scaling has no dry runs, so only reading is tried.
func (g *group) Check(ctx context.Context) (cloud.Offer, error) {
	a, err := g.describe(ctx)
	switch {
	case err != nil:
		return cloud.Offer{}, err
	case a == nil:
		return cloud.Offer{}, g.missing()
	case sdk.ToInt32(a.MinSize) > 0:
		return cloud.Offer{}, cloud.Errorf(cloud.Invalid, "the group %s has a minimum size, below which no machine could be returned: set it to 0, and use the pool's min", g.spec.Group)
	}
	r, err := g.recipe(ctx, a)
	if err != nil {
		return cloud.Offer{}, err
	}
	t, err := g.machineType(ctx, r.types)
	if err != nil {
		return cloud.Offer{}, err
	}
	if _, err := g.find(ctx, filter("tag:"+tagGroupName, g.spec.Group)); err != nil {
		return cloud.Offer{}, err
	}
	return cloud.Offer{
		Types: []dcos.MachineType{t}, Zones: slices.Sorted(slices.Values(a.AvailabilityZones)), Max: int(sdk.ToInt32(a.MaxSize)),
		Spot: r.spot, Present: count(a, counted) + count(a, standby), Warnings: g.warnings(ctx, a, r),
	}, nil
}

// machineType returns the one type that the pool plans with. Since the group chooses among its
// types, that has only what all of them have.
func (g *group) machineType(ctx context.Context, names []string) (dcos.MachineType, error) {
	all, err := g.sizes(ctx, names, false)
	if err != nil {
		return dcos.MachineType{}, err
	}
	t := all[0]
	for _, name := range g.typeNames() {
		if t.Name = name; !slices.Contains(names, name) {
			return t, cloud.Errorf(cloud.Invalid, "the group %s starts %s, not %s: correct the pool's types", g.spec.Group, strings.Join(names, " or "), name)
		}
	}
	for _, other := range all {
		t.Size.CPUs, t.Size.Mem, t.Size.GPUs = min(t.Size.CPUs, other.Size.CPUs), min(t.Size.Mem, other.Size.Mem), min(t.Size.GPUs, other.Size.GPUs)
	}
	return t, nil
}

func (g *group) recipe(ctx context.Context, a *types.AutoScalingGroup) (r recipe, err error) {
	switch {
	case a.MixedInstancesPolicy != nil && a.MixedInstancesPolicy.LaunchTemplate != nil:
		r, err = g.mixed(ctx, a.MixedInstancesPolicy)
	case a.LaunchTemplate != nil:
		r, err = g.template(ctx, a.LaunchTemplate)
	default:
		r, err = g.configuration(ctx, sdk.ToString(a.LaunchConfigurationName))
	}
	if err == nil && (len(r.types) == 0 || slices.Contains(r.types, "")) {
		err = cloud.Errorf(cloud.Invalid, "the group %s does not name the type of its machines: give its launch template an instance type", g.spec.Group)
	}
	return r, err
}

func (g *group) mixed(ctx context.Context, policy *types.MixedInstancesPolicy) (recipe, error) {
	r, err := g.template(ctx, policy.LaunchTemplate.LaunchTemplateSpecification)
	if err != nil {
		return r, err
	}
	if len(policy.LaunchTemplate.Overrides) > 0 {
		r.types = nil
	}
	for _, o := range policy.LaunchTemplate.Overrides {
		if weight := sdk.ToString(o.WeightedCapacity); weight != "" && weight != "1" {
			return r, cloud.Errorf(cloud.Invalid, "the group %s has weights, so its size is no number of machines: remove them", g.spec.Group)
		}
		r.types = append(r.types, sdk.ToString(o.InstanceType))
	}
	if d := policy.InstancesDistribution; d != nil && d.OnDemandPercentageAboveBaseCapacity != nil && *d.OnDemandPercentageAboveBaseCapacity < 100 {
		r.spot = true
	}
	return r, nil
}

func (g *group) template(ctx context.Context, spec *types.LaunchTemplateSpecification) (recipe, error) {
	if spec == nil {
		return recipe{}, nil
	}
	request := &ec2.DescribeLaunchTemplateVersionsInput{
		LaunchTemplateId: spec.LaunchTemplateId, Versions: []string{cmp.Or(sdk.ToString(spec.Version), "$Default")},
	}
	if spec.LaunchTemplateId == nil { // EC2 refuses to be given both
		request.LaunchTemplateName = spec.LaunchTemplateName
	}
	out, err := g.describeTemplates(ctx, request)
	if err != nil {
		return recipe{}, g.explain("ec2:DescribeLaunchTemplateVersions", err)
	}
	if len(out.LaunchTemplateVersions) == 0 || out.LaunchTemplateVersions[0].LaunchTemplateData == nil {
		return recipe{}, nil
	}
	d := out.LaunchTemplateVersions[0].LaunchTemplateData
	return recipe{
		types: []string{string(d.InstanceType)}, userData: sdk.ToString(d.UserData) != "",
		spot: d.InstanceMarketOptions != nil && d.InstanceMarketOptions.MarketType == "spot",
	}, nil
}

func (g *group) configuration(ctx context.Context, name string) (recipe, error) {
	out, err := g.describeConfigs(ctx, &autoscaling.DescribeLaunchConfigurationsInput{LaunchConfigurationNames: []string{name}})
	if err != nil {
		return recipe{}, g.explain("autoscaling:DescribeLaunchConfigurations", err)
	}
	if len(out.LaunchConfigurations) == 0 {
		return recipe{}, nil
	}
	c := out.LaunchConfigurations[0]
	return recipe{types: []string{sdk.ToString(c.InstanceType)}, spot: sdk.ToString(c.SpotPrice) != "", userData: sdk.ToString(c.UserData) != ""}, nil
}

// warnings names what keeps machines from joining, and what lets AWS end one that has work.
func (g *group) warnings(ctx context.Context, a *types.AutoScalingGroup, r recipe) (out []string) {
	warn := func(when bool, format string, args ...any) {
		if when {
			out = append(out, "the group "+g.spec.Group+" "+fmt.Sprintf(format, args...))
		}
	}
	protected := sdk.ToBool(a.NewInstancesProtectedFromScaleIn)
	warn(!r.userData, "has no user data, so its machines cannot join: put the output of dcos pool user-data %s into its launch template", g.pool.Name)
	warn(!protected, "may end machines that have work: turn on its protection from scale-in")
	warn(len(a.AvailabilityZones) > 1 && !suspended(a, "AZRebalance"), "replaces machines to balance its zones: suspend its process AZRebalance")
	warn(sdk.ToInt32(a.MaxInstanceLifetime) > 0, "ends old machines without draining them: clear its maximum instance lifetime")
	warn(len(r.types) > 1, "has several types: each machine is planned as the smallest, and counted at the pool's one price")
	_, err := g.describeActivities(ctx, &autoscaling.DescribeScalingActivitiesInput{AutoScalingGroupName: &g.spec.Group, MaxRecords: sdk.Int32(1)})
	if err != nil {
		warn(true, "cannot tell why a machine does not come: %v", g.explain("autoscaling:DescribeScalingActivities", err))
	}
	return out
}
