package app_test

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/resource"
)

func TestParseTakesVolumesAndWhatFollowsFromThem(t *testing.T) {
	t.Parallel()
	a, err := app.Parse([]byte(`{"id":"db","cmd":"serve","disk":10,"container":{"type":"MESOS","volumes":[
		{"containerPath":"data","mode":"RW","persistent":{"size":512,"type":"root","constraints":[]}},
		{"containerPath":"/var/lib/db/","hostPath":"data","mode":"RW"},
		{"containerPath":"/etc/hosts.d","hostPath":"/srv//hosts/.","mode":"RO"}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	want := []dcos.VolumeMount{
		{ContainerPath: "data", Persistent: &dcos.PersistentVolume{Size: resource.Whole(512)}},
		{ContainerPath: "/var/lib/db", SandboxPath: "data"},
		{ContainerPath: "/etc/hosts.d", HostPath: "/srv/hosts", ReadOnly: true},
	}
	if d := cmp.Diff(want, a.Container.Volumes); d != "" {
		t.Error(d)
	}
	if a.Upgrade != (dcos.Upgrade{MinHealth: 0.5}) || !a.Unreachable.Disabled || *a.Residency != (dcos.Residency{TimeoutSeconds: 3600}) {
		t.Errorf("upgrade %+v, unreachable %+v, residency %+v", a.Upgrade, a.Unreachable, a.Residency)
	}
	if got := a.ReservedResources().Disk; got != resource.Whole(522) || !a.StopFirst() {
		t.Errorf("it reserves %s of disk", got)
	}
	b, err := app.Merge(a, []byte(`{"residency":{"taskLostBehavior":"RELAUNCH_AFTER_TIMEOUT","relaunchEscalationTimeoutSeconds":60}}`))
	if err != nil || b.Unreachable != (dcos.Unreachable{InactiveSeconds: 60, ExpungeSeconds: 60}) {
		t.Errorf("with a timeout: %+v, %v", b.Unreachable, err)
	}
}

func TestParseRefusesVolumesAndNamesTheField(t *testing.T) {
	t.Parallel()
	const v0 = "/container/volumes(0)"
	for _, tt := range []struct {
		name, volume string
		parse        bool
		path, rule   string
	}{
		{"no path", `{"hostPath":"/x","mode":"RO"}`, true, v0 + "/containerPath", "error.path.missing"},
		{"no mode", `{"containerPath":"/x","hostPath":"/x"}`, true, v0 + "/mode", "error.path.missing"},
		{"mode", `{"containerPath":"/x","hostPath":"/x","mode":"WO"}`, true, v0 + "/mode", "enum"},
		{"no kind", `{"containerPath":"/x","mode":"RO"}`, false, v0, "exactly one of hostPath, persistent, from, external and secret, got none"},
		{"two kinds", `{"containerPath":"x","mode":"RW","hostPath":"/x","persistent":{"size":1}}`, false, v0, "got hostPath and persistent"},
		{"traversal 27", `{"containerPath":"/x","hostPath":"/srv/../etc","mode":"RO"}`, false, v0 + "/hostPath", "without .."},
		{"sandbox traversal", `{"containerPath":"/x","hostPath":"../x","mode":"RO"}`, false, v0 + "/hostPath", "without .."},
		{"target traversal", `{"containerPath":"/srv/../proc","hostPath":"x","mode":"RO"}`, false, v0 + "/containerPath", "without .."},
		{"target proc", `{"containerPath":"//proc/sys","hostPath":"x","mode":"RO"}`, false, v0 + "/containerPath", "on or below /proc"},
		{"target root", `{"containerPath":"/","hostPath":"x","mode":"RO"}`, false, v0 + "/containerPath", "below the root"},
		{"zero byte", `{"containerPath":"/x\u0000","hostPath":"x","mode":"RO"}`, false, v0 + "/containerPath", "zero byte"},
		{"external", `{"containerPath":"/x","mode":"RW","external":{"name":"v","provider":"dvdi"}}`, false, v0 + "/external/options", "must have dvdi/driver"},
		{"csi", `{"containerPath":"/x","mode":"RW","external":{"name":"v","provider":"csi"}}`, false, v0 + "/external", "CSI plug-ins"},
		{"name that climbs", `{"containerPath":"/x","mode":"RW","external":{"name":"a/../b","options":{"dvdi/driver":"d"}}}`, false, v0 + "/external", "no part may begin"},
		{"name with options", `{"containerPath":"/x","mode":"RW","external":{"name":"size=1,name=b","options":{"dvdi/driver":"d"}}}`, false, v0 + "/external", "letters, digits"},
		{"secret", `{"containerPath":"/x","secret":"s"}`, false, v0 + "/secret", "undefined secret"},
		{"persistent elsewhere", `{"containerPath":"/data","mode":"RW","persistent":{"size":1}}`, false, v0 + "/containerPath", "name without /"},
		{"persistent read-only", `{"containerPath":"data","mode":"RO","persistent":{"size":1}}`, false, v0 + "/mode", "expected RW"},
		{"persistent over the log", `{"containerPath":"stdout","mode":"RW","persistent":{"size":1}}`, false, v0 + "/containerPath", "task's output"},
		{"sandbox path over the log", `{"containerPath":"/x","mode":"RW","hostPath":"./stderr.1/x"}`, false, v0 + "/hostPath", "task's output"},
		{"no size", `{"containerPath":"data","mode":"RW","persistent":{}}`, true, v0 + "/persistent/size", "error.path.missing"},
		{"size 0", `{"containerPath":"data","mode":"RW","persistent":{"size":0}}`, false, v0 + "/persistent/size", "1 MiB or more"},
		{"maxSize below size", `{"containerPath":"data","mode":"RW","persistent":{"size":2,"type":"mount","maxSize":1}}`, false, v0 + "/persistent/maxSize", "at least the size"},
		{"type other", `{"containerPath":"data","mode":"RW","persistent":{"size":1,"type":"nfs"}}`, true, v0 + "/persistent/type", "enum"},
		{"profile", `{"containerPath":"data","mode":"RW","persistent":{"size":1,"type":"root","profileName":"ssd"}}`, false, v0 + "/persistent/profileName", "no effect"},
		{"constraints", `{"containerPath":"data","mode":"RW","persistent":{"size":1,"type":"path","constraints":[["path","LIKE","("]]}}`, false, v0 + "/persistent/constraints", "regular expression"},
		{"mistyped", `{"containerPath":"data","mode":"RW","persistant":{"size":1}}`, true, v0 + "/persistant", `did you mean "persistent"?`},
		{"twice", `{"containerPath":"/x","hostPath":"a","mode":"RO"},{"containerPath":"/x","hostPath":"b","mode":"RO"}`, false, "/container/volumes(1)/containerPath", "unique"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			_, err := app.Parse([]byte(`{"id":"a","cmd":"xx","container":{"type":"MESOS","volumes":[` + tt.volume + `]}}`))
			wantFault(t, err, tt.parse, tt.path, tt.rule)
		})
	}
	const data = `"container":{"type":"MESOS","volumes":[{"containerPath":"data","mode":"RW","persistent":{"size":1}}]}`
	for path, field := range map[string]string{
		"/upgradeStrategy/maximumOverCapacity": `"upgradeStrategy":{"minimumHealthCapacity":0,"maximumOverCapacity":1}`,
		"/unreachableStrategy":                 `"unreachableStrategy":{"inactiveAfterSeconds":5,"expungeAfterSeconds":9}`,
	} {
		_, err := app.Parse([]byte(`{"id":"a","cmd":"xx",` + data + `,` + field + `}`))
		wantFault(t, err, false, path, "persistent volumes")
	}
	_, err := app.Parse([]byte(`{"id":"a","cmd":"xx","residency":{}}`))
	wantFault(t, err, false, "/residency", "without persistent volumes")
}

func TestHostPathsAreThoseOfTheOperator27(t *testing.T) {
	t.Parallel()
	a, err := app.Parse([]byte(`{"id":"a","cmd":"xx","container":{"type":"MESOS","volumes":[{"containerPath":"/x","hostPath":"/srv/data","mode":"RO"}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	for _, allowed := range [][]string{{"/srv"}, {"/srv/data/"}, {"/opt", "/srv"}, {"/"}} {
		if err := app.HostPaths(&a, allowed); err != nil {
			t.Errorf("%v: %v", allowed, err)
		}
	}
	for _, allowed := range [][]string{nil, {"/sr"}, {"/srv/data/x"}, {"/srv/dat"}} {
		err := app.HostPaths(&a, allowed)
		if !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("%v: allowed", allowed)
		}
		wantFault(t, err, false, "/container/volumes(0)/hostPath", "host_paths")
	}
}
