package openstack

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	sdk "github.com/gophercloud/gophercloud/v2/openstack"
	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/tokens"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/cloud/account"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// project is a cloud.Provider.
type project struct {
	cluster string
	pool    *dcos.Pool
	spec    *dcos.OpenStackProvider
	login   login
	client  *http.Client

	session cached[*session]
	ids     cached[*ids]
	known   sync.Map // each cloud.Instance by its id, as it was last seen
}

// session has the services of one token. Those that the cloud lacks are nil, except compute.
type session struct{ compute, image, network *gophercloud.ServiceClient }

// Open returns the provider of a pool of servers. It makes no call.
func Open(conf cloud.Config) (cloud.Provider, error) {
	client, err := account.Client(conf.Pool.Provider.CA)
	if err != nil {
		return nil, cloud.Errorf(cloud.Invalid, "%v", err)
	}
	return open(conf, client)
}

func open(conf cloud.Config, client *http.Client) (cloud.Provider, error) {
	from := &conf.Pool.Provider
	p := &project{cluster: conf.Cluster, pool: conf.Pool, spec: from.OpenStack, client: client, session: newCached[*session](), ids: newCached[*ids]()}
	read, what := fromMachine, "the leader has no login to OpenStack: %v: name a secret in the pool"
	if from.Secret != "" {
		read = func() (settings, error) { return fromSecret(conf.Secret) }
		what = "the pool's secret is no login to OpenStack: %v: store the clouds.yaml of an application credential"
	}
	get, err := read()
	if err == nil {
		p.login, err = loginOf(get, from.Endpoint, conf.Pool.Region)
	}
	if err != nil {
		return nil, cloud.Errorf(cloud.Login, what, err)
	}
	return p, nil
}

// sessionLife bounds how long a changed catalog goes unnoticed.
const sessionLife = 6 * time.Hour

// with calls f with a session, and again with a new one if its token was refused.
func (p *project) with(ctx context.Context, f func(*session) error) (err error) {
	for range 2 {
		s, failed := p.session.get(ctx, sessionLife, func() (*session, error) { return p.logIn(ctx) })
		if failed != nil {
			return failed
		}
		var e *cloud.Error
		if err = f(s); !errors.As(err, &e) || e.Kind != cloud.Login {
			break
		}
		p.session.drop(ctx, s)
	}
	return err
}

func (p *project) logIn(ctx context.Context) (*session, error) {
	client, err := sdk.NewClient(p.login.auth.IdentityEndpoint)
	if err != nil {
		return nil, cloud.Errorf(cloud.Invalid, "the address of OpenStack's identity service cannot be read: correct auth_url, or the pool's endpoint")
	}
	client.HTTPClient = *p.client
	client.UserAgent.Prepend("dcos")
	if err := sdk.Authenticate(ctx, client, p.login.auth); err != nil {
		return nil, p.explainLogin(err)
	}
	if regions := computeRegions(client); p.login.region == "" && len(regions) > 1 {
		return nil, cloud.Errorf(cloud.Invalid, "this OpenStack has the regions %s: name one as the pool's region", p.quote(strings.Join(regions, ", ")))
	}
	// The SDK's own constructors ask each service for its versions, without a time limit.
	service := func(kind, version string) *gophercloud.ServiceClient {
		address, err := client.EndpointLocator(gophercloud.EndpointOpts{Type: kind, Region: p.login.region, Availability: p.login.side})
		if err != nil {
			return nil
		}
		return &gophercloud.ServiceClient{ProviderClient: client, Type: kind, Endpoint: strings.TrimSuffix(address, version) + version}
	}
	s := &session{compute: service("compute", ""), image: service("image", "v2/"), network: service("network", "v2.0/")}
	if s.compute == nil {
		return nil, cloud.Errorf(cloud.Invalid, "OpenStack has no %s compute service in the region %q for this login: correct the pool's region, or give the login a project",
			p.quote(string(p.login.side)), p.quote(p.login.region))
	}
	return s, nil
}

// computeRegions returns the regions with servers, as far as version 3 of the identity service tells them.
func computeRegions(client *gophercloud.ProviderClient) (regions []string) {
	result, ok := client.GetAuthResult().(tokens.CreateResult)
	if !ok {
		return nil
	}
	catalog, err := result.ExtractServiceCatalog()
	if err != nil {
		return nil
	}
	for _, entry := range catalog.Entries {
		for _, e := range entry.Endpoints {
			if entry.Type == "compute" {
				regions = append(regions, e.Region)
			}
		}
	}
	slices.Sort(regions)
	return slices.Compact(regions)
}

// cached is a value that one caller at a time fetches, while the others wait.
type cached[T comparable] struct {
	lock  chan struct{}
	value T         // guarded by lock
	at    time.Time // guarded by lock; zero without a value
}

func newCached[T comparable]() cached[T] { return cached[T]{lock: make(chan struct{}, 1)} }

func (c *cached[T]) get(ctx context.Context, life time.Duration, fetch func() (T, error)) (T, error) {
	var none T
	select {
	case c.lock <- struct{}{}:
		defer func() { <-c.lock }()
	case <-ctx.Done():
		return none, cloud.Errorf(cloud.Unreachable, "OpenStack has not answered in time: check the masters' way to it")
	}
	if time.Since(c.at) > life {
		value, err := fetch()
		if err != nil {
			return none, err
		}
		c.value, c.at = value, time.Now()
	}
	return c.value, nil
}

// drop forgets a value, unless it has been replaced.
func (c *cached[T]) drop(ctx context.Context, value T) {
	select {
	case c.lock <- struct{}{}:
		if c.value == value {
			c.at = time.Time{}
		}
		<-c.lock
	case <-ctx.Done():
	}
}
