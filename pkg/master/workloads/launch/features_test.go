package launch

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

func TestAppNeedsTheNewestFeatureThatItsLaunchUses(t *testing.T) {
	t.Parallel()
	option := func(key, value string) dcos.App {
		return dcos.App{Container: &dcos.Container{Image: "i", Parameters: []dcos.Parameter{{Key: key, Value: value}}}}
	}
	for _, tt := range []struct {
		app   dcos.App
		since uint32
		words string
	}{
		{dcos.App{Cmd: "true"}, 0, ""},
		{option("env", "A=1"), 0, ""}, // the master applies it
		{option("workdir", "/srv"), 1, "process settings"},
		{dcos.App{Limits: &dcos.ResourceLimits{}}, 1, "limits"},
		{dcos.App{Fence: dcos.FenceLease}, 1, "fence"},
		{dcos.App{Container: &dcos.Container{Volumes: []dcos.VolumeMount{{HostPath: "/srv"}}}}, 1, "volumes"},
		{dcos.App{Fetch: []dcos.Artifact{{}}}, 1, "fetch"},
		{dcos.App{Need: resource.Set{GPUs: 1}}, 1, "GPUs"},
		{dcos.App{Network: dcos.NetworkBridge}, 1, "bridge"},
		{dcos.App{Pod: &dcos.Pod{Containers: []dcos.PodContainer{{}}}}, 1, "pods"},
		{dcos.App{Fence: dcos.FenceLease, Pod: &dcos.Pod{Containers: []dcos.PodContainer{{}, {Files: []dcos.File{{}}}}}}, 2, "configuration files"},
		{dcos.App{Pod: &dcos.Pod{Volumes: []dcos.VolumeMount{{Borrow: "v"}}}}, 2, "commands of services"},
	} {
		f := Needs(&tt.app)
		if f.Since != tt.since || !strings.Contains(f.Words, tt.words) || !f.In(dcos.AgentFeatures) {
			t.Errorf("%+v needs %+v, want %q since %d", tt.app, f, tt.words, tt.since)
		}
	}
}
