package wire_test

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
)

// messages has the zero value of every message.
var messages = []wire.Msg{
	wire.Hello{},
	wire.Welcome{},
	wire.Redirect{},
	wire.Refused{},
	wire.Assign{},
	wire.Report{},
	wire.Ack{},
	wire.Beat{},
	wire.BeatAck{},
	wire.ProbeAsk{},
	wire.ProbeAnswer{},
	wire.Watch{},
	wire.Answers{},
	wire.Tables{},
	wire.TableReport{},
	wire.ExecutorMessage{},
	wire.Read{},
	wire.Readings{},
	wire.Bye{},
}

// notSent lists the fields that must not reach the peer, each with the reason.
var notSent = map[string]string{
	"Node.State":       "only the masters judge whether a node is alive",
	"Node.Why":         "it is the masters' reason for State",
	"Node.Since":       "it is the masters' time of State",
	"Node.CreatedAt":   "the state sets it when the node first registers",
	"Node.Drain":       "only operators drain a node",
	"Node.Edge":        "only operators make a node an edge",
	"Node.Deactivated": "only operators deactivate a node",
	"Node.Strays":      "only masters give tasks up",
	"Node.Maintenance": "only operators schedule maintenance",
	"Node.Rented":      "only the masters know which machines are rented",
	"Node.Survey":      "only the masters know that they were restored",
}

// inPod is the path of the containers of a pod, which have none of their own.
const inPod = "Assign.Run[].Containers[]"

var hosts = gocmp.Comparer(func(a, b netip.AddrPort) bool { return a == b })

// leaf is a field without parts, and a value for it.
type leaf struct {
	path    string              // "Assign.Run[].Cmd"
	set     func(reflect.Value) // sets it in a value of the outermost type
	onWire  map[string]any      // what wire.proto must make of it, by what follows path
	private string              // its key in notSent, or ""
}

// leaves returns the leaves of a type. Numbers get the value that needs most bits.
func leaves(typ reflect.Type, path string) []leaf {
	one := func(value any, onWire map[string]any) []leaf {
		v := reflect.ValueOf(value).Convert(typ)
		return []leaf{{path: path, set: func(to reflect.Value) { to.Set(v) }, onWire: onWire}}
	}
	plain := func(value any) []leaf { return one(value, map[string]any{"": value}) }
	below := func(inner reflect.Type, path string, enter func(reflect.Value) reflect.Value) []leaf {
		all := leaves(inner, path)
		for i, l := range all {
			all[i].set = func(to reflect.Value) { l.set(enter(to)) }
		}
		return all
	}
	switch zero := reflect.Zero(typ); zero.Interface().(type) {
	case wire.Port:
		return plain(uint64(wire.PortClosed))
	case resource.Range:
		return one(resource.Range{First: 1, Last: 2}, map[string]any{"First": uint64(1), "Last": uint64(2)})
	case netip.AddrPort:
		return one(netip.MustParseAddrPort("10.0.0.1:80"), map[string]any{"IP": "10.0.0.1", "Port": uint64(80)})
	case map[string]string:
		return one(map[string]string{"k": "v"}, map[string]any{"[]Key": "k", "[]Value": "v"})
	case []byte:
		return plain([]byte{0xff})
	default:
		switch {
		case zero.CanInt():
			return plain(int64(math.MinInt64) >> (64 - typ.Bits()))
		case zero.CanUint():
			return plain(uint64(math.MaxUint64) >> (64 - typ.Bits()))
		}
	}
	switch typ.Kind() {
	case reflect.Bool:
		return plain(true)
	case reflect.String:
		return plain("text")
	case reflect.Pointer:
		return below(typ.Elem(), path, func(v reflect.Value) reflect.Value { v.Set(reflect.New(typ.Elem())); return v.Elem() })
	case reflect.Slice:
		if path == inPod+".Launch.Containers" {
			return nil
		}
		return below(typ.Elem(), path+"[]", func(v reflect.Value) reflect.Value { v.Set(reflect.MakeSlice(typ, 1, 1)); return v.Index(0) })
	case reflect.Struct:
		var all []leaf
		for f := range typ.Fields() {
			for _, l := range below(f.Type, path+"."+f.Name, func(v reflect.Value) reflect.Value { return v.FieldByIndex(f.Index) }) {
				if key := typ.Name() + "." + f.Name; notSent[key] != "" {
					l.private = key
				}
				all = append(all, l)
			}
		}
		return all
	}
	panic(fmt.Sprintf("%s: the test has no value for a %s", path, typ))
}

// inProto returns the values that a reader of wire.proto must find for the leaf.
func (l *leaf) inProto() map[string]any {
	out := map[string]any{}
	if l.private != "" {
		return out
	}
	renamed := map[string]string{"Hello.Versions.Min": "Hello.MinVersion", "Hello.Versions.Max": "Hello.MaxVersion"}
	for rest, value := range l.onWire {
		out[plainName(cmp.Or(renamed[l.path], l.path)+rest)] = value
	}
	if l.path == "Hello.Features" { // for older masters
		for _, flag := range []string{"fences", "fetches", "settles", "pods", "mounts", "bridges", "resizes"} {
			out["hello"+flag] = true
		}
	}
	return out
}

