package doctor

import (
	"strings"
	"testing"
)

func TestGPUsWithoutACDIFileAndFailedOnesAreNamed(t *testing.T) {
	t.Parallel()
	for want, gpus := range map[string]GPUs{
		"":                   {Count: 2, CDI: "/etc/cdi/nvidia.yaml"},
		"2, but no CDI file": {Count: 2},
		"GPU 1 has failed":   {Count: 2, CDI: "/etc/cdi/nvidia.yaml", Faults: []string{"GPU 1 has failed"}},
	} {
		var out findings
		(&Facts{GPUs: gpus}).judgeGPUs(&out)
		if last := out[len(out)-1]; (last.Level == OK) != (want == "") || !strings.HasPrefix(last.What, want) {
			t.Errorf("%+v: %+v, want %q", gpus, out, want)
		}
	}
}
