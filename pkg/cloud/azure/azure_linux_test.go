package azure

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	arm "github.com/Azure/azure-sdk-for-go/sdk/resourcemanager/compute/armcompute/v9"
	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/integration/scaleset"
	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// direct is a transport that cannot dial. It knows the hosts azure.test and login.test.
type direct struct{ to http.Handler }

func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host != "azure.test" && r.URL.Host != "login.test" {
		return nil, &net.OpError{Op: "dial", Err: errors.New("no route to " + r.URL.Host)}
	}
	w, in := httptest.NewRecorder(), r.Clone(r.Context())
	in.Host = r.URL.Host
	d.to.ServeHTTP(w, in)
	answer := w.Result()
	answer.Request = r
	return answer, nil
}

func config() cloud.Config {
	return cloud.Config{Cluster: "c1", Secret: []byte(scaleset.Login), Pool: &dcos.Pool{
		Name: "burst", Types: []dcos.MachineType{{Name: scaleset.Type}},
		Provider: dcos.Provider{Secret: "/azure", Endpoint: "https://azure.test", Azure: &dcos.AzureProvider{
			Subscription: scaleset.Subscription, ResourceGroup: scaleset.Group, ScaleSet: scaleset.Name, Authority: "https://login.test",
		}},
	}}
}

