package aws

import (
	"context"
	"errors"
	"net/http"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/autoscaling"
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/logging"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/cloud/account"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Open returns the provider of a pool. It sends nothing.
func Open(c cloud.Config) (cloud.Provider, error) {
	client, err := account.Client(c.Pool.Provider.CA)
	if err != nil {
		return nil, cloud.Errorf(cloud.Invalid, "%v", err)
	}
	return open(c, client)
}

func open(c cloud.Config, client *http.Client) (cloud.Provider, error) {
	if c.Pool.Region == "" {
		return nil, cloud.Errorf(cloud.Invalid, "a pool on AWS needs a region, such as eu-central-1")
	}
	s := &session{cluster: c.Cluster, pool: c.Pool, spec: c.Pool.Provider.AWS}
	conf, err := s.login(c.Secret)
	if err != nil {
		return nil, err
	}
	// A refusal after a silent first attempt would pass for "nothing has changed".
	conf.Retryer, conf.RetryMaxAttempts = func() sdk.Retryer { return sdk.NopRetryer{} }, 0
	conf.HTTPClient, conf.Logger, conf.AppID = client, logging.Nop{}, "dcos"
	s.connect(conf)
	if s.spec.Group != "" {
		return &group{session: s, resizing: make(chan struct{}, 1)}, nil
	}
	return &instances{session: s}, nil
}

type (
	ec2Call[In, Out any]   = func(context.Context, *In, ...func(*ec2.Options)) (*Out, error)
	groupCall[In, Out any] = func(context.Context, *In, ...func(*autoscaling.Options)) (*Out, error)
)

// session is a pool's login to AWS. It holds single calls rather than the SDK's clients: the
// linker would keep every method of a client that can be reached from an interface.
type session struct {
	cluster string
	pool    *dcos.Pool
	spec    *dcos.AWSProvider
	secrets []string // what no error may repeat

	runInstances       ec2Call[ec2.RunInstancesInput, ec2.RunInstancesOutput]
	terminateInstances ec2Call[ec2.TerminateInstancesInput, ec2.TerminateInstancesOutput]
	describeInstances  ec2Call[ec2.DescribeInstancesInput, ec2.DescribeInstancesOutput]
	describeTypes      ec2Call[ec2.DescribeInstanceTypesInput, ec2.DescribeInstanceTypesOutput]
	describeImages     ec2Call[ec2.DescribeImagesInput, ec2.DescribeImagesOutput]
	describeSubnets    ec2Call[ec2.DescribeSubnetsInput, ec2.DescribeSubnetsOutput]
	describeSpot       ec2Call[ec2.DescribeSpotInstanceRequestsInput, ec2.DescribeSpotInstanceRequestsOutput]
	describeTemplates  ec2Call[ec2.DescribeLaunchTemplateVersionsInput, ec2.DescribeLaunchTemplateVersionsOutput]

	describeGroups     groupCall[autoscaling.DescribeAutoScalingGroupsInput, autoscaling.DescribeAutoScalingGroupsOutput]
	describeActivities groupCall[autoscaling.DescribeScalingActivitiesInput, autoscaling.DescribeScalingActivitiesOutput]
	describeConfigs    groupCall[autoscaling.DescribeLaunchConfigurationsInput, autoscaling.DescribeLaunchConfigurationsOutput]
	tagGroup           groupCall[autoscaling.CreateOrUpdateTagsInput, autoscaling.CreateOrUpdateTagsOutput]
	setCapacity        groupCall[autoscaling.SetDesiredCapacityInput, autoscaling.SetDesiredCapacityOutput]
	protectMembers     groupCall[autoscaling.SetInstanceProtectionInput, autoscaling.SetInstanceProtectionOutput]
	terminateMember    groupCall[autoscaling.TerminateInstanceInAutoScalingGroupInput, autoscaling.TerminateInstanceInAutoScalingGroupOutput]
}

func (s *session) connect(conf sdk.Config) {
	// The pool's endpoint outranks those of the environment.
	endpoint := func(base **string) {
		if s.pool.Provider.Endpoint != "" {
			*base = &s.pool.Provider.Endpoint
		}
	}
	e := ec2.NewFromConfig(conf, func(o *ec2.Options) { endpoint(&o.BaseEndpoint) })
	s.runInstances, s.terminateInstances, s.describeInstances = e.RunInstances, e.TerminateInstances, e.DescribeInstances
	s.describeTypes, s.describeImages, s.describeSubnets = e.DescribeInstanceTypes, e.DescribeImages, e.DescribeSubnets
	s.describeSpot, s.describeTemplates = e.DescribeSpotInstanceRequests, e.DescribeLaunchTemplateVersions

	a := autoscaling.NewFromConfig(conf, func(o *autoscaling.Options) { endpoint(&o.BaseEndpoint) })
	s.describeGroups, s.describeActivities, s.describeConfigs = a.DescribeAutoScalingGroups, a.DescribeScalingActivities, a.DescribeLaunchConfigurations
	s.tagGroup, s.setCapacity, s.terminateMember = a.CreateOrUpdateTags, a.SetDesiredCapacity, a.TerminateInstanceInAutoScalingGroup
	s.protectMembers = a.SetInstanceProtection
}

// login returns the SDK's configuration. With a stored secret it looks at nothing else.
func (s *session) login(secret []byte) (sdk.Config, error) {
	path := s.pool.Provider.Secret
	if path == "" {
		return s.defaultLogin()
	}
	l, err := account.ReadLogin(secret)
	id, key := l.Get("aws_access_key_id", "AccessKeyId"), l.Get("aws_secret_access_key", "SecretAccessKey")
	if err == nil && (id == "" || key == "") {
		err = errors.New("a key is missing")
	}
	if err != nil {
		return sdk.Config{}, cloud.Errorf(cloud.Login, "the secret %s is no login to AWS: %v; store the lines AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=...", path, err)
	}
	token := l.Get("aws_session_token", "SessionToken")
	s.secrets = []string{key, token, id}
	return sdk.Config{Region: s.pool.Region, Credentials: credentials.NewStaticCredentialsProvider(id, key, token)}, nil
}

// defaultLogin leaves the search to the SDK. Its errors are not repeated, since they may quote
// files and the output of programs.
func (s *session) defaultLogin() (sdk.Config, error) {
	conf, err := config.LoadDefaultConfig(context.Background(), config.WithRegion(s.pool.Region), config.WithLogger(logging.Nop{}))
	if err != nil {
		return conf, cloud.Errorf(cloud.Login, "the leading master cannot read its settings for AWS: correct its AWS_ variables and ~/.aws, or name a secret in the pool")
	}
	chain := conf.Credentials
	conf.Credentials = sdk.CredentialsProviderFunc(func(ctx context.Context) (sdk.Credentials, error) {
		keys, err := chain.Retrieve(ctx)
		if err == nil {
			return keys, nil
		}
		detail := ""
		if said := smithy.APIError(nil); errors.As(err, &said) {
			detail = " (" + account.Quote(said.ErrorCode()) + ")"
		}
		return keys, cloud.Errorf(cloud.Login, "the leading master finds no login to AWS%s: name a secret in the pool, or give every master a role or a file ~/.aws/credentials", detail)
	})
	return conf, nil
}
