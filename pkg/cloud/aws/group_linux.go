package aws

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/autoscaling"
	"github.com/aws/aws-sdk-go-v2/service/autoscaling/types"

	"github.com/dcos-go/dcos/pkg/cloud"
)

// tagGroupName is the tag that Auto Scaling gives the instances of a group.
const tagGroupName = "aws:autoscaling:groupName"

// maxProtected is how many instances one call may protect.
const maxProtected = 50

// group resizes an Auto Scaling group.
type group struct {
	*session
	// resizing is held from reading the group to changing its size, which depends on what was read.
	resizing chan struct{}
	// grownAt is the second, on the clock of AWS, in which the size was last raised. Launches that
	// failed before it say nothing about the present.
	grownAt atomic.Int64
}

// describe returns nil if AWS says that there is no such group.
func (g *group) describe(ctx context.Context) (*types.AutoScalingGroup, error) {
	var found *types.AutoScalingGroup
	err := g.pages("autoscaling:DescribeAutoScalingGroups", func(token *string) (*string, error) {
		out, err := g.describeGroups(ctx, &autoscaling.DescribeAutoScalingGroupsInput{AutoScalingGroupNames: []string{g.spec.Group}, NextToken: token})
		if err != nil {
			return nil, err
		}
		if out.AutoScalingGroups == nil {
			return nil, cloud.Errorf(cloud.Unsure, "the answer to autoscaling:DescribeAutoScalingGroups is no list of groups: check the pool's endpoint")
		}
		for i, a := range out.AutoScalingGroups {
			if sdk.ToString(a.AutoScalingGroupName) == g.spec.Group {
				found = &out.AutoScalingGroups[i]
			}
		}
		return out.NextToken, nil
	})
	if err != nil || found == nil {
		return nil, err
	}
	cluster, pool := owner(found)
	if cluster != "" && (cluster != g.cluster || pool != g.pool.Name) {
		return nil, cloud.Errorf(cloud.Invalid, "the group %s belongs to the pool %.64q of the cluster %.64q: if that pool is gone, remove the group's tags %s and %s",
			g.spec.Group, pool, cluster, cloud.TagCluster, cloud.TagPool)
	}
	return found, nil
}

func (g *group) missing() *cloud.Error {
	return cloud.Errorf(cloud.Invalid, "AWS has no Auto Scaling group %s in %s: create it, or correct the pool's file", g.spec.Group, g.pool.Region)
}

func owner(a *types.AutoScalingGroup) (cluster, pool string) {
	for _, t := range a.Tags {
		switch sdk.ToString(t.Key) {
		case cloud.TagCluster:
			cluster = sdk.ToString(t.Value)
		case cloud.TagPool:
			pool = sdk.ToString(t.Value)
		}
	}
	return cluster, pool
}

// standing is what a member means for its group's desired capacity.
type standing uint8

const (
	counted standing = iota
	standby          // it runs, but the desired capacity leaves it out
	ending
	outside // detached, or in the warm pool
)

func standingOf(m *types.Instance) standing {
	switch state := string(m.LifecycleState); {
	case strings.HasPrefix(state, "Terminat"):
		return ending
	case strings.HasPrefix(state, "Detach"), strings.HasPrefix(state, "Warmed"):
		return outside
	case strings.HasSuffix(state, "Standby"):
		return standby
	}
	return counted
}

func count(a *types.AutoScalingGroup, s standing) (n int) {
	for i := range a.Instances {
		if standingOf(&a.Instances[i]) == s {
			n++
		}
	}
	return n
}

func desired(a *types.AutoScalingGroup) int { return int(sdk.ToInt32(a.DesiredCapacity)) }

func suspended(a *types.AutoScalingGroup, process string) bool {
	return slices.ContainsFunc(a.SuspendedProcesses, func(p types.SuspendedProcess) bool { return sdk.ToString(p.ProcessName) == process })
}