func provider(t *testing.T, conf cloud.Config, azure http.Handler) cloud.Provider {
	t.Helper()
	p, err := open(conf, &http.Client{Transport: direct{azure}})
	must(t, err)
	return p
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func list(t *testing.T, p cloud.Provider) cloud.Listing {
	t.Helper()
	l, err := p.List(t.Context())
	must(t, err)
	return l
}

func refused(t *testing.T, err error, kind cloud.Kind, words string) {
	t.Helper()
	var e *cloud.Error
	if !errors.As(err, &e) || e == nil || e.Kind != kind || !strings.Contains(e.Words, words) || strings.Contains(e.Words, "password-of") {
		t.Errorf("got %#v, want kind %d and %q", err, kind, words)
	}
}

func bothModes(t *testing.T, test func(*testing.T, *scaleset.Cloud, cloud.Provider)) {
	for _, mode := range arm.PossibleOrchestrationModeValues() {
		t.Run(string(mode), func(t *testing.T) {
			azure := scaleset.New(mode)
			test(t, azure, provider(t, config(), azure))
			azure.With(func(s *scaleset.State) {
				if s.Chosen > 0 {
					t.Errorf("Azure has chosen %d machines to end", s.Chosen)
				}
			})
		})
	}
}

var standard = []dcos.MachineType{{Name: scaleset.Type, Size: resource.Set{CPUs: resource.Whole(2), Mem: resource.Whole(8192)}}}

func TestASetGrowsAndLosesTheMachinesThatAreNamed(t *testing.T) {
	bothModes(t, func(t *testing.T, azure *scaleset.Cloud, p cloud.Provider) {
		for _, size := range []int{3, 3, 1, 5} {
			must(t, p.Grow(t.Context(), size))
		}
		offer, err := p.Check(t.Context())
		must(t, err)
		if d := cmp.Diff(cloud.Offer{Types: standard, Zones: []string{"1"}, Max: 1000, Present: 5}, offer); d != "" {
			t.Error(d)
		}
		before := list(t, p).Instances
		for _, id := range []string{before[1].ID, before[1].ID, "a stranger", ""} {
			must(t, p.Stop(t.Context(), id))
		}
		azure.With(func(s *scaleset.State) { s.Slow = true })
		must(t, errors.Join(p.Stop(t.Context(), before[0].ID), p.Stop(t.Context(), before[0].ID)))
		want := cloud.Listing{Size: 4, Instances: append([]cloud.Instance{{ID: before[0].ID, Type: scaleset.Type, Zone: "1", State: cloud.Ending}}, before[2:]...)}
		if d := cmp.Diff(want, list(t, p)); d != "" {
			t.Error(d)
		}
		azure.With(func(s *scaleset.State) {
			tags := map[string]*string{"team": new("ops"), cloud.TagCluster: new("c1"), cloud.TagPool: new("burst")}
			if d := cmp.Diff([]any{2, 2, tags, before[0].ID}, []any{s.Calls["BeginUpdate"], s.Calls["BeginDeleteInstances"], s.Set.Tags, s.Machines[0].VMID}); d != "" {
				t.Error(d)
			}
		})
	})
}

func TestOneRequestDeletesAWave(t *testing.T) {
	bothModes(t, func(t *testing.T, azure *scaleset.Cloud, p cloud.Provider) {
		must(t, p.Grow(t.Context(), 3))
		all := list(t, p).Instances
		must(t, p.(cloud.WaveStopper).StopAll(t.Context(), []string{all[0].ID, "a stranger", all[2].ID}))
		azure.With(func(s *scaleset.State) {
			if s.Calls["BeginDeleteInstances"] != 1 || len(s.Machines) != 1 || s.Machines[0].VMID != all[1].ID {
				t.Errorf("after %v the set has %+v", s.Calls, s.Machines)
			}
		})
	})
}

func TestWhatAzureCannotDeliverIsToldAndWithdrawn(t *testing.T) {
	bothModes(t, func(t *testing.T, azure *scaleset.Cloud, p cloud.Provider) {
		azure.With(func(s *scaleset.State) { s.Room = 2 })
		must(t, p.Grow(t.Context(), 5))
		refused(t, list(t, p).Trouble, cloud.Capacity, "Azure could not")
		azure.With(func(s *scaleset.State) { s.Set.Properties.ProvisioningState = new("Updating") })
		refused(t, p.Trim(t.Context()), cloud.Throttled, "still changing")
		azure.With(func(s *scaleset.State) { s.Set.Properties.ProvisioningState = new("Failed") })
		left := 2
		if strings.HasSuffix(t.Name(), string(arm.OrchestrationModeFlexible)) {
			refused(t, p.Trim(t.Context()), cloud.Invalid, "lowering that could end them")
			for _, m := range list(t, p).Instances {
				must(t, p.Stop(t.Context(), m.ID))
			}
			left = 0
		}
		must(t, p.Trim(t.Context()))
		if l := list(t, p); l.Size != left || len(l.Instances) != left || l.Trouble != nil {
			t.Errorf("got %+v", l)
		}
		// A capacity that lags behind the machines is no reason to write a small one.
		azure.With(func(s *scaleset.State) { s.Set.SKU.Capacity = new(int64(0)) })
		must(t, p.Grow(t.Context(), 1))
	})
}

func TestOnlyAMachineThatDoesNotRunHasFailed(t *testing.T) {
	bothModes(t, func(t *testing.T, azure *scaleset.Cloud, p cloud.Provider) {
		azure.With(func(s *scaleset.State) {
			s.Machines = []scaleset.Machine{
				{VMID: "a", Provisioning: "Creating", Statuses: []string{"PowerState/stopped"}},
				{VMID: "b", Provisioning: "Failed", Statuses: []string{"ProvisioningState/failed/VMExtensionProvisioningError", "PowerState/running"}},
				{VMID: "c", Name: "evicted", Provisioning: "Succeeded", Statuses: []string{"PowerState/deallocated"}},
				{Name: "d", Provisioning: "Failed", Statuses: []string{"ProvisioningState/failed/AllocationFailed"}},
				{Name: "too young", Provisioning: "Creating"},
			}
		})
		l, got := list(t, p), map[string]cloud.State{}
		for _, m := range l.Instances {
			got[m.ID] = m.State
		}
		if d := cmp.Diff(map[string]cloud.State{"a": cloud.Alive, "b": cloud.Alive, "c": cloud.Failed, "d": cloud.Failed}, got); d != "" {
			t.Error(d)
		}
		refused(t, l.Trouble, cloud.Capacity, "AllocationFailed: Azure's own words")
	})
}

func TestMachinesAreListedWithTheirAddresses(t *testing.T) {
	bothModes(t, func(t *testing.T, azure *scaleset.Cloud, p cloud.Provider) {
		must(t, p.Grow(t.Context(), 4))
		azure.With(func(s *scaleset.State) {
			s.Machines[0].Address, s.Machines[1].Address, s.Machines[3].Address = "10.0.0.4", "10.0.0.5", "10.0.0.7"
		})
		var got [][]string
		for _, m := range list(t, p).Instances {
			got = append(got, m.Addresses)
		}
		if d := cmp.Diff([][]string{{"10.0.0.4"}, {"10.0.0.5"}, nil, {"10.0.0.7"}}, got); d != "" {
			t.Error(d)
		}
		azure.With(func(s *scaleset.State) { s.Faults["Interfaces"] = scaleset.Fault{Status: 403} })
		_, err := p.List(t.Context())
		refused(t, err, cloud.Permission, "networkInterfaces/read")
		_, err = p.Check(t.Context())
		refused(t, err, cloud.Permission, "networkInterfaces/read")
		azure.With(func(s *scaleset.State) { s.Faults["Interfaces"] = scaleset.Fault{Status: 404, Code: "NotFound"} })
		list(t, p)
	})
}

func TestAListIsWholeOrAnError(t *testing.T) {
	bothModes(t, func(t *testing.T, azure *scaleset.Cloud, p cloud.Provider) {
		must(t, p.Grow(t.Context(), 3))
		azure.With(func(s *scaleset.State) {
			s.Faults["VirtualMachines again"] = scaleset.Fault{Status: 404, Code: "ResourceNotFound"}
			s.Faults["VirtualMachineScaleSetVMs again"] = s.Faults["VirtualMachines again"]
		})
		_, err := p.List(t.Context())
		refused(t, err, cloud.Invalid, "irtualMachines/read")
		azure.With(func(s *scaleset.State) { s.Faults["Get"] = scaleset.Fault{Status: 404} }) // as from a proxy
		_, err = p.List(t.Context())
		refused(t, err, cloud.Invalid, "status 404")
		azure.With(func(s *scaleset.State) { s.Faults["Get"] = scaleset.Fault{Status: 404, Code: "ResourceNotFound"} })
		refused(t, list(t, p).Trouble, cloud.Invalid, "no scale set burst-set")
		must(t, p.Stop(t.Context(), "a"))
	})
}

func TestARefusalHasItsKindAndIsNotRepeated(t *testing.T) {
	for _, tt := range []struct {
		fault scaleset.Fault
		kind  cloud.Kind
		words string
	}{
		{scaleset.Fault{Status: 409, Code: "OperationNotAllowed", Message: "It exceeds the approved Cores quota."}, cloud.Quota, "higher quota"},
		{scaleset.Fault{Status: 409, Code: "SkuNotAvailable"}, cloud.Capacity, "another size"},
		{scaleset.Fault{Status: 409, Code: "ConflictingUserInput"}, cloud.Throttled, "later"},
		{scaleset.Fault{Status: 429, Code: "OperationNotAllowed"}, cloud.Throttled, "later"},
		{scaleset.Fault{Status: 412}, cloud.Throttled, "later"},
		{scaleset.Fault{Status: 400, Code: "NoRegisteredProviderFound"}, cloud.Invalid, "apiVersion"},
		{scaleset.Fault{Status: 403, Code: "AuthorizationFailed"}, cloud.Permission, writeSet},
		{
			scaleset.Fault{Status: 403, Code: "LinkedAuthorizationFailed", Message: "It may perform action 'a/write', but not action(s) 'Microsoft.Network/virtualNetworks/subnets/join/action'."},
			cloud.Permission, "refuses Microsoft.Network/virtualNetworks/subnets/join/action",
		},
		{scaleset.Fault{Status: 503, Done: true}, cloud.Unsure, "status 503"},
	} {
		azure := scaleset.New(arm.OrchestrationModeUniform)
		azure.With(func(s *scaleset.State) { s.Faults["BeginUpdate"] = tt.fault })
		p := provider(t, config(), azure)
		refused(t, p.Grow(t.Context(), 1), tt.kind, tt.words)
		if tt.fault.Done {
			must(t, p.Grow(t.Context(), 1))
		}
		azure.With(func(s *scaleset.State) {
			if s.Calls["BeginUpdate"] != 1 {
				t.Errorf("%+v: %d calls", tt.fault, s.Calls["BeginUpdate"])
			}
		})
	}
}

func TestASetThatDoesNotFitIsRefusedByName(t *testing.T) {
	for words, spoil := range map[string]func(*arm.VirtualMachineScaleSet){
		"--set overprovision=false":  func(s *arm.VirtualMachineScaleSet) { s.Properties.Overprovision = new(true) },
		"no virtual machine profile": func(s *arm.VirtualMachineScaleSet) { s.Properties.VirtualMachineProfile, s.SKU = nil, nil },
		"skuProfile": func(s *arm.VirtualMachineScaleSet) {
			s.Properties.SKUProfile = &arm.SKUProfile{VMSizes: []*arm.SKUProfileVMSize{{}}}
		},
		"priorityMixPolicy": func(s *arm.VirtualMachineScaleSet) { s.Properties.PriorityMixPolicy = &arm.PriorityMixPolicy{} },
		`cluster "c2"`:      func(s *arm.VirtualMachineScaleSet) { s.Tags["DCOS-cluster"] = new("c2") },
	} {
		azure := scaleset.New(arm.OrchestrationModeUniform)
		azure.With(func(s *scaleset.State) { spoil(&s.Set) })
		p := provider(t, config(), azure)
		_, err := p.Check(t.Context())
		refused(t, err, cloud.Invalid, words)
		refused(t, p.Grow(t.Context(), 1), cloud.Invalid, words)
	}
}

func TestCheckTellsSpotAndWarnsAndGrowKeepsToTheType(t *testing.T) {
	azure := scaleset.New(arm.OrchestrationModeUniform)
	azure.With(func(s *scaleset.State) {
		p := s.Set.Properties
		p.VirtualMachineProfile.Priority, p.SinglePlacementGroup = new(arm.VirtualMachinePriorityTypesSpot), new(true)
		p.UpgradePolicy, s.Set.SKU.Name = &arm.UpgradePolicy{Mode: new(arm.UpgradeModeRolling)}, new("Standard_M128")
		s.Faults["ResourceSKUs"] = scaleset.Fault{Status: 403}
	})
	p := provider(t, config(), azure)
	o, err := p.Check(t.Context())
	must(t, err)
	if !o.Spot || o.Max != 100 || len(o.Warnings) != 2 || !strings.Contains(o.Warnings[1], readSKUs) || o.Types[0].Name != "Standard_M128" {
		t.Errorf("got %+v", o)
	}
	refused(t, p.Grow(t.Context(), 1), cloud.Invalid, "now has the type Standard_M128")
}

func TestAzureStackHasItsOwnLoginAudienceAndVersion(t *testing.T) {
	azure, conf := scaleset.New(arm.OrchestrationModeUniform), config()
	spec := conf.Pool.Provider.Azure
	spec.Authority, spec.Audience, spec.APIVersion = "https://login.test/adfs/", "https://management.adfs.test/1", "2020-06-01"
	conf.Secret = []byte("AZURE_CLIENT_ID=" + scaleset.App + "\r\nAZURE_CLIENT_SECRET='" + scaleset.Password + "'\r\n")
	o, err := provider(t, conf, azure).Check(t.Context())
	must(t, err)
	azure.With(func(s *scaleset.State) {
		if !cmp.Equal(o.Types, standard) || s.Version != "2020-06-01" || !strings.HasPrefix(s.Scope, spec.Audience+"/.default") || s.Calls["ResourceSKUs"] > 0 {
			t.Errorf("got %+v, version %s, scope %s", o, s.Version, s.Scope)
		}
	})
}

func TestACertificateOrTheEnvironmentLogsIn(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 1024)
	must(t, err)
	own := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, own, own, key.Public(), key)
	must(t, err)
	both := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))
	azure, conf := scaleset.New(arm.OrchestrationModeUniform), config()
	conf.Secret, err = json.Marshal(map[string]string{"tenant": scaleset.Tenant, "appId": scaleset.App, "certificate": both})
	must(t, err)
	list(t, provider(t, conf, azure))

	conf.Secret, conf.Pool.Provider.Secret = nil, ""
	t.Setenv("AZURE_TOKEN_CREDENTIALS", "EnvironmentCredential") // neither the metadata service nor the command line
	t.Setenv("AZURE_TENANT_ID", "")
	_, err = provider(t, conf, azure).List(t.Context())
	refused(t, err, cloud.Login, "managed identity, or name a secret")
	t.Setenv("AZURE_TENANT_ID", scaleset.Tenant)
	t.Setenv("AZURE_CLIENT_ID", scaleset.App)
	t.Setenv("AZURE_CLIENT_SECRET", scaleset.Password)
	list(t, provider(t, conf, azure))
}

