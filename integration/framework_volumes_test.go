package integration

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

// Scenario 60, scenario 61, scenario 66: data outlasts a task and its framework, a shared volume
// serves two tasks at once, and a volume that is destroyed and created again is empty.
func TestFrameworkVolumesOutlastTheirFrameworkUntilTheyAreDestroyed(t *testing.T) {
	parallel(t)
	d := startDev(t)
	info := mesosObject{"role": "eng", "capabilities": []mesosObject{{"type": "SHARED_RESOURCES"}}}
	s := d.mesos(t).subscribe(t, info)
	own, shared := reservedDisk(10, "own"), reservedDisk(10, "both")
	shared["shared"] = mesosObject{}
	o := s.offerOfCPUsAnd("")
	s.accept(o, mesosObject{"type": "RESERVE", "reserve": mesosObject{"resources": []mesosObject{reservedDisk(20, "")}}}, onVolumes("CREATE", own, shared),
		launchWith(o, "writes", "echo kept > own/file", own),
		launchWith(o, "waits", "for i in $(seq 600); do test -e both/sign && exit; sleep 0.1; done; exit 1", shared),
		launchWith(o, "signs", "touch both/sign", shared))
	for _, id := range []string{"writes", "waits", "signs"} {
		s.reaches(id, "TASK_FINISHED")
	}
	s.call("TEARDOWN", nil)
	if out := d.must(t, "volume", "list"); strings.Count(out, "role eng") != 2 {
		t.Errorf("after the teardown the volumes are\n%s", out)
	}

	s = d.mesos(t).subscribe(t, info)
	o = s.offerOfCPUsAnd("id:own")
	s.accept(o, launchWith(o, "reads", "cat own/file", own))
	s.reaches("reads", "TASK_FINISHED")
	if out := d.must(t, "task", "log", "reads"); !strings.Contains(out, "kept") {
		t.Errorf("the next task reads %q", out)
	}
	o = s.offerOfCPUsAnd("id:own")
	s.accept(o, onVolumes("DESTROY", own), onVolumes("CREATE", own), launchWith(o, "anew", "test -d own && test ! -e own/file", own))
	s.reaches("anew", "TASK_FINISHED")
}

// reservedDisk returns disk that is reserved for eng, and with an id a volume at that path.
func reservedDisk(mib float64, id string) mesosObject {
	r := mesosScalar("disk", mib)
	maps.Copy(r, mesosObject{"role": "eng", "reservation": mesosObject{"principal": "p"}})
	if id != "" {
		r["disk"] = mesosObject{"persistence": mesosObject{"id": id}, "volume": mesosObject{"container_path": id, "mode": "RW"}}
	}
	return r
}

func onVolumes(kind string, volumes ...mesosObject) mesosObject {
	return mesosObject{"type": kind, strings.ToLower(kind): mesosObject{"volumes": volumes}}
}

func launchWith(o mesosOffer, id, command string, volume mesosObject) mesosObject {
	task := o.task(id, command)
	task["resources"] = []mesosObject{mesosScalar("cpus", 0.05), mesosScalar("mem", 32), volume}
	return mesosObject{"type": "LAUNCH", "launch": mesosObject{"task_infos": []mesosObject{task}}}
}

// offerOfCPUsAnd declines offers until one has cpus, and a text among its resources.
func (s *mesosScheduler) offerOfCPUsAnd(text string) mesosOffer {
	s.t.Helper()
	for range 1000 {
		o := s.offer()
		if all := fmt.Sprint(o.Resources); strings.Contains(all, text) && strings.Contains(all, "name:cpus") {
			return o
		}
		s.accept(o)
	}
	s.t.Fatalf("no offer has %q", text)
	return mesosOffer{}
}
