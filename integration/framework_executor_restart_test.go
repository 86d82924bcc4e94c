//go:build proof

package integration

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

// Scenario 72, on each kind of network.
func TestFrameworkExecutorsOutliveTheirAgentAndTheLeader(t *testing.T) {
	const binary = "/usr/local/bin/executor"
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, 3, 1)
	agent := c.agents[0]
	if err := agent.Copy(self, binary); err != nil {
		t.Fatal(err)
	}
	streams := &http.Client{Transport: c.http.Transport}
	at := func(h *hosts.Host) mesosMaster { return mesosMaster{apiURL(h) + "/mesos", c.token, streams} }
	leader := c.mustLeader(t)
	info := mesosObject{"checkpoint": true, "failover_timeout": 600}
	s := at(leader).subscribe(t, info)
	networks := map[string]string{"host": "", "bridge": "mesos-bridge", "overlay": "dcos"}
	launch := func(suffix string) map[string]mesosStatus {
		running := map[string]mesosStatus{}
		for name, network := range networks {
			o := s.offer()
			task := o.executorTask(name+suffix, name, binary)
			if executor, ok := task["executor"].(mesosObject); ok && network != "" {
				executor["container"] = mesosObject{"type": "MESOS", "network_infos": []mesosObject{{"name": network}}}
			}
			s.launch(o, task)
			running[name] = s.reaches(name+suffix, "TASK_RUNNING")
		}
		return running
	}
	first := launch("-1")
	same := func(later map[string]mesosStatus) {
		t.Helper()
		for name, u := range later {
			if got, want := u.variable("MESOS_SANDBOX"), first[name].variable("MESOS_SANDBOX"); got != want {
				t.Errorf("%s: the executor is in %s, was in %s", name, got, want)
			}
		}
	}

	for name, u := range first {
		o := s.offer()
		try := fmt.Sprintf("! bash -c 'exec 3<>/dev/tcp/%s && printf \"GET /state HTTP/1.0\\r\\n\\r\\n\" >&3; head -1 <&3' | grep 200", strings.Replace(u.variable("MESOS_AGENT_ENDPOINT"), ":", "/", 1))
		s.launch(o, o.task("beside-"+name, try))
		s.reaches("beside-"+name, "TASK_FINISHED")
	}

	plain := at(leader).subscribe(t, mesosObject{"name": "plain"})
	o := plain.offer()
	plain.launch(o, o.executorTask("a", "e", binary))
	plain.reaches("a", "TASK_RUNNING")
	plain.call("SUPPRESS", mesosObject{})
	c.killUnit(t, agent)
	if u := plain.update("a"); u.State != "TASK_LOST" || u.Reason != "REASON_AGENT_RESTARTED" {
		t.Errorf("without checkpoint: %+v", u)
	}
	plain.call("TEARDOWN", nil)
	c.mustBeHealthy(t)
	same(launch("-2"))

	c.holdDown(t, leader)
	info["id"] = mesosID{s.id}
	s = at(c.otherLeader(t, leader)).subscribe(t, info)
	same(launch("-3"))
	for name, u := range first {
		for _, suffix := range []string{"-1", "-2", "-3"} {
			s.tell(u, name+suffix)
			s.reaches(name+suffix, "TASK_FINISHED")
		}
	}

	s.call("TEARDOWN", nil)
	eventually(t, time.Minute, "the executors have ended", func() error {
		if left, err := agent.Pids("executor"); err != nil || len(left) > 0 {
			return fmt.Errorf("processes %v: %w", left, err)
		}
		return nil
	})
}
