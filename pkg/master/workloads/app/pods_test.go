package app_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/resource"
)

func TestParsePodReadsBackAsRecorded(t *testing.T) {
	t.Parallel()
	readBack(t, "testdata/pods", app.ParsePod, app.RenderPod)
}

func TestAPodNeedsWhatItsContainersNeedTogether(t *testing.T) {
	t.Parallel()
	a, err := app.ParsePod([]byte(`{"id":"/p","containers":[
		{"name":"first","kind":"init","exec":{"command":{"shell":"true"}},"resources":{"cpus":4,"mem":16}},
		{"name":"a","exec":{"command":{"shell":"true"}},"resources":{"cpus":0.5,"mem":64},"endpoints":[{"name":"x"},{"name":"y","hostPort":31001}]},
		{"name":"b","exec":{"command":{"shell":"true"}},"resources":{"cpus":0.5,"mem":64,"disk":5}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	want := resource.Set{CPUs: 4100, Mem: resource.Whole(160), Disk: resource.Whole(15)}
	if d := cmp.Diff(want, a.Need); d != "" {
		t.Errorf("need (-want +got):\n%s", d)
	}
	if len(a.Ports) != 2 || a.HostPort(0) != 0 || a.HostPort(1) != 31001 {
		t.Errorf("ports %+v", a.Ports)
	}
	if err := a.Check(); err != nil {
		t.Error(err)
	}
}

// podOf returns a pod with one container. Both arguments are additional fields,
// unless container begins with a brace: then it replaces the container.
func podOf(pod, container string) string {
	if !strings.HasPrefix(container, "{") {
		container = `{"name":"a","exec":{"command":{"shell":"sleep 1"}},"resources":{}` + container + `}`
	}
	return `{"id":"/p","containers":[` + container + `]` + pod + `}`
}

// checked returns a container with an informational check.
func checked(name string) string {
	return `{"name":"` + name + `","exec":{"command":{"shell":"sleep 1"}},"resources":{},"check":{"exec":{"command":{"shell":"true"}}}}`
}

// kept has a persistent volume, which keeper mounts.
const (
	kept   = `,"volumes":[{"name":"v","persistent":{"size":8}}]`
	keeper = `,"volumeMounts":[{"name":"v","mountPath":"v"}]`
)

func TestParsePodRefusesAndNamesTheField(t *testing.T) {
	t.Parallel()
	two := podOf("", "")
	for _, tt := range []struct {
		name, doc string
		parse     bool
		path      string
		rule      string // part of it
	}{
		{"no id", `{"containers":[]}`, true, "/id", "error.path.missing"},
		{"no containers", `{"id":"/p"}`, true, "/containers", "error.path.missing"},
		{"an empty list of containers", `{"id":"/p","containers":[]}`, false, "/containers", "expected 1 to 32"},
		{"a field of apps", podOf(`,"instances":2`, ""), true, "/instances", "unknown field"},
		{"a mistyped field", podOf(`,"volume":[]`, ""), true, "/volume", `did you mean "volumes"?`},
		{"a mistyped field of a container", podOf("", `,"endpoint":[]`), true, "/containers(0)/endpoint", `did you mean "endpoints"?`},
		{"no name", podOf("", `{"resources":{}}`), true, "/containers(0)/name", "error.path.missing"},
		{"no resources", podOf("", `{"name":"a"}`), true, "/containers(0)/resources", "error.path.missing"},
		{"a name with a dot", podOf("", `{"name":"a.b","resources":{}}`), false, "/containers(0)/name", "lower-case letters"},
		{"the name of apps' tasks", podOf("", `{"name":"_app","resources":{}}`), false, "/containers(0)/name", "lower-case letters"},
		{"a name twice", strings.Replace(two, "]}", `,{"name":"a","exec":{"command":{"shell":"x"}},"resources":{}}]}`, 1), false, "/containers(1)/name", "must be unique"},
		{"nothing to run", podOf("", `{"name":"a","resources":{}}`), false, "/containers(0)", "must have exec, or an image"},
		{"shell and argv", podOf("", `{"name":"a","resources":{},"exec":{"command":{"shell":"x","argv":["y"]}}}`), false, "/containers(0)/exec/command", "exactly one"},
		{"a shell within the entry point", podOf("", `{"name":"a","resources":{},"exec":{"command":{"shell":"x"},"overrideEntrypoint":false}}`), false, "/containers(0)/exec/overrideEntrypoint", "must not be false"},
		{"init containers only", podOf("", `,"kind":"init"`), false, "/containers", "at least one main container"},
		{"a kind of nobody", podOf("", `,"kind":"first"`), true, "/containers(0)/kind", "error.unknown.enum.literal"},
		{"a checked init container", podOf("", `,"kind":"init","healthCheck":{"exec":{"command":{"shell":"x"}}}`), false, "/containers(0)/healthCheck", "init container"},
		{"negative cpus", podOf("", `{"name":"a","resources":{"cpus":-1}}`), true, "/containers(0)/resources/cpus", "error.min"},
		{"a limit below the need", podOf("", `,"resourceLimits":{"cpus":0.5}`), false, "/containers(0)/resourceLimits/cpus", "at least"},
		{"an image of another kind", podOf("", `,"image":{"kind":"APPC","id":"x"}`), true, "/containers(0)/image/kind", "error.unknown.enum.literal"},
		{"a pull secret", podOf("", `,"image":{"kind":"DOCKER","id":"x","pullConfig":{"secret":"s"}}`), false, "/containers(0)/image/pullConfig/secret", "undefined secret"},
		{"an unknown capability", podOf("", `,"linuxInfo":{"boundingCapabilities":["FLY"]}`), false, "/containers(0)/linuxInfo/boundingCapabilities(0)", "not a capability"},
		{"an endpoint twice", podOf("", `,"endpoints":[{"name":"x"},{"name":"x"}]`), false, "/containers(0)/endpoints(1)/name", "must be unique"},
		{"a host port twice", podOf("", `,"endpoints":[{"name":"x","hostPort":80},{"name":"y","hostPort":80}]`), false, "/containers(0)/endpoints(1)/hostPort", "must be unique"},
		{"a container port on the host", podOf("", `,"endpoints":[{"name":"x","containerPort":80}]`), false, "/containers(0)/endpoints(0)/containerPort", "host networking"},
		{"no container port on a bridge", podOf(`,"networks":[{"mode":"container/bridge"}]`, `,"endpoints":[{"name":"x"}]`), false, "/containers(0)/endpoints(0)/containerPort", "must be given"},
		{"a network of IPv6", podOf(`,"networks":[{"mode":"container","name":"dcos6"}]`, ""), false, "/networks(0)/name", "is not supported yet"},
		{"a check of no endpoint", podOf("", `,"healthCheck":{"tcp":{"endpoint":"x"}}`), false, "/containers(0)/healthCheck", "not the name of one of the container's endpoints"},
		{"two checks in one", podOf("", `,"healthCheck":{"tcp":{"endpoint":"x"},"exec":{"command":{"shell":"x"}}}`), false, "/containers(0)/healthCheck", "exactly one"},
		{"a check slower than its rhythm", podOf("", `,"healthCheck":{"exec":{"command":{"shell":"x"}},"intervalSeconds":5}`), false, "/containers(0)/healthCheck/timeoutSeconds", "less than intervalSeconds"},
		{"an informational check of no endpoint", podOf("", `,"check":{"tcp":{"endpoint":"x"}}`), false, "/containers(0)/check", "not the name of one of the container's endpoints"},
		{"an informational check of an app's port", podOf("", `,"check":{"tcp":{"portIndex":0}}`), true, "/containers(0)/check/tcp/portIndex", "unknown field"},
		{"two informational checks", podOf("", checked("a")+","+checked("b")), false, "/containers(1)/check", "only one container of the pod"},
		{"a mount of no volume", podOf("", `,"volumeMounts":[{"name":"v","mountPath":"v"}]`), false, "/containers(0)/volumeMounts(0)/name", "one of the pod's volumes"},
		{"a mount over another", podOf(`,"volumes":[{"name":"v"}]`, `,"volumeMounts":[{"name":"v","mountPath":"v"},{"name":"v","mountPath":"v/"}]`), false, "/containers(0)/volumeMounts(1)/mountPath", "must be unique"},
		{"a mount over the log", podOf(`,"volumes":[{"name":"v"}]`, `,"volumeMounts":[{"name":"v","mountPath":"stdout/"}]`), false, "/containers(0)/volumeMounts(0)/mountPath", "task's output"},
		{"a mount that climbs", podOf(`,"volumes":[{"name":"v"}]`, `,"volumeMounts":[{"name":"v","mountPath":"../v"}]`), false, "/containers(0)/volumeMounts(0)/mountPath", "without .."},
		{"a volume that nobody mounts", podOf(`,"volumes":[{"name":"v"}]`, ""), false, "/volumes", `"v" is not mounted`},
		{"a host path that climbs", podOf(`,"volumes":[{"name":"v","host":"/srv/../etc"}]`, ""), false, "/volumes(0)/host", "without .."},
		{"a persistent volume of no size", podOf(`,"volumes":[{"name":"v","persistent":{}}]`, ""), true, "/volumes(0)/persistent/size", "error.path.missing"},
		{"a persistent volume of the host", podOf(`,"volumes":[{"name":"v","host":"/srv","persistent":{"size":1}}]`, ""), false, "/volumes(0)", "must not have both"},
		{"a persistent volume of two instances at once", podOf(kept+`,"scheduling":{"upgrade":{"maximumOverCapacity":1}}`, keeper), false, "/scheduling/upgrade/maximumOverCapacity", "must be 0"},
		{"a persistent volume that is given up early", podOf(kept+`,"scheduling":{"unreachableStrategy":{"inactiveAfterSeconds":1,"expungeAfterSeconds":2}}`, keeper), false, "/scheduling/unreachableStrategy", "must be \"disabled\""},
		{"a secret volume", podOf(`,"volumes":[{"name":"v","secret":"s"}]`, ""), false, "/volumes(0)/secret", "undefined secret"},
		{"a variable from a secret", podOf(`,"environment":{"P":{"secret":"s"}}`, ""), false, "/environment/P", "undefined secret"},
		{"a variable with a dash", podOf("", `,"environment":{"A-B":"1"}`), false, "/containers(0)/environment", "not a valid variable name"},
		{"one control group for all", podOf(`,"legacySharedCgroups":true`, ""), false, "/legacySharedCgroups", "has no effect"},
		{"another scaling", podOf(`,"scaling":{"kind":"elastic"}`, ""), true, "/scaling/kind", "error.unknown.enum.literal"},
		{"too many instances", podOf(`,"scaling":{"instances":99999999}`, ""), true, "/scaling/instances", "error.max"},
		{"an operator of nobody", podOf(`,"scheduling":{"placement":{"constraints":[{"fieldName":"hostname","operator":"NEARBY"}]}}`, ""), false, "/scheduling/placement/constraints(0)", "unknown, expected one of"},
		{"a mistyped strategy", podOf(`,"scheduling":{"upgrade":{"minimumHealth":1}}`, ""), true, "/scheduling/upgrade/minimumHealth", "unknown field"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			_, err := app.ParsePod([]byte(tt.doc))
			wantFault(t, err, tt.parse, tt.path, tt.rule)
		})
	}
}

func TestHostPathsOfPodsMustBeAllowed(t *testing.T) {
	t.Parallel()
	a, err := app.ParsePod([]byte(podOf(`,"volumes":[{"name":"v","host":"/srv/x"}]`, `,"volumeMounts":[{"name":"v","mountPath":"v"}]`)))
	if err != nil {
		t.Fatal(err)
	}
	if err := app.HostPaths(&a, []string{"/srv"}); err != nil {
		t.Error(err)
	}
	wantFault(t, app.HostPaths(&a, []string{"/mnt"}), false, "/volumes(0)/host", "host_paths")
}

func TestUpgradeStrategyOfAFencedPodAllowsNoExtraInstance(t *testing.T) {
	t.Parallel()
	a, err := app.ParsePod([]byte(podOf(`,"fence":"lease"`, "")))
	if err != nil || a.Upgrade != (dcos.Upgrade{MinHealth: 0.5}) {
		t.Errorf("upgrade %+v, %v", a.Upgrade, err)
	}
}

func FuzzParsePod(f *testing.F) {
	seeds(f, "testdata/pods")
	fuzzReadBack(f, app.ParsePod, app.RenderPod)
}

func TestAPodWithPersistentVolumesKeepsWhatIsReservedForIt(t *testing.T) {
	t.Parallel()
	parse := func(pod, container string) *dcos.App {
		t.Helper()
		a, err := app.ParsePod([]byte(podOf(kept+pod, keeper+container)))
		if err != nil {
			t.Fatal(err)
		}
		return &a
	}
	a := parse("", "")
	if a.Upgrade != (dcos.Upgrade{MinHealth: 0.5}) || !a.Unreachable.Disabled || a.Residency == nil || a.Residency.Relaunch {
		t.Errorf("upgrade %+v, unreachable %+v, residency %+v: want that an instance waits for its volume", a.Upgrade, a.Unreachable, a.Residency)
	}

	later := parse(`,"scheduling":{"unreachableStrategy":{"inactiveAfterSeconds":60,"expungeAfterSeconds":60}}`, "")
	if r := later.Residency; r == nil || *r != (dcos.Residency{Relaunch: true, TimeoutSeconds: 60}) {
		t.Errorf("residency %+v, want a start elsewhere after a minute", r)
	}
}
