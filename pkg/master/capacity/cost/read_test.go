package cost

import (
	"math"
	"reflect"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

func size(cpus, gib, gpus int64) resource.Set {
	return resource.Set{CPUs: resource.Whole(cpus), Mem: resource.Whole(gib << 10), GPUs: gpus}
}

func TestPriceListsAsSpreadsheetsSaveThem(t *testing.T) {
	want := &dcos.PriceList{Currency: "EUR", Types: []dcos.MachineType{
		{Name: "small", Size: size(2, 4, 0), Hourly: 96_000}, {Name: "=big", Size: size(96, 1536, 8), Hourly: 1_234_500_000},
	}}
	for _, file := range []string{
		"name,cpus,mem_gib,gpus,price_per_hour,currency\nsmall,2,4,0,0.096,EUR\n'=big,96,1536,8,1234.5,EUR\n",
		"\uFEFFOur prices\r\n\r\nPrice per hour;Type;vCPU;Memory (GiB);GPU\r\n0,096 €;small;2;4;\r\n1.234,50 €;=big;96;1.536;8\r\n1.234,60 €;Total;;;\r\n",
	} {
		if got, err := Read([]byte(file)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %+v, %v", file, got, err)
		}
	}
}

func TestPriceListsThatAreRefused(t *testing.T) {
	const head = "name,cpus,mem_gib,price_per_hour,gpus\n"
	for file, want := range map[string]string{
		head:                            "no rows",
		"name,cpus,mem,price\na,1,1,1":  "no column mem_gib",
		head + "a,1,1,-1":               "line 2: price_per_hour: expected a number above 0",
		head + "a,1,1,1e30":             "up to 1000000000",
		head + "a,1,1,0.00000001":       "price above 0",
		head + "a,1,1,n/a":              "not a number",
		head + "a,1,1,1,0.5":            "gpus: expected a whole number",
		head + ",1,1,1":                 "name: the cell is empty",
		head + "a,1,1,1\nA,2,2,2":       "listed twice",
		head + "a,1,1,$1\nb,1,1,€1":     "line 3: price_per_hour: it is in EUR, but earlier lines are in USD",
		strings.Repeat("\n", MaxFile+1): "larger than 1 MiB",
	} {
		if _, err := Read([]byte(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80q: %v; want %s", file, err, want)
		}
	}
}

func TestASizeCostsAsMuchAsTheCheapestMachineWithRoom(t *testing.T) {
	list := BuiltIn()
	if err := list.Check(); err != nil {
		t.Fatal(err)
	}
	plain := &dcos.PriceList{Types: list.Types[:6]}
	for _, c := range []struct {
		list *dcos.PriceList
		size resource.Set
		want float64
	}{
		{list, size(0, 0, 0), 0.0052},
		{list, size(1, 1, 0), 0.085},
		{list, size(2, 9, 0), 0.126},
		{list, size(1, 1, 1), 0.526},
		{list, size(1, 1, 0).WithGPUs(600), 0.526},
		{list, size(192, 384, 0), 8.16},
		{plain, size(1, 1, 1), 0.085},
	} {
		if got := Hourly(c.list, c.size); math.Abs(got-c.want) > 1e-9 {
			t.Errorf("%s costs %v, want %v", c.size, got, c.want)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add("name;cpus;mem_gib;price_per_hour;gpus\na;2;0,5;1.234,5 €;1\n")
	f.Fuzz(func(t *testing.T, file string) {
		list, err := Read([]byte(file))
		if err != nil {
			return
		}
		if price := Hourly(list, size(4, 16, 1)); !(price > 0) || math.IsInf(price, 0) {
			t.Errorf("%q prices a machine at %v", file, price)
		}
	})
}
