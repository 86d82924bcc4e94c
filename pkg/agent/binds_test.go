package agent

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestWhatLiesInAPersistentVolumeIsWrittenToIt(t *testing.T) {
	t.Parallel()
	launch := &dcos.Launch{Mounts: []dcos.Mount{
		{Target: "data", Volume: "v"},
		{Target: "/var/db", SandboxPath: "data"},
		{Target: "/var/wal", SandboxPath: "data/pg/wal"},
		{Target: "/var/tmp", SandboxPath: "database"},
	}}
	image := &dcos.Unpacked{Volumes: []string{"/var/db/rows", "/var/dbs", "/var/tmp/x"}}
	got, err := binds(launch, image, Facts{Volumes: map[dcos.VolumeID]string{"v": "/volumes/v"}})
	if err != nil {
		t.Fatal(err)
	}
	want := []dcos.Bind{
		{Target: "/var/db", Dir: "/volumes/v"},
		{Target: "/var/wal", Dir: "/volumes/v", SandboxPath: "pg/wal"},
		{Target: "/var/tmp", SandboxPath: "database"},
		{Target: "/var/dbs", FromImage: true},
		{Target: "/var/tmp/x", FromImage: true},
		{Target: "data", Dir: "/volumes/v"},
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

func TestNamedVolumesOfComposeAskForTheFilesOfTheImage(t *testing.T) {
	t.Parallel()
	launch := &dcos.Launch{
		Env: map[string]string{"MARATHON_APP_LABEL_DCOS_COMPOSE_SERVICE": "web", "MARATHON_APP_LABEL_DCOS_COMPOSE_COPY_0": "/named"},
		Mounts: []dcos.Mount{
			{Target: "data", Volume: "v"},
			{Target: "/named", SandboxPath: "data"},
			{Target: "/bare", SandboxPath: "data/b"},
			{Target: "/scratch", SandboxPath: "s"},
			{Target: "/host", HostPath: "/srv"},
		},
	}
	got, err := binds(launch, &dcos.Unpacked{}, Facts{Volumes: map[dcos.VolumeID]string{"v": "/volumes/v"}})
	if err != nil || len(got) != len(launch.Mounts) {
		t.Fatal(got, err)
	}
	for _, b := range got {
		if b.FromImage != (b.Target == "/named") {
			t.Errorf("got %+v", b)
		}
	}
}
