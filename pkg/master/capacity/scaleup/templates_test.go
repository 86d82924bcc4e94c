package scaleup

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Otherwise a pool would rent up to its limit for tasks that none of its machines takes.
func TestANewMachineIsExpectedToHaveTheFirewallOfTheLast(t *testing.T) {
	t.Parallel()
	s := Templates{joined: map[[2]string]*dcos.Node{{"cloud", "tried"}: {Firewall: dcos.DropsAll}}}
	for name, want := range map[string]bool{"tried": true, "untried": false} {
		if n := s.Node(sample, &dcos.Pool{Name: "cloud"}, &dcos.MachineType{Name: name}, ""); n.Firewall.Bars(dcos.NetworkBridge) != want {
			t.Errorf("the %s type has the firewall %d", name, n.Firewall)
		}
	}
}
