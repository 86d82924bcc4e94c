package facts

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/resource"
)

func TestNoTaskGetsAPortOfOldClients(t *testing.T) {
	t.Parallel()
	for _, listed := range []string{"", "ports:[5000-9000]"} {
		for _, withMaster := range []bool{false, true} {
			c := config.Defaults()
			c.DataDir, c.Mesos, c.WithAgent, c.Resources = t.TempDir(), true, withMaster, listed
			total, err := Capacity(c, 0, 0)
			if err != nil {
				t.Fatal(err)
			}
			for port, want := range map[uint16]bool{5051: false, 5050: !withMaster, 8080: !withMaster, 5052: true} {
				if withheld := resource.PortSet(port).Minus(total.Ports).Minus(NamedPorts(c)); (len(withheld) == 0) != want {
					t.Errorf("resources %q, with a master %t: tasks can get port %d: %t", listed, withMaster, port, !want)
				}
			}
		}
	}
}