// Each field is sent alone, so that two of them cannot be mixed up unnoticed.
func TestEveryFieldIsSentAsWireProtoDescribesIt(t *testing.T) {
	t.Parallel()
	proto := readProto(t)
	private := map[string]bool{}
	check := func(what string, sent, want wire.Msg, values map[string]any) {
		frame, err := wire.AppendFrame(nil, sent)
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		got, err := wire.Decode(frame[4:])
		if diff := gocmp.Diff(want, got, hosts); err != nil || diff != "" {
			t.Errorf("%s is not read back (%v); encode and decode it, or list it in notSent (-want +got):\n%s", what, err, diff)
		}
		found := map[string]any{}
		if err := proto.read("Envelope", "", frame[4:], found); err != nil {
			t.Errorf("%s: %v", what, err)
		} else if diff := gocmp.Diff(values, found); diff != "" {
			t.Errorf("%s differs from wire.proto (-Go +wire.proto):\n%s", what, diff)
		}
	}
	for _, zero := range messages {
		typ := reflect.TypeOf(zero)
		check(typ.Name(), zero, zero, map[string]any{})
		for _, l := range leaves(typ, typ.Name()) {
			v := reflect.New(typ).Elem()
			l.set(v)
			sent := v.Interface().(wire.Msg)
			want := sent
			if l.private != "" {
				want, private[l.private] = zero, true
			}
			check(l.path, sent, want, l.inProto())
		}
	}
	if unused := proto.unused(); len(unused) > 0 {
		t.Errorf("wire.proto has fields that are never sent: %v", unused)
	}
	if diff := gocmp.Diff(slices.Sorted(maps.Keys(notSent)), slices.Sorted(maps.Keys(private))); diff != "" {
		t.Errorf("notSent has fields that no message has:\n%s", diff)
	}
}

func TestEveryMessageIsTested(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	var declared, tested []string
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?m)^func \(.*?(\w+)\) isMsg\(`).FindAllSubmatch(text, -1) {
			declared = append(declared, string(m[1]))
		}
	}
	for _, m := range messages {
		tested = append(tested, reflect.TypeOf(m).Name())
	}
	slices.Sort(declared)
	slices.Sort(tested)
	if diff := gocmp.Diff(declared, tested); diff != "" {
		t.Errorf("the list of messages is out of date:\n%s", diff)
	}
}

// message returns any message, with any values in all fields that are sent.
func message(t *rapid.T) wire.Msg {
	typ := reflect.TypeOf(rapid.SampledFrom(messages).Draw(t, "kind"))
	v := reflect.New(typ).Elem()
	fill(t, v, typ.Name())
	return v.Interface().(wire.Msg)
}

func fill(t *rapid.T, v reflect.Value, path string) {
	if value := special(t, v.Interface(), path); value != nil {
		v.Set(reflect.ValueOf(value))
		return
	}
	switch kind := v.Kind(); {
	case v.CanInt():
		v.SetInt(rapid.Int64().Draw(t, path))
	case v.CanUint():
		v.SetUint(rapid.Uint64().Draw(t, path))
	case kind == reflect.Bool:
		v.SetBool(rapid.Bool().Draw(t, path))
	case kind == reflect.String:
		v.SetString(str(t, path))
	case kind == reflect.Pointer && rapid.Bool().Draw(t, path):
		v.Set(reflect.New(v.Type().Elem()))
		fill(t, v.Elem(), path)
	case kind == reflect.Slice && path != inPod+".Launch.Containers":
		for i := range rapid.IntRange(0, 3).Draw(t, path) {
			v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
			fill(t, v.Index(i), path+"[]")
		}
	case kind == reflect.Struct:
		for f, field := range v.Fields() {
			if notSent[v.Type().Name()+"."+f.Name] == "" {
				fill(t, field, path+"."+f.Name)
			}
		}
	}
}

// special returns a value for a type of which not every value is valid, or nil.
func special(t *rapid.T, like any, path string) any {
	port := func() uint16 { return rapid.Uint16().Draw(t, path) }
	switch like.(type) {
	case wire.Port:
		return rapid.SampledFrom([]wire.Port{wire.PortUnknown, wire.PortOpen, wire.PortClosed}).Draw(t, path)
	case resource.Ranges:
		return resource.NewRanges(list(t, func(*rapid.T) resource.Range { return resource.Range{First: port(), Last: port()} })...)
	case netip.AddrPort:
		return netip.AddrPortFrom(netip.AddrFrom16([16]byte(rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, path))), port())
	case map[string]string:
		if m := rapid.MapOfN(rapid.StringN(0, 5, 20), rapid.StringN(0, 5, 20), 0, 4).Draw(t, path); len(m) > 0 {
			return m
		}
	}
	return nil
}

func str(t *rapid.T, label string) string { return rapid.StringN(0, 12, 40).Draw(t, label) }

func list[T any](t *rapid.T, one func(*rapid.T) T) []T {
	var out []T
	for range rapid.IntRange(0, 4).Draw(t, "n") {
		out = append(out, one(t))
	}
	return out
}

func ref(t *rapid.T) wire.TaskRef {
	return wire.TaskRef{ID: dcos.TaskID(str(t, "task")), Epoch: dcos.Epoch(rapid.Uint64().Draw(t, "epoch"))}
}