func TestAWrongLoginOrAddressIsToldWithoutTheSecret(t *testing.T) {
	secret := func(old, with string) func(*cloud.Config) {
		return func(c *cloud.Config) { c.Secret = []byte(strings.Replace(scaleset.Login, old, with, 1)) }
	}
	for _, tt := range []struct {
		spoil func(*cloud.Config)
		kind  cloud.Kind
		words string
	}{
		{secret("-app", "-ape"), cloud.Login, "Invalid client secret (secret)): store a valid login in the secret /azure"},
		{secret("22222222", "44444444"), cloud.Login, "Tenant not found"},
		{secret("appId", "id"), cloud.Login, "it needs tenant, appId"},
		{secret("displayName", "certificate"), cloud.Login, "PEM"},
		{secret("}", ""), cloud.Login, "JSON"},
		{func(c *cloud.Config) { c.Pool.Provider.Azure.Authority = "https://wrong.test" }, cloud.Unreachable, "authority"},
		{func(c *cloud.Config) { c.Pool.Provider.Endpoint = "https://wrong.test" }, cloud.Unreachable, "endpoint"},
		{func(c *cloud.Config) { c.Pool.Provider.Endpoint = "http://azure.test" }, cloud.Invalid, "https://"},
		{func(c *cloud.Config) { c.Pool.Provider.Azure.ScaleSet = "other" }, cloud.Invalid, "no scale set other"},
	} {
		conf := config()
		tt.spoil(&conf)
		p, err := open(conf, &http.Client{Transport: direct{scaleset.New(arm.OrchestrationModeUniform)}})
		if err == nil {
			err = p.Grow(t.Context(), 1)
		}
		refused(t, err, tt.kind, tt.words)
	}
}

