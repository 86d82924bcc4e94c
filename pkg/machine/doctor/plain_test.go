package doctor

import (
	"fmt"
	"strings"
	"testing"
)

func TestThePortsOfOldClientsAreNamedOnlyIfTheyAreOpen(t *testing.T) {
	t.Parallel()
	for want, ports := range map[bool]map[string]int{true: {"mesos_port": 5050, "marathon_port": 8080}, false: {apiPort: 8443}} {
		var out findings
		(&Facts{Ports: ports}).judgePorts(&out)
		if strings.Contains(fmt.Sprint(out), "plain HTTP on ports 5050 and 8080") != want {
			t.Errorf("%v: %v", ports, out)
		}
	}
}
