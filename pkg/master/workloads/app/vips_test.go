package app_test

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestLabelsForVirtualIPsAreWarnedOfOnlyIfTheyHaveNoEffect(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		level       uint64
		value, want string
	}{
		{4, "/web:80", ""},
		{3, "/web:80", "web.marathon.l4lb.thisdcos.directory:80 has no effect: virtual IPs need feature level 4"},
		{4, "/web", `label "VIP_0" has no effect: got "/web"`},
		{4, "10.192.0.7:80", "belongs to the overlay"},
	} {
		v, _, _ := state.New().View().Try(1, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: tt.level}})
		a := parsed(t, `"cmd":"sleep 1","portDefinitions":[{"port":0,"labels":{"VIP_0":"`+tt.value+`"}}]`)
		if got := strings.Join(app.Warnings(v, &a), "\n"); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s at level %d: warnings %q, want %q", tt.value, tt.level, got, tt.want)
		}
	}
}
