package poolfile

import (
	"os"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestATypeGetsTheCPUsThatItMayAlwaysUseAndItsRealDisk(t *testing.T) {
	t.Parallel()
	var o cloud.Offer
	for _, name := range []string{"t3.large", "Standard_B2s", "listed", "plain"} {
		told := dcos.MachineType{Name: name, Size: size(8, 8000), Hourly: 1000}
		told.Size.Disk = scalar(8192)
		o.Types = append(o.Types, told)
	}
	for types, want := range map[string]struct {
		cpus, disk float64
		burstable  bool
		warning    string
	}{
		"[t3.large]":                    {0.6, 8192, true, "its baseline of 0.6 CPUs"},
		"[{name: t3.large, cpus: 2}]":   {2, 8192, true, ""},
		"[listed]":                      {4, 8192, true, "its baseline of 4 CPUs"},
		"[Standard_B2s]":                {8, 8192, true, "its baseline is not known"},
		"[{name: plain, diskGiB: 200}]": {8, 204800, false, ""},
		"[plain]\nsettings: {resources: 'disk:500000'}": {8, 500000, false, ""},
	} {
		all, warnings, err := pools(strings.Replace(lab, "[told]", types, 1), o)
		if err != nil {
			t.Fatal(err)
		}
		got, said := all[0].Types[0], strings.Join(warnings, "")
		if got.Size.CPUs != scalar(want.cpus) || got.Size.Disk != scalar(want.disk) || got.Burstable != want.burstable ||
			!strings.Contains(said, want.warning) || want.warning == "" && said != "" {
			t.Errorf("%s: %+v, %q", types, got, said)
		}
		roundTrip(t, all[0], o)
	}
}

func TestAPriceOfAnotherRegionIsNamedAsThat(t *testing.T) {
	t.Parallel()
	f, err := Read("f.yaml", []byte(lab+"region: sa-east-1"))
	if err != nil {
		t.Fatal(err)
	}
	f.Pools[0].PricesFor = "us-east-1"
	if _, warnings, _ := f.Pools[0].Complete(cloud.Offer{}, prices); !strings.Contains(strings.Join(warnings, ""), "in us-east-1, but the pool is in sa-east-1") {
		t.Errorf("%q", warnings)
	}
}

func TestTheManualsStepsForAzureNeedNoMoreThanItsRole(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/providers.md")
	if err != nil {
		t.Fatal(err)
	}
	if before, _, _ := strings.Cut(string(page), "--role 'dcos pools'"); !strings.Contains(before, "az role definition create") {
		t.Error("the role is used before it is made")
	}
	_, file, _ := strings.Cut(string(page), "`azure.yaml`:\n\n```yaml\n")
	file, _, _ = strings.Cut(file, "```")
	o := cloud.Offer{Types: []dcos.MachineType{{Name: "Standard_D2s_v5"}}, Warnings: []string{"Azure refuses skus/read"}}
	if _, _, err := pools(file, o); err != nil {
		t.Error(err)
	}
	if _, _, err := pools(strings.Replace(file, "cpus: 2, ", "", 1), o); err == nil || !strings.Contains(err.Error(), "skus/read") {
		t.Errorf("the refusal hides its cause: %v", err)
	}
}
