package accept_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/accept"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	reserved = `"role":"eng","reservation":{"principal":"p"}`
	refined  = `"reservations":[{"type":"DYNAMIC","role":"eng","principal":"p"},{"type":"DYNAMIC","role":"eng/a"}]`
)

func volume(name string, size float64, more ...string) string {
	return amount("disk", size, append(more, reserved, `"disk":{"persistence":{"id":"`+name+`"},"volume":{"mode":"RW","container_path":"data"}}`)...)
}

// change returns an operation with a list of resources. Its id may be "".
func change(kind, id string, all ...string) string {
	list := "resources"
	if kind == "CREATE" || kind == "DESTROY" {
		list = "volumes"
	}
	if id != "" {
		id = `"id":{"value":"` + id + `"},`
	}
	return fmt.Sprintf(`{%s"type":%q,%q:{%q:[%s]}}`, id, kind, strings.ToLower(kind), list, strings.Join(all, ","))
}

func grow(v, addition string) string {
	return `{"type":"GROW_VOLUME","grow_volume":{"volume":` + v + `,"addition":` + addition + `}}`
}

func shrink(v string, by int) string {
	return fmt.Sprintf(`{"type":"SHRINK_VOLUME","shrink_volume":{"volume":%s,"subtract":{"value":%d}}}`, v, by)
}

func TestLaterOperationsUseWhatEarlierOnesHaveMade(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 0)
	both := []string{amount("cpus", 1, reserved), amount("disk", 100, reserved)}
	p := w.pass(change("RESERVE", "", both...), change("CREATE", "", volume("v", 60)),
		launchOf(task("a", sleep, resources(amount("cpus", 1, reserved), amount("mem", 64), volume("v", 60)))))
	if len(p.Used) != 1 || p.Used[0].Resources.String() != "cpus:1; mem:64; disk:100" {
		t.Errorf("used: %+v", p.Used)
	}
	l := w.launched("a")
	if m := l.Mounts; len(m) != 1 || m[0].Target != "data" || m[0].Volume == "" || m[0].Size != resource.Whole(60) {
		t.Fatalf("mounts: %+v", m)
	}
	wantText(t, said(w.accept(change("DESTROY", "d", volume("v", 60))).Refused), "d OPERATION_ERROR", "needs volume v of 60 MiB")

	w.Status(l.Task, dcos.TaskFinished)
	p = w.accept(grow(volume("v", 60), amount("disk", 40, reserved)), launchOf(task("b", sleep, resources(volume("v", 100)))))
	wantText(t, said(p.Refused), "b TASK_ERROR") // it comes back with the next offer
	w.pass(shrink(volume("v", 100), 70))
	wantText(t, said(w.accept(change("UNRESERVE", "", both...)).Refused), "dropped UNRESERVE: needs more")
	w.pass(change("DESTROY", "", volume("v", 30)), change("UNRESERVE", "", both...), launchOf(task("c", sleep, resources(amount("cpus", 4)))))
}

func TestAWrongOperationIsDroppedByName(t *testing.T) {
	t.Parallel()
	for wrong, want := range map[string]string{
		change("RESERVE", "", amount("cpus", 1)):                                                 "has no reservation",
		change("RESERVE", ""):                                                                    "names no resources",
		change("RESERVE", "", amount("cpus", 5, reserved)):                                       "more resources than were offered",
		change("RESERVE", "", amount("cpus", 1, `"role":"ops","reservation":{}`)):                "cannot be reserved for role ops",
		change("RESERVE", "", amount("cpus", 1, `"role":"eng","reservation":{"principal":"q"}`)): `principal "q"`,
		change("RESERVE", "", amount("disk", 1, refined)):                                        "RESERVATION_REFINEMENT",
		change("RESERVE", "first", amount("cpus", 1, reserved)):                                  "another operation with the id first",
		change("UNRESERVE", "", volume("v", 10)):                                                 "destroy the volume first",
		change("CREATE", "", amount("disk", 1, reserved)):                                        "not a persistent volume",
		change("CREATE", "", volume("s", 1, `"shared":{}`)):                                      "SHARED_RESOURCES",
		grow(volume("v", 10), amount("disk", 1)):                                                 "addition",
		grow(volume("v", 10), amount("cpus", 1, reserved)):                                       "addition",
		shrink(volume("v", 10), 10):                                                              "subtract",
		`{"type":"GROW_VOLUME"}`:                                                                 "names no resources",
		`{"type":"CREATE_DISK"}`:                                                                 "resource providers",
		`{}`:                                                                                     "UNKNOWN",
		`{"type":"RESERVE","reserve":{"source":[` + amount("cpus", 1) + `]}}`:                    "source is not supported",
	} {
		p := newWorld(t, 0).accept(change("RESERVE", "first", amount("disk", 20, reserved)), change("CREATE", "", volume("v", 10)), wrong, launchOf(task("a", sleep)))
		if wantText(t, said(p.Refused), want); len(p.Command.Operations) != 3 {
			t.Errorf("%s: the command has %d operations", want, len(p.Command.Operations))
		}
	}
}

func TestSharedVolumesServeSeveralTasksAndRefinedReservationsOnlyTheirRole(t *testing.T) {
	t.Parallel()
	w := newWorld(t, dcos.CapSharedResources|dcos.CapReservationRefinement)
	shared := volume("s", 10, `"shared":{}`)
	w.pass(change("RESERVE", "", amount("disk", 20, reserved)), change("CREATE", "", shared), launchOf(task("a", sleep, resources(shared, amount("cpus", 1))), task("b", sleep, resources(shared, amount("cpus", 1)))))
	if a, b := w.launched("a").Mounts[0], w.launched("b").Mounts[0]; a.Volume == "" || a.Volume != b.Volume {
		t.Errorf("mounts: %+v and %+v", a, b)
	}
	p := w.accept(change("RESERVE", "", amount("disk", 5, refined)), launchOf(task("c", sleep, resources(amount("disk", 5, refined)))))
	if wantText(t, said(p.Refused), "c TASK_ERROR"); len(p.Command.Operations) != 1 {
		t.Errorf("the command has %d operations", len(p.Command.Operations))
	}
}

func TestAnOperatorChangesResourcesWithoutAnOffer(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 0)
	ops := w.operations(change("RESERVE", "", amount("disk", 20, reserved)), change("CREATE", "", volume("v", 10)), launchOf())
	for _, given := range ops[:2] {
		op, err := accept.Change(given)
		if err != nil {
			t.Fatal(err)
		}
		w.Do(state.ChangeResources{Node: "n1", Operation: op})
	}
	if _, err := accept.Change(ops[2]); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("a launch: %v", err)
	}
	w.pass(launchOf(task("a", sleep, resources(volume("v", 10), amount("cpus", 1)))))
}
