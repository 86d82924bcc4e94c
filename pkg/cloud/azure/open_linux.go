package azure

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/arm"
	azcloud "github.com/Azure/azure-sdk-for-go/sdk/azcore/cloud"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/resourcemanager/compute/armcompute/v9"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/cloud/account"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// The addresses of Azure's public cloud.
const (
	publicEndpoint  = "https://management.azure.com"
	publicAuthority = "https://login.microsoftonline.com/"
)

// Open returns the provider of a pool with a scale set. It makes no call.
func Open(conf cloud.Config) (cloud.Provider, error) {
	client, err := account.Client(conf.Pool.Provider.CA)
	if err != nil {
		return nil, cloud.Errorf(cloud.Invalid, "%v", err)
	}
	return open(conf, client)
}

func open(conf cloud.Config, client *http.Client) (cloud.Provider, error) {
	from := &conf.Pool.Provider
	for _, address := range []string{from.Endpoint, from.Azure.Authority} {
		if address != "" && !strings.HasPrefix(address, "https://") {
			return nil, cloud.Errorf(cloud.Invalid, "%.200q: the endpoint and the authority of Azure must begin with https://", address)
		}
	}
	s := &scaleSet{cluster: conf.Cluster, pool: conf.Pool, spec: from.Azure, changing: make(chan struct{}, 1)}
	// The reconciler repeats calls, when it has seen what became of them.
	common := azcore.ClientOptions{Transport: client, Retry: policy.RetryOptions{MaxRetries: -1}}
	login, err := s.credential(conf.Secret, common)
	if err != nil {
		return nil, err
	}
	endpoint := strings.TrimSuffix(cmp.Or(from.Endpoint, publicEndpoint), "/")
	common.Cloud.Services = map[azcloud.ServiceName]azcloud.ServiceConfiguration{
		azcloud.ResourceManager: {Endpoint: endpoint, Audience: cmp.Or(s.spec.Audience, endpoint+"/")},
	}
	network, refused := arm.NewClient("dcos", "v1.0.0", explained(login, s), &arm.ClientOptions{ClientOptions: common, DisableRPRegistration: true})
	common.APIVersion = s.spec.APIVersion
	clients, err := armcompute.NewClientFactory(s.spec.Subscription, explained(login, s), &arm.ClientOptions{ClientOptions: common, DisableRPRegistration: true})
	if err = cmp.Or(err, refused); err != nil {
		return nil, cloud.Errorf(cloud.Invalid, "the SDK of Azure refuses the pool's settings: %s", s.quote(err.Error()))
	}
	s.calls = bind(clients, s.spec)
	s.nics = bindNICs(network)
	return s, nil
}

// credential returns the service principal of a secret, or else what the SDK finds on this machine.
func (s *scaleSet) credential(secret []byte, common azcore.ClientOptions) (azcore.TokenCredential, error) {
	// Azure Stack tells its authority with the tenant of Active Directory Federation Services.
	authority, federated := strings.CutSuffix(strings.TrimSuffix(s.spec.Authority, "/"), "/adfs")
	private := authority != "" // the public cloud is not asked whether it knows this one
	if s.pool.Provider.Secret == "" {
		common.Cloud.ActiveDirectoryAuthorityHost = authority
		found, err := azidentity.NewDefaultAzureCredential(&azidentity.DefaultAzureCredentialOptions{ClientOptions: common, DisableInstanceDiscovery: private})
		if err != nil {
			return nil, s.refusedLogin(err.Error())
		}
		return found, nil
	}
	l, err := account.ReadLogin(secret)
	if err != nil {
		return nil, s.unusableSecret(err.Error())
	}
	tenant, app := l.Get("AZURE_TENANT_ID", "ARM_TENANT_ID", "tenantId", "tenant"), l.Get("AZURE_CLIENT_ID", "ARM_CLIENT_ID", "clientId", "appId")
	password, pem := l.Get("AZURE_CLIENT_SECRET", "ARM_CLIENT_SECRET", "clientSecret", "password"), l.Get("certificate")
	if federated {
		tenant = "adfs"
	}
	s.secrets = []string{password, pem}
	common.Cloud.ActiveDirectoryAuthorityHost = cmp.Or(authority, publicAuthority)
	var login azcore.TokenCredential
	switch {
	case tenant == "" || app == "" || password == "" && pem == "":
		return nil, s.unusableSecret("it needs tenant, appId, and password or certificate")
	case pem != "":
		chain, key, bad := azidentity.ParseCertificates([]byte(pem), nil)
		if bad != nil {
			return nil, s.unusableSecret("its certificate is not a certificate with its private key in PEM")
		}
		login, err = azidentity.NewClientCertificateCredential(tenant, app, chain, key,
			&azidentity.ClientCertificateCredentialOptions{ClientOptions: common, DisableInstanceDiscovery: private})
	default:
		login, err = azidentity.NewClientSecretCredential(tenant, app, password,
			&azidentity.ClientSecretCredentialOptions{ClientOptions: common, DisableInstanceDiscovery: private})
	}
	if err != nil {
		return nil, s.unusableSecret(s.quote(err.Error()))
	}
	return login, nil
}

func (s *scaleSet) unusableSecret(why string) error {
	return cloud.Errorf(cloud.Login, "the secret %s is no login to Azure: %s: store what `az ad sp create-for-rbac` prints", s.pool.Provider.Secret, why)
}

// tokens is a credential.
type tokens func(context.Context, policy.TokenRequestOptions) (azcore.AccessToken, error)

// GetToken implements azcore.TokenCredential.
func (f tokens) GetToken(ctx context.Context, o policy.TokenRequestOptions) (azcore.AccessToken, error) {
	return f(ctx, o)
}

// explained turns the errors of a login into refusals, since the call itself is not sent then.
func explained(login azcore.TokenCredential, s *scaleSet) tokens {
	return func(ctx context.Context, o policy.TokenRequestOptions) (azcore.AccessToken, error) {
		token, err := login.GetToken(ctx, o)
		if err != nil {
			return token, s.explainLogin(err)
		}
		return token, nil
	}
}

// scaleSet is a cloud.Provider.
type scaleSet struct {
	calls
	cluster string
	pool    *dcos.Pool
	spec    *dcos.AzureProvider
	secrets []string
	// changing is held from reading the set to changing it. Azure refuses concurrent changes.
	changing chan struct{}
}
