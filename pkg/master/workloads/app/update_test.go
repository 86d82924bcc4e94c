package app_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

func parsed(t *testing.T, fields string) dcos.App {
	t.Helper()
	a, err := app.Parse([]byte(`{"id":"/a",` + fields + `}`))
	if err != nil {
		t.Fatalf("%s: %v", fields, err)
	}
	return a
}

// An update that sets a field to null has the same effect as a definition without
// the field.
func TestANullInAnUpdateTakesTheFieldAway(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/accept/*.golden")
	if err != nil || len(files) < 3 {
		t.Fatalf("golden files: %v, %v", files, err)
	}
	docs := map[string][]byte{}
	for _, file := range files {
		if docs[file], err = os.ReadFile(file); err != nil {
			t.Fatal(err)
		}
	}
	for name, fields := range map[string]string{
		"checks": `"healthChecks":[{"protocol":"TCP"}],"readinessChecks":[{"portName":"default"}],"check":{"tcp":{"portIndex":0}},
			"fence":"lease","resize":"live","fetch":[{"uri":"http://127.0.0.1/x"}]`,
		"secrets":    `"secrets":{"k":{"source":"k"}},"env":{"A":{"secret":"k"}},"files":[{"path":"a","text":"b"}]`,
		"every node": `"everyNode":true`,
		"gpus":       `"gpuShare":0.5,"gpuModel":"T4","gpuMem":9`,
		"priority":   `"priority":"high","rightsize":"cpu","spot":true`,
		"autoscale":  `"autoscale":{"max":3,"cpu":70}`,
		"aliases":    `"networks":[{}],"aliases":["db"]`,
		"routes":     `"routes":[{"host":"a.example"}]`,
		"volumes":    `"container":{"type":"MESOS","volumes":[{"containerPath":"d","mode":"RW","persistent":{"size":9}}]},"residency":{"taskLostBehavior":"RELAUNCH_AFTER_TIMEOUT"}`,
	} {
		a := parsed(t, `"cmd":"sleep 1",`+fields)
		docs[name], _ = json.Marshal(app.Render(&a))
	}
	seen := map[string]bool{}
	for file, text := range docs {
		stored, err := app.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		var doc map[string]json.RawMessage
		if err := json.Unmarshal(text, &doc); err != nil {
			t.Fatal(err)
		}
		for key, value := range doc {
			seen[key] = true
			delete(doc, key)
			rest, _ := json.Marshal(doc)
			doc[key] = value
			want, err := app.Parse(rest)
			switch {
			case key == "id":
				want = stored // the id cannot be removed
			case err != nil:
				continue // the rest is invalid without it
			case key == "rightsize":
				want.Rightsize = dcos.RightsizeRole // without it, the state would keep the setting
			case key == "cpus" || key == "mem":
				want.Limits = nil // they belong to the old amounts
			}
			got, err := app.Merge(stored, []byte(`{"`+key+`":null}`))
			if d := cmp.Diff(want, got); d != "" || err != nil {
				t.Errorf("%s without %s: error %v, differs:\n%s", file, key, err, d)
			}
		}
	}
	for _, key := range app.Stored() {
		if !seen[key] {
			t.Errorf("no definition here has %s", key)
		}
	}
}

func TestAnAppGoesFromCmdToArgsAndBack(t *testing.T) {
	t.Parallel()
	a := parsed(t, `"cmd":"sleep 1"`)
	a, err := app.Merge(a, []byte(`{"cmd":null,"args":["sleep","5"]}`))
	if err != nil || a.Cmd != "" || len(a.Args) != 2 {
		t.Fatalf("to args: %q %q, %v", a.Cmd, a.Args, err)
	}
	if a, err = app.Merge(a, []byte(`{"args":null,"cmd":"sleep 1"}`)); err != nil || a.Cmd != "sleep 1" || a.Args != nil {
		t.Errorf("back to cmd: %q %q, %v", a.Cmd, a.Args, err)
	}
}

func TestChangedNamesEveryFieldThatDiffers(t *testing.T) {
	t.Parallel()
	const bridged = `"networks":[{"mode":"container/bridge"}],"container":{"docker":{"image":"web:1","parameters":[{"key":"workdir","value":"/srv"}]},
		"volumes":[{"containerPath":"/x","hostPath":"/y","mode":"RO"}],"portMappings":[{"containerPort":80,"hostPort":31555,"servicePort":10000,"name":"http"}]}`
	for _, tt := range []struct{ name, stored, patch, want string }{
		{"nothing", `"cmd":"sleep 1"`, `{"cmd":"sleep 1"}`, ""},
		{"one field", `"cmd":"sleep 1"`, `{"cmd":"sleep 2","instances":1}`, "cmd"},
		{"one variable", `"cmd":"sleep 1","env":{"A":"1","B":"2"}`, `{"env":{"A":"1","B":"3"}}`, "env.B"},
		{"all variables", `"cmd":"sleep 1","env":{"A":"1"}`, `{"env":null}`, "env"},
		{"a service port that stays", `"cmd":"sleep 1","portDefinitions":[{"port":10000}]`, `{"portDefinitions":[{"port":0}]}`, ""},
		{"what goes with the image", bridged, `{"container":{"docker":{"image":"web:2"}}}`, "container.docker.image container.docker.parameters container.portMappings container.volumes"},
		{"limits that go with the need", `"cmd":"sleep 1","resourceLimits":{"cpus":4}`, `{"cpus":2}`, "cpus resourceLimits"},
	} {
		from := parsed(t, tt.stored)
		to, err := app.Merge(from, []byte(tt.patch))
		if err != nil {
			t.Errorf("%s: %v", tt.name, err)
			continue
		}
		to.Version, to.LastConfigChange = 7, 7
		if got := strings.Join(app.Changed(&from, &to), " "); got != tt.want {
			t.Errorf("%s: changed %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestHalfAnUpgradeStrategyTakesTheDefaultForTheOther(t *testing.T) {
	t.Parallel()
	const volume = `"container":{"type":"MESOS","volumes":[{"containerPath":"d","mode":"RW","persistent":{"size":9}}]},`
	for _, tt := range []struct {
		fields string
		want   dcos.Upgrade
	}{
		{`"upgradeStrategy":{"minimumHealthCapacity":0}`, dcos.Upgrade{MaxOver: 1}},
		{`"upgradeStrategy":{"maximumOverCapacity":0.25}`, dcos.Upgrade{MinHealth: 1, MaxOver: 0.25}},
		{`"upgradeStrategy":{}`, dcos.Upgrade{MinHealth: 1, MaxOver: 1}},
		{volume + `"upgradeStrategy":{"minimumHealthCapacity":0}`, dcos.Upgrade{}},
		{volume + `"upgradeStrategy":{"maximumOverCapacity":0}`, dcos.Upgrade{MinHealth: 0.5}},
		{`"labels":{"MARATHON_SINGLE_INSTANCE_APP":"true"},"upgradeStrategy":{"minimumHealthCapacity":0}`, dcos.Upgrade{}},
	} {
		if a := parsed(t, `"cmd":"sleep 1",`+tt.fields); a.Upgrade != tt.want {
			t.Errorf("%s: %+v, want %+v", tt.fields, a.Upgrade, tt.want)
		}
	}
	// An update replaces the strategy, so the stored half does not count.
	a, err := app.Merge(parsed(t, `"cmd":"sleep 1","upgradeStrategy":{"minimumHealthCapacity":0.5,"maximumOverCapacity":0}`), []byte(`{"upgradeStrategy":{"minimumHealthCapacity":0}}`))
	if want := (dcos.Upgrade{MaxOver: 1}); err != nil || a.Upgrade != want {
		t.Errorf("after an update: %+v, %v, want %+v", a.Upgrade, err, want)
	}
	pod, err := app.ParsePod([]byte(`{"id":"/p","volumes":[{"name":"d","persistent":{"size":9}}],"scheduling":{"upgrade":{"minimumHealthCapacity":0}},
		"containers":[{"name":"c","resources":{"cpus":1,"mem":32},"exec":{"command":{"shell":"sleep 1"}},"volumeMounts":[{"name":"d","mountPath":"d"}]}]}`))
	if err != nil || pod.Upgrade != (dcos.Upgrade{}) {
		t.Errorf("a pod with volumes: %+v, %v", pod.Upgrade, err)
	}
}

func TestPortsOfTheOtherNetworkAreDropped(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		fields string
		want   []dcos.PortDef
	}{
		{`"ports":[8080],"requirePorts":true,"container":{"docker":{"image":"x","network":"BRIDGE","portMappings":[{"containerPort":80}]}}`, []dcos.PortDef{{Protocol: "tcp", ContainerPort: 80}}},
		{`"ports":[8080],"networks":[{"mode":"container/bridge"}]`, []dcos.PortDef{{Protocol: "tcp", Name: "default"}}},
		{`"ports":[8080],"container":{"docker":{"image":"x","network":"HOST","portMappings":[{"containerPort":80}]}}`, []dcos.PortDef{{Protocol: "tcp", Port: 8080}}},
		{`"networks":[{"mode":"host"}],"container":{"type":"MESOS","portMappings":[{"containerPort":80}]}`, []dcos.PortDef{{Protocol: "tcp", Name: "default"}}},
	} {
		a := parsed(t, `"cmd":"sleep 1",`+tt.fields)
		if d := cmp.Diff(tt.want, a.Ports); d != "" || a.RequirePorts {
			t.Errorf("%s: requirePorts %t, ports:\n%s", tt.fields, a.RequirePorts, d)
		}
	}
}