// List implements cloud.Provider. A group that was deleted has no machines.
func (g *group) List(ctx context.Context) (cloud.Listing, error) {
	a, err := g.describe(ctx)
	if err != nil {
		return cloud.Listing{}, err
	}
	if a == nil {
		return cloud.Listing{Trouble: g.missing()}, nil
	}
	l := cloud.Listing{Size: desired(a) + count(a, standby)}
	if l.Instances, err = g.members(ctx, a); err != nil {
		return cloud.Listing{}, err
	}
	if desired(a) > count(a, counted) {
		l.Trouble = g.trouble(ctx, a)
	}
	return l, nil
}

// members returns the group's machines, with what EC2 already knows of them.
func (g *group) members(ctx context.Context, a *types.AutoScalingGroup) ([]cloud.Instance, error) {
	if len(a.Instances) == 0 {
		return nil, nil
	}
	found, err := g.find(ctx, filter("tag:"+tagGroupName, g.spec.Group))
	if err != nil {
		return nil, err
	}
	known := map[string]cloud.Instance{}
	for _, m := range g.machines(ctx, found) {
		known[m.ID] = m
	}
	var out []cloud.Instance
	for _, member := range a.Instances {
		m := known[sdk.ToString(member.InstanceId)]
		m.ID, m.Rental = sdk.ToString(member.InstanceId), ""
		m.Type, m.Zone = cmp.Or(m.Type, sdk.ToString(member.InstanceType)), sdk.ToString(member.AvailabilityZone)
		switch s := standingOf(&member); {
		case s == outside:
			continue
		case s == ending:
			m.State = max(m.State, cloud.Ending)
		case m.State != cloud.Alive:
			m.State = cloud.Failed // the group still counts it, and would replace it
		}
		out = append(out, m)
	}
	return out, nil
}

// trouble says why the group has fewer machines than it should, if that is known.
func (g *group) trouble(ctx context.Context, a *types.AutoScalingGroup) *cloud.Error {
	if suspended(a, "Launch") {
		return cloud.Errorf(cloud.Invalid, "the group %s may start no machines: resume its process Launch", g.spec.Group)
	}
	out, err := g.describeActivities(ctx, &autoscaling.DescribeScalingActivitiesInput{AutoScalingGroupName: &g.spec.Group, MaxRecords: sdk.Int32(20)})
	if err != nil || len(out.Activities) == 0 {
		return nil // the time to join limits the wait
	}
	last := slices.MaxFunc(out.Activities, func(a, b types.Activity) int { return sdk.ToTime(a.StartTime).Compare(sdk.ToTime(b.StartTime)) })
	failed := last.StatusCode == types.ScalingActivityStatusCodeFailed || last.StatusCode == types.ScalingActivityStatusCodeCancelled
	if !failed || sdk.ToTime(last.StartTime).Unix() < g.grownAt.Load() {
		return nil
	}
	return g.explainActivity(sdk.ToString(last.StatusMessage))
}

// change calls f with the group, or with nil if there is none, while no other change is made.
func (g *group) change(ctx context.Context, f func(*types.AutoScalingGroup) error) error {
	select {
	case g.resizing <- struct{}{}:
		defer func() { <-g.resizing }()
	case <-ctx.Done():
		return cloud.Errorf(cloud.Throttled, "AWS is still busy with an earlier change of the group %s: it is tried again later", g.spec.Group)
	}
	a, err := g.describe(ctx)
	if err != nil {
		return err
	}
	return f(a)
}

// Grow implements cloud.Provider.
func (g *group) Grow(ctx context.Context, size int) error {
	return g.change(ctx, func(a *types.AutoScalingGroup) error {
		if a == nil {
			return g.missing()
		}
		want := size - count(a, standby)
		if want <= desired(a) {
			return nil
		}
		if most := int(sdk.ToInt32(a.MaxSize)); want > most {
			return cloud.Errorf(cloud.Quota, "the group %s may have at most %d machines: raise its maximum size, or lower the pool's max", g.spec.Group, most)
		}
		if err := g.claim(ctx, a); err != nil {
			return err
		}
		at, err := g.resize(ctx, want)
		if err == nil {
			g.grownAt.Store(at.Unix())
		}
		return err
	})
}

