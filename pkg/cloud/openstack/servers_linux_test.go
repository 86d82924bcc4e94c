package openstack

import (
	"testing"
)

func TestAServerInACellThatIsDownStaysInTheList(t *testing.T) {
	f := newFake()
	p := f.open(t, config())
	f.replies[listFirst] = reply{status: 200, body: `{"servers": [{"id": "a", "status": "ACTIVE", ` + ourServers + `}]}`}
	for i, step := range []struct{ status, want int }{{500, 1}, {500, 1}, {200, 1}, {404, 0}, {500, 0}} {
		f.replies["GET /compute/v2.1/servers/a"] = reply{status: step.status, body: `{"server": {"id": "a", ` + ourServers + `}}`}
		if got, err := p.List(t.Context()); err != nil || len(got.Instances) != step.want {
			t.Errorf("list %d: %+v, %v", i, got, err)
		}
		f.replies[listFirst] = reply{status: 200, body: `{"servers": []}`}
	}
}
