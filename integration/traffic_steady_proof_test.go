//go:build proof

package integration

import (
	"strings"
	"testing"
	"time"
)

func TestTrafficNoRequestFailsInTenDeployments(t *testing.T) {
	parallel(t)
	noRequestFails(t, 10)
}

// Each client waits for one answer at a time, so each can lose one request with the machine.
func TestTrafficLosesOnlyRequestsOnTheirWayToAMachineWithoutPower(t *testing.T) {
	parallel(t)
	s := newStorefront(t, 1)
	s.deploy(t, "shop", 4, 0, s.workers...)
	if there, err := taskProcesses(s.workers[0]); err != nil || len(there) == 0 || len(there) == 4 {
		t.Fatalf("%d of 4 tasks run on the first machine: %v", len(there), err)
	}
	load := s.load(t)
	failures := load.goesOn(t, 100)
	if err := s.workers[0].PowerOff(); err != nil {
		t.Fatal(err)
	}
	eventually(t, 2*time.Minute, "the node is lost", func() error { return s.nodeIs(t.Context(), s.workers[0], "lost") })
	s.running(t, 2*time.Minute, "/shop", 4)
	failures = append(failures, load.goesOn(t, 1000)...)
	if t.Logf("%d requests failed", len(failures)); len(failures) > posters {
		t.Errorf("%d requests of %d clients failed:\n%s", len(failures), posters, strings.Join(failures, "\n"))
	}
}

func TestTrafficEdgeServesItsLastTableAfterAPowerCutWithoutMasters(t *testing.T) {
	parallel(t)
	s := newStorefront(t, 1)
	s.deploy(t, "shop", 2, 0, s.workers...)
	serves := func() error {
		_, err := s.post(t.Context(), "order")
		return err
	}
	eventually(t, time.Minute, "the edge serves", serves)
	eventually(t, time.Minute, "the edge has saved both tasks", func() error {
		_, _, err := s.edge.Run(t.Context(), "sh", "-c", "grep -qaF "+s.running(t, time.Minute, "/shop", 2)[0].ID+" /var/lib/dcos/agent/tables")
		return err
	})
	for _, err := range []error{s.masters[0].PowerOff(), s.edge.PowerOff(), s.edge.Boot(t.Context())} {
		if err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, time.Minute, "the edge serves again", serves)
}