// claim tags the group, and through it the machines that it starts from now on.
func (g *group) claim(ctx context.Context, a *types.AutoScalingGroup) error {
	if cluster, _ := owner(a); cluster != "" {
		return nil
	}
	tag := func(key, value string) types.Tag {
		return types.Tag{ResourceId: &g.spec.Group, ResourceType: sdk.String("auto-scaling-group"), Key: &key, Value: &value, PropagateAtLaunch: sdk.Bool(true)}
	}
	tags := []types.Tag{tag(cloud.TagCluster, g.cluster), tag(cloud.TagPool, g.pool.Name)}
	if _, err := g.tagGroup(ctx, &autoscaling.CreateOrUpdateTagsInput{Tags: tags}); err != nil {
		return g.explain("autoscaling:CreateOrUpdateTags", err)
	}
	return nil
}

// resize sets the desired capacity, and returns the time at AWS.
func (g *group) resize(ctx context.Context, n int) (time.Time, error) {
	out, err := g.setCapacity(ctx, &autoscaling.SetDesiredCapacityInput{AutoScalingGroupName: &g.spec.Group, DesiredCapacity: sdk.Int32(int32(n))})
	if err != nil {
		return time.Time{}, g.explain("autoscaling:SetDesiredCapacity", err)
	}
	at, _ := middleware.GetServerTime(out.ResultMetadata)
	return at, nil
}

// Trim implements cloud.Provider.
func (g *group) Trim(ctx context.Context) error {
	return g.change(ctx, func(a *types.AutoScalingGroup) error {
		if a == nil {
			return nil
		}
		n := max(count(a, counted), int(sdk.ToInt32(a.MinSize)))
		if n >= desired(a) {
			return nil
		}
		if err := g.protect(ctx, a); err != nil {
			return err
		}
		_, err := g.resize(ctx, n)
		return err
	})
}

// protect keeps the group from choosing one of its present machines to end. It would choose if a
// launch came between reading its size and lowering it. Stop ends a protected machine all the same.
func (g *group) protect(ctx context.Context, a *types.AutoScalingGroup) error {
	var ids []string
	for _, m := range a.Instances {
		if m.LifecycleState == types.LifecycleStateInService && !sdk.ToBool(m.ProtectedFromScaleIn) {
			ids = append(ids, sdk.ToString(m.InstanceId))
		}
	}
	for some := range slices.Chunk(ids, maxProtected) {
		request := &autoscaling.SetInstanceProtectionInput{AutoScalingGroupName: &g.spec.Group, InstanceIds: some, ProtectedFromScaleIn: sdk.Bool(true)}
		if _, err := g.protectMembers(ctx, request); err != nil {
			return g.explain("autoscaling:SetInstanceProtection", err)
		}
	}
	return nil
}

// Stop implements cloud.Provider.
func (g *group) Stop(ctx context.Context, id string) error {
	return g.change(ctx, func(a *types.AutoScalingGroup) error {
		s := outside
		if a != nil {
			if i := slices.IndexFunc(a.Instances, func(m types.Instance) bool { return sdk.ToString(m.InstanceId) == id }); i >= 0 {
				s = standingOf(&a.Instances[i])
			}
		}
		switch s {
		case ending:
			return nil
		case outside:
			return g.refuseStranger(ctx, id)
		}
		// A capacity that leaves this machine out already would end a second one if it were lowered.
		lower := s == counted && desired(a) >= count(a, counted)
		_, err := g.terminateMember(ctx, &autoscaling.TerminateInstanceInAutoScalingGroupInput{InstanceId: &id, ShouldDecrementDesiredCapacity: &lower})
		if err != nil {
			return g.explain("autoscaling:TerminateInstanceInAutoScalingGroup", err)
		}
		return nil
	})
}

// refuseStranger returns an error unless an instance that is not in the group has ended.
func (g *group) refuseStranger(ctx context.Context, id string) error {
	found, err := g.find(ctx, filter("instance-id", id))
	if err == nil && len(found) > 0 && machine(&found[0]).State < cloud.Ending {
		return cloud.Errorf(cloud.Invalid, "the instance %s is not in the group %s, and is left alone: end it at AWS", id, g.spec.Group)
	}
	return err
}

// Start implements cloud.Provider.
func (g *group) Start(context.Context, cloud.Launch) (cloud.Instance, error) {
	return cloud.Instance{}, cloud.Errorf(cloud.Invalid, "the group %s starts its machines itself", g.spec.Group)
}
