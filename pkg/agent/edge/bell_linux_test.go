package edge

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/peer/table"
)

func TestAWaitingRequestCallsTheAgentAlsoAfterItsRestart(t *testing.T) {
	m := newMachine(t)
	items := func(backends ...table.Backend) table.Items {
		all := m.table(web, backends...)
		all["app"].App.Scaled, all["app"].App.Wakes = true, true
		return all
	}
	for range 2 {
		m.serve(items())
		for limit := time.Now().Add(time.Minute); !m.current().hasBell; m.status() { // Run makes it
			if time.Now().After(limit) {
				t.Fatal("the process gets no bell")
			}
		}
		answer := make(chan string, 1)
		go func() { answer <- post(newClient(t, false, false), 7980, "/") }()
		select {
		case <-m.waiting:
		case got := <-answer:
			t.Fatalf("the agent was not called, and the client got %q", got)
		}
		if st := m.status(); len(st.Demand) != 1 || st.Demand[0] != (table.Demand{App: "/web", Arrived: 1, Open: 1, Waiting: 1}) || st.Over <= 0 {
			t.Errorf("the status is %+v", st)
		}
		m.restart("/proc/self/exe")
		m.serve(items(task(t, "a")))
		if got := <-answer; got != "a" {
			t.Errorf("the client got %q", got)
		}
	}
}
