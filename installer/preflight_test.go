package installer

import (
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/config"
)

func TestANewAgentNeedsAKernelThatIsolatesTasks(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		kernel           [2]int
		role             string
		running, refused bool
	}{
		{[2]int{5, 11}, RoleAgent, false, true},
		{[2]int{4, 18}, RoleBoth, false, true},
		{[2]int{5, 12}, RoleAgent, false, false},
		{[2]int{6, 1}, RoleAgent, false, false},
		{[2]int{5, 10}, RoleMaster, false, false},
		{[2]int{5, 10}, RoleAgent, true, false},
	} {
		m := &machine{facts: fit()}
		m.facts.Kernel = tt.kernel
		err := preflight(t.Context(), Options{Role: tt.role}, m, nil, tt.running, &Report{})
		if (err != nil) != tt.refused || err != nil && !strings.Contains(err.Error(), "use Linux 5.12 or newer") {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}

func TestThePortsOfOldClientsMustBeFreeUnlessDcosHasThem(t *testing.T) {
	t.Parallel()
	c := config.Defaults()
	c.Mesos = true
	for _, tt := range []struct {
		role, old string
		running   bool
		want      []int
	}{
		{RoleAgent, "", false, []int{7445, 7946, 5051}},
		{RoleMaster, "mesos: false", true, []int{5050, 8080}},
		{RoleBoth, "mesos: true\nmarathon_port: 8081", true, []int{8080}},
	} {
		if got := (Options{Role: tt.role}).portsToBind(c, []byte(tt.old), tt.running); !slices.Equal(got, tt.want) {
			t.Errorf("%+v: %v", tt, got)
		}
	}
}
