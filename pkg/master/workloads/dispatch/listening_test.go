package dispatch

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

func TestAllPublishedPortsAreAwaitedWhileAnotherTaskServes(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n"))
	a := &dcos.App{
		Labels: map[string]string{traffic.LabelCompose: "web"},
		Ports:  make([]dcos.PortDef, 2), Routes: []dcos.Route{{Listen: 81}, {Listen: 82, Port: 1}},
	}
	anyPort := func() bool { return r.core.listening(a, &dcos.Task{App: "/a"}, 3)[0].Name != "" }
	id := r.place("n", 1)[0]
	if !anyPort() {
		t.Error("the first task waits for all ports")
	}
	r.report(1, r.status(id, 1, dcos.TaskRunning))
	if r.later(time.Second); anyPort() {
		t.Error("a successor is ready with any port")
	}
}
