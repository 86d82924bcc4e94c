package dcos

import (
	"reflect"
	"testing"

	"github.com/dcos-go/dcos/pkg/resource"
)

func TestBookingATaskAsAskedAgainKeepsTheRestOfItsHold(t *testing.T) {
	t.Parallel()
	a := &App{Need: resource.Set{CPUs: 1000, Mem: 2000}}
	for field := range reflect.TypeFor[TaskHold]().Fields() {
		if field.Name == "Asked" || field.Name == "BestEffort" {
			continue
		}
		var hold TaskHold
		switch v := reflect.ValueOf(&hold).Elem().FieldByIndex(field.Index); {
		case v.Kind() == reflect.String:
			v.SetString("x")
		case v.Kind() == reflect.Bool:
			v.SetBool(true)
		case v.Kind() == reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		case v.Kind() == reflect.Pointer:
			v.Set(reflect.New(v.Type().Elem()))
		case v.CanInt():
			v.SetInt(1)
		default:
			t.Fatalf("set a value for %s here", field.Name)
		}
		k := Task{Need: a.Need, Hold: &hold}
		if k.Allocate(a.Allocation(Size{CPUs: 1, Mem: 500})); !k.Asked().Equal(a.Need) || k.Allocation().Gap() != 1500 || hold.Asked != (Size{}) {
			t.Errorf("with %s: booked %+v, and the old hold is %+v", field.Name, k.Allocation(), hold)
		}
		if _, plain := AppendTask(nil, &k); plain {
			t.Errorf("AppendTask leaves out %s", field.Name)
		}
		if k.Allocate(a.Allocation(Size{})); !reflect.DeepEqual(k.Hold, &hold) {
			t.Errorf("with %s: the hold has become %+v", field.Name, k.Hold)
		}
	}
}