// FuzzAnswers gives the same answer to every call of the API.
func FuzzAnswers(f *testing.F) {
	f.Add(`{"id": "a", "sku": {"name": "b", "capacity": 2}, "zones": [null], "properties": {"virtualMachineProfile": {}, "provisioningState": "Failed"},
		"statuses": [null], "value": [null, {"name": "b", "resourceType": "virtualMachines", "capabilities": [null], "properties": {"instanceView": {"statuses": [null]}}}]}`)
	f.Add(`{"id": "a", "properties": {"orchestrationMode": "Flexible"}, "value": [{}], "nextLink": "https://azure.test/subscriptions/again"}`)
	f.Add(`{"id": "a", "properties": {}}`)
	f.Add(`<html>`)
	f.Fuzz(func(t *testing.T, body string) {
		login := scaleset.New(arm.OrchestrationModeUniform)
		p := provider(t, config(), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Host == "login.test" {
				login.ServeHTTP(w, r)
			} else {
				_, _ = io.WriteString(w, body)
			}
		}))
		_, _ = p.Check(t.Context())
		_, _, _ = p.Grow(t.Context(), 3), p.Trim(t.Context()), p.Stop(t.Context(), "b")
		if _, err := p.List(t.Context()); err == nil && !strings.Contains(body, "[") {
			t.Error("an answer without a list is taken for an empty one")
		}
	})
}

func TestTheTypeHasTheSystemDiskOfTheSet(t *testing.T) {
	bothModes(t, func(t *testing.T, azure *scaleset.Cloud, p cloud.Provider) {
		for size, gib := range map[*int32]int64{new(int32(64)): 64, nil: 0} {
			azure.With(func(s *scaleset.State) {
				s.Set.Properties.VirtualMachineProfile.StorageProfile = &arm.VirtualMachineScaleSetStorageProfile{
					OSDisk:    &arm.VirtualMachineScaleSetOSDisk{DiskSizeGB: size},
					DataDisks: []*arm.VirtualMachineScaleSetDataDisk{{DiskSizeGB: new(int32(500))}},
				}
			})
			if got, err := p.Check(t.Context()); err != nil || got.Types[0].Size.Disk != resource.Whole(gib<<10) {
				t.Errorf("got %+v, %v, want %d GiB", got.Types, err, gib)
			}
		}
	})
}
