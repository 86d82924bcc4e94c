package state

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

func testPrices() PutPrices {
	return PutPrices{List: dcos.PriceList{Currency: "EUR", Types: []dcos.MachineType{{Name: "box", Size: resource.Set{CPUs: 2000, Mem: 4000}, Hourly: 7}}}}
}

func TestPricesNeedLevelFourAndSurviveASnapshot(t *testing.T) {
	t.Parallel()
	c, put := newCluster(t), testPrices()
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Name: "c", Level: 3}})
	if err := c.refusal(dcos.ErrConflict, put); !strings.Contains(err.Error(), "dcos upgrade finish") {
		t.Error(err)
	}
	c.must(RaiseLevel{Level: 4})
	c.refuse(dcos.ErrNotFound, RemovePrices{})
	c.must(put)
	c.refuse(dcos.ErrInvalid, PutPrices{List: dcos.PriceList{Currency: "EUR"}})
	var file bytes.Buffer
	if err := c.s.View().WriteSnapshot(&file); err != nil {
		t.Fatal(err)
	}
	restored, err := Restore(&file)
	if err != nil {
		t.Fatal(err)
	}
	if list, _ := restored.View().Prices(); !reflect.DeepEqual(list, &put.List) || restored.View().Hash() != c.s.View().Hash() {
		t.Errorf("restored: %+v", list)
	}
	c.must(RemovePrices{})
	if _, ok := c.s.View().Prices(); ok {
		t.Error("the list is still there")
	}
}
