package state

import (
	"bytes"
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// drawTask returns a task of any shape, even one that no state contains.
func drawTask(t *rapid.T) *dcos.Task {
	text := func(name string) string { return rapid.StringN(0, 30, 300).Draw(t, name) }
	number := func(name string) int64 { // usually in the range that dcos.ReadTask reads
		return rapid.OneOf(rapid.Int64Range(0, math.MaxInt64), rapid.Int64()).Draw(t, name)
	}
	some := func(name string) bool { return rapid.Bool().Draw(t, name) }
	k := &dcos.Task{
		ID: dcos.TaskID(text("id")), App: dcos.AppID(text("app")), Version: dcos.Version(number("version")),
		Ordinal: rapid.Uint32().Draw(t, "ordinal"), Attempt: rapid.Uint32().Draw(t, "attempt"),
		Goal: dcos.Goal(rapid.Uint8().Draw(t, "goal")), State: dcos.TaskState(rapid.Uint8().Draw(t, "state")),
		CreatedAt: dcos.Time(number("created")), Final: some("final"),
	}
	if some("placed") {
		k.Node, k.Epoch, k.PlacedAt, k.StartedAt = dcos.NodeID(text("node")), dcos.Epoch(rapid.Uint64().Draw(t, "epoch")), dcos.Time(number("placed at")), 7
		k.Ports = rapid.SliceOfN(rapid.Uint16(), 0, 30).Draw(t, "ports")
		k.Need = resource.Set{
			CPUs: resource.Scalar(number("cpus")), Mem: resource.Scalar(rapid.Int64Range(0, 300).Draw(t, "mem")),
			Disk: resource.Scalar(rapid.Int64Range(-2, 2).Draw(t, "disk")), GPUs: rapid.Int64Range(-300, 300).Draw(t, "gpus"),
		}
		for _, p := range rapid.SliceOfN(rapid.Uint16(), 0, 30).Draw(t, "ranges") {
			k.Need.Ports = append(k.Need.Ports, resource.Range{First: p, Last: p + 1})
		}
	}
	if some("reported") {
		k.Reason, k.Message, k.StatusSeq = dcos.Reason(text("reason")), text("message"), rapid.Uint64().Draw(t, "seq")
		k.EndedAt, k.Unreachable = dcos.Time(number("ended at")), dcos.Time(rapid.Int64Range(0, 2).Draw(t, "unreachable"))
	}
	if some("checked") {
		k.Health = dcos.Health(rapid.Uint32().Draw(t, "health"))
	}
	if some("exited") {
		k.Exit = &dcos.Exit{Code: 3, At: 4}
	}
	if some("holds") {
		k.Hold = &dcos.TaskHold{Reservation: "r"}
	}
	if some("sized") {
		k.Allocate(dcos.Allocation{Asked: dcos.Size{CPUs: resource.Scalar(number("asked cpus")), Mem: resource.Scalar(number("asked mem"))}, BestEffort: some("best-effort")})
	}
	return k
}

// compareReaders expects that dcos.ReadTask, if it can read a task at all,
// returns the same one as the codec.
func compareReaders(t interface{ Fatalf(string, ...any) }, body []byte) {
	k, ok := dcos.ReadTask(body, dcos.Interner{})
	if !ok {
		return
	}
	want, err := decodeRow[dcos.Task](body)
	if err != nil {
		t.Fatalf("ReadTask reads %x, the codec returns %v", body, err)
	}
	if diff := cmp.Diff(want, k); diff != "" {
		t.Fatalf("ReadTask and the codec read %x differently (-codec +ReadTask):\n%s", body, diff)
	}
}

func TestTasksWrittenByHandAreWhatTheCodecWrites(t *testing.T) {
	t.Parallel()
	plain := appendRowTo(nil, &dcos.Task{ID: "a", App: "/a", Version: 1, CreatedAt: 1, Hold: &dcos.TaskHold{Asked: dcos.Size{Mem: 1}, BestEffort: true}})
	if _, ok := dcos.ReadTask(plain, dcos.Interner{}); !ok {
		t.Errorf("ReadTask does not read %x", plain)
	}
	rapid.Check(t, func(t *rapid.T) {
		k := drawTask(t)
		want, err := encMode.Marshal(k)
		if err != nil {
			t.Fatal(err)
		}
		if got := appendRowTo([]byte("x"), k); !bytes.Equal(got[1:], want) {
			t.Fatalf("%+v is written as %x, the codec writes %x", k, got[1:], want)
		}
		compareReaders(t, want)
		// The same with a part missing, and with a wrong byte.
		at := rapid.IntRange(0, len(want)-1).Draw(t, "at")
		compareReaders(t, want[:at])
		want[at] = rapid.Byte().Draw(t, "byte")
		compareReaders(t, want)
	})
}

// FuzzTaskRow reads rows that no encoder has written.
func FuzzTaskRow(f *testing.F) {
	for k := range populated(f).s.View().Tasks() {
		f.Add(encodeRow(k))
	}
	f.Fuzz(func(t *testing.T, body []byte) { compareReaders(t, body) })
}
