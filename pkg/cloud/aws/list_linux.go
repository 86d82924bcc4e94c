package aws

import (
	"context"
	"slices"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"github.com/aws/aws-sdk-go-v2/service/ec2/types"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/cloud/account"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	pageSize = 1000 // the most that EC2 allows
	maxPages = 200
	// spotNotice is the time from a notice to the end of a spot machine.
	spotNotice = 2 * time.Minute
)

// pages calls next with the token of each page, until there is none left.
func (s *session) pages(action string, next func(token *string) (*string, error)) error {
	var token *string
	for range maxPages {
		var err error
		if token, err = next(token); err != nil {
			return s.explain(action, err)
		}
		if sdk.ToString(token) == "" {
			return nil
		}
	}
	return cloud.Errorf(cloud.Unsure, "the answer to %s has more than %d pages: check the pool's endpoint", action, maxPages)
}

func filter(name string, values ...string) types.Filter {
	return types.Filter{Name: &name, Values: values}
}

// find returns the instances that pass the filters, each once.
func (s *session) find(ctx context.Context, filters ...types.Filter) ([]types.Instance, error) {
	var found []types.Instance
	seen := map[string]bool{"": true}
	err := s.pages("ec2:DescribeInstances", func(token *string) (*string, error) {
		out, err := s.describeInstances(ctx, &ec2.DescribeInstancesInput{Filters: filters, MaxResults: sdk.Int32(pageSize), NextToken: token})
		if err != nil {
			return nil, err
		}
		if out.Reservations == nil { // AWS sends an empty set; any other document is no list
			return nil, cloud.Errorf(cloud.Unsure, "the answer to ec2:DescribeInstances is no list of instances: check the pool's endpoint")
		}
		for _, r := range out.Reservations {
			for _, in := range r.Instances {
				if id := sdk.ToString(in.InstanceId); !seen[id] {
					seen[id], found = true, append(found, in)
				}
			}
		}
		return out.NextToken, nil
	})
	return found, err
}

func tag(in *types.Instance, key string) string {
	for _, t := range in.Tags {
		if sdk.ToString(t.Key) == key {
			return sdk.ToString(t.Value)
		}
	}
	return ""
}

func machine(in *types.Instance) cloud.Instance {
	m := cloud.Instance{ID: sdk.ToString(in.InstanceId), Rental: tag(in, cloud.TagRental), Type: string(in.InstanceType)}
	if in.LaunchTime != nil {
		m.StartedAt = dcos.TimeOf(*in.LaunchTime)
	}
	for _, card := range in.NetworkInterfaces { // a stop and a start reset LaunchTime, but not this
		if a := card.Attachment; a != nil && a.AttachTime != nil {
			m.StartedAt = min(m.StartedAt, dcos.TimeOf(*a.AttachTime))
		}
	}
	if in.Placement != nil {
		m.Zone = sdk.ToString(in.Placement.AvailabilityZone)
	}
	for _, address := range []*string{in.PrivateIpAddress, in.Ipv6Address, in.PublicIpAddress} {
		if sdk.ToString(address) != "" {
			m.Addresses = append(m.Addresses, *address)
		}
	}
	if in.State != nil {
		switch in.State.Name {
		case types.InstanceStateNameStopping, types.InstanceStateNameStopped:
			m.State, m.Cause = cloud.Failed, "it was stopped"
		case types.InstanceStateNameShuttingDown:
			m.State = cloud.Ending
		case types.InstanceStateNameTerminated:
			m.State = cloud.Gone
		}
	}
	if m.State != cloud.Alive && in.StateReason != nil && sdk.ToString(in.StateReason.Message) != "" {
		m.Cause = account.Quote(*in.StateReason.Message)
	}
	return m
}

// machines converts instances, and adds the notices of those that are spot machines.
func (s *session) machines(ctx context.Context, found []types.Instance) []cloud.Instance {
	out := make([]cloud.Instance, len(found))
	spot := false
	for i := range found {
		out[i] = machine(&found[i])
		spot = spot || out[i].State == cloud.Alive && found[i].InstanceLifecycle == types.InstanceLifecycleTypeSpot
	}
	if spot {
		notices, _ := s.notices(ctx) // the list is whole without them, and agents hear of a notice first
		for i := range out {
			out[i].NoticeAt = notices[out[i].ID]
		}
	}
	return out
}

// notices returns when AWS takes back the spot machines that it has given notice of.
func (s *session) notices(ctx context.Context) (map[string]dcos.Time, error) {
	marked := []string{"marked-for-termination", "marked-for-stop"}
	ends := map[string]dcos.Time{}
	return ends, s.pages("ec2:DescribeSpotInstanceRequests", func(token *string) (*string, error) {
		out, err := s.describeSpot(ctx, &ec2.DescribeSpotInstanceRequestsInput{
			Filters: []types.Filter{filter("status-code", marked...)}, MaxResults: sdk.Int32(pageSize), NextToken: token,
		})
		if err != nil {
			return nil, err
		}
		for _, r := range out.SpotInstanceRequests {
			if r.Status != nil && r.Status.UpdateTime != nil && slices.Contains(marked, sdk.ToString(r.Status.Code)) {
				ends[sdk.ToString(r.InstanceId)] = dcos.TimeOf(r.Status.UpdateTime.Add(spotNotice))
			}
		}
		return out.NextToken, nil
	})
}
