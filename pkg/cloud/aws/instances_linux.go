package aws

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/arn"
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"github.com/aws/aws-sdk-go-v2/service/ec2/types"

	"github.com/dcos-go/dcos/pkg/cloud"
)

const (
	maxUserData = 16 << 10 // bytes
	// lowestBid is the lowest ceiling that EC2 takes for a spot price, in millionths of a dollar.
	lowestBid = 1001
)

// instances starts and ends single instances.
type instances struct {
	*session
	rootDevice atomic.Pointer[string] // of the image; nil until it is needed
}

func (p *instances) owns(in *types.Instance) bool {
	return tag(in, cloud.TagCluster) == p.cluster && tag(in, cloud.TagPool) == p.pool.Name
}

// List implements cloud.Provider.
func (p *instances) List(ctx context.Context) (cloud.Listing, error) {
	found, err := p.find(ctx, filter("tag:"+cloud.TagCluster, p.cluster), filter("tag:"+cloud.TagPool, p.pool.Name))
	if err != nil {
		return cloud.Listing{}, err
	}
	found = slices.DeleteFunc(found, func(in types.Instance) bool { return !p.owns(&in) })
	return cloud.Listing{Instances: p.machines(ctx, found)}, nil
}

// Start implements cloud.Provider. EC2 answers a repeated launch with the first one's instance.
func (p *instances) Start(ctx context.Context, l cloud.Launch) (cloud.Instance, error) {
	request, err := p.request(ctx, l)
	if err != nil {
		return cloud.Instance{}, err
	}
	out, err := p.runInstances(ctx, request)
	if err != nil {
		return cloud.Instance{}, p.explain("ec2:RunInstances", err, l.UserData)
	}
	if len(out.Instances) != 1 || sdk.ToString(out.Instances[0].InstanceId) == "" {
		return cloud.Instance{}, cloud.Errorf(cloud.Unsure, "the answer to ec2:RunInstances does not name one instance: check the pool's endpoint")
	}
	m := machine(&out.Instances[0])
	m.Rental = l.Rental
	return m, nil
}

func (p *instances) request(ctx context.Context, l cloud.Launch) (*ec2.RunInstancesInput, error) {
	if len(l.UserData) > maxUserData {
		return nil, cloud.Errorf(cloud.Invalid, "the user data has %d bytes, and EC2 takes %d: give the pool fewer settings", len(l.UserData), maxUserData)
	}
	// Clusters may share an account, and a token has at most 64 characters.
	token := sha256.Sum256([]byte(p.cluster + "/" + l.Rental))
	tags := p.tags(l.Rental)
	r := &ec2.RunInstancesInput{
		ClientToken: sdk.String(hex.EncodeToString(token[:])), MinCount: sdk.Int32(1), MaxCount: sdk.Int32(1),
		ImageId: &p.spec.Image, InstanceType: types.InstanceType(l.Type), SecurityGroupIds: p.spec.SecurityGroups,
		UserData: sdk.String(base64.StdEncoding.EncodeToString([]byte(l.UserData))),
		TagSpecifications: []types.TagSpecification{
			{ResourceType: types.ResourceTypeInstance, Tags: tags}, {ResourceType: types.ResourceTypeVolume, Tags: tags},
		},
		// With one hop, containers that have a network of their own cannot get the instance's role.
		MetadataOptions: &types.InstanceMetadataOptionsRequest{HttpTokens: types.HttpTokensStateRequired, HttpPutResponseHopLimit: sdk.Int32(1)},
	}
	if subnet := p.spec.Subnets[l.Zone]; subnet != "" {
		r.SubnetId = &subnet
	} else if l.Zone != "" {
		r.Placement = &types.Placement{AvailabilityZone: &l.Zone}
	}
	if p.spec.KeyName != "" {
		r.KeyName = &p.spec.KeyName
	}
	if p.spec.Profile != "" {
		r.IamInstanceProfile = profile(p.spec.Profile)
	}
	if p.pool.Spot {
		r.InstanceMarketOptions = p.bid(l.Type)
	}
	if p.spec.DiskGiB == 0 {
		return r, nil
	}
	device, err := p.root(ctx)
	r.BlockDeviceMappings = []types.BlockDeviceMapping{{DeviceName: device, Ebs: &types.EbsBlockDevice{
		VolumeSize: sdk.Int32(int32(p.spec.DiskGiB)), DeleteOnTermination: sdk.Bool(true),
	}}}
	return r, err
}

func profile(name string) *types.IamInstanceProfileSpecification {
	if arn.IsARN(name) {
		return &types.IamInstanceProfileSpecification{Arn: &name}
	}
	return &types.IamInstanceProfileSpecification{Name: &name}
}

// tags are in a fixed order, since a repeated launch must be the same request.
func (p *instances) tags(rental string) []types.Tag {
	all := map[string]string{"Name": "dcos-" + p.pool.Name}
	maps.Copy(all, p.spec.Tags)
	all[cloud.TagCluster], all[cloud.TagPool], all[cloud.TagRental] = p.cluster, p.pool.Name, rental
	var tags []types.Tag
	for _, key := range slices.Sorted(maps.Keys(all)) {
		tags = append(tags, types.Tag{Key: &key, Value: sdk.String(all[key])})
	}
	return tags
}

// bid asks for a spot machine that costs at most what the pool counts for it. The request is for
// one time, so that EC2 never starts a machine by itself.
func (p *instances) bid(name string) *types.InstanceMarketOptionsRequest {
	spot := &types.SpotMarketOptions{
		SpotInstanceType: types.SpotInstanceTypeOneTime, InstanceInterruptionBehavior: types.InstanceInterruptionBehaviorTerminate,
	}
	for _, t := range p.pool.Types {
		if t.Name == name && t.Hourly > 0 {
			price := max(t.Hourly, lowestBid)
			spot.MaxPrice = sdk.String(fmt.Sprintf("%d.%06d", price/1e6, price%1e6))
		}
	}
	return &types.InstanceMarketOptionsRequest{MarketType: types.MarketTypeSpot, SpotOptions: spot}
}

func (p *instances) root(ctx context.Context) (*string, error) {
	if device := p.rootDevice.Load(); device != nil {
		return device, nil
	}
	image, err := p.image(ctx)
	return image.RootDeviceName, err
}

// Stop implements cloud.Provider.
func (p *instances) Stop(ctx context.Context, id string) error {
	found, err := p.find(ctx, filter("instance-id", id))
	i := slices.IndexFunc(found, func(in types.Instance) bool { return *in.InstanceId == id })
	switch {
	case err != nil || i < 0:
		return err
	case machine(&found[i]).State >= cloud.Ending:
		return nil
	case !p.owns(&found[i]):
		return cloud.Errorf(cloud.Invalid, "the instance %s lacks the tags of this cluster and pool, and is left alone: end it at AWS", id)
	}
	_, err = p.terminateInstances(ctx, &ec2.TerminateInstancesInput{InstanceIds: []string{id}})
	if err != nil && code(err) != "InvalidInstanceID.NotFound" {
		return p.explain("ec2:TerminateInstances", err)
	}
	return nil
}

// Grow implements cloud.Provider.
func (p *instances) Grow(ctx context.Context, _ int) error { return p.Trim(ctx) }

// Trim implements cloud.Provider.
func (p *instances) Trim(context.Context) error {
	return cloud.Errorf(cloud.Invalid, "the pool %s has no Auto Scaling group", p.pool.Name)
}
