package app_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

// readAny reads the fields of an app, or a whole pod.
func readAny(how *app.Reading, doc string) (dcos.App, error) {
	if strings.HasPrefix(doc, "{") {
		return how.ParsePod([]byte(doc))
	}
	return how.Parse("", []byte(`{"id":"/a","cmd":"sleep 1",`+doc+`}`))
}

func TestFormsOfMarathonMeanTheirPlainForm(t *testing.T) {
	t.Parallel()
	const (
		mapping = `"portMappings":[{"containerPort":80,"servicePort":10077}]`
		bridged = `"container":{"docker":{"image":"x","network":"BRIDGE",` + mapping + `}}`
		disk    = `"container":{"type":"MESOS","volumes":[{"containerPath":"d","mode":"RW","persistent":{"size":9%s}}]}`
		options = `"container":{"docker":{"image":"x","parameters":[%s{"key":"user","value":"u"}]}}`
	)
	for _, tt := range []struct{ form, plain, warned string }{
		{bridged + `,"portDefinitions":[{"port":10077,"protocol":"tcp","labels":{}}],"ports":[10077]`, bridged, ""},
		{bridged + `,"portDefinitions":[{"port":80}]`, bridged, "/portDefinitions"},
		{`"container":{` + mapping + `,"docker":{"image":"x","network":"BRIDGE",` + mapping + `}}`, bridged, ""},
		{`"container":{` + mapping + `,"docker":{"image":"x","network":"bridge","portMappings":[]}}`, bridged, ""},
		{`"container":{"docker":{"image":"x",` + mapping + `}}`, `"container":{"type":"docker","docker":{"image":"x"}}`, "/container/docker/portMappings"},
		{`"acceptedResourceRoles":["*","slave_public"]`, `"acceptedResourceRoles":["*"]`, "/acceptedResourceRoles(1)"},
		{`"role":"slave_public"`, `"role":"*"`, "/role"},
		{`"healthChecks":[{"protocol":"http","ipProtocol":"ipv4"}],"killSelection":"oldest_first"`, `"healthChecks":[{}],"killSelection":"OLDEST_FIRST"`, ""},
		{`"healthChecks":[{"protocol":"COMMAND","command":{"value":"x"},"path":"/","portIndex":0}]`, `"healthChecks":[{"protocol":"COMMAND","command":{"value":"x"}}]`, ""},
		{`"healthChecks":[{"protocol":"TCP","path":"/up"}]`, `"healthChecks":[{"protocol":"TCP"}]`, "/healthChecks(0)/path"},
		{`"healthChecks":[{"port":80,"portIndex":0}]`, `"healthChecks":[{"port":80}]`, "/healthChecks(0)/portIndex"},
		{`"readinessChecks":[{"portName":"default","preserveLastResponse":true}]`, `"readinessChecks":[{"portName":"default"}]`, "/readinessChecks(0)/preserveLastResponse"},
		{`"uris":["http://h/a"],"fetch":[{"uri":"http://h/a","cache":true}]`, `"fetch":[{"uri":"http://h/a","cache":true}]`, ""},
		{`"residency":{}`, `"residency":null`, "/residency"},
		{`"maintainer":"someone"`, `"mem":128`, "/maintainer"},
		{`"mem":1,"mem":64`, `"mem":64`, "/mem"},
		{fmt.Sprintf(disk, `,"type":"MOUNT"`), fmt.Sprintf(disk, `,"type":"mount"`), ""},
		{fmt.Sprintf(disk, `,"maxSize":10`), fmt.Sprintf(disk, ""), "/container/volumes(0)/persistent/maxSize"},
		{fmt.Sprintf(options, `{"key":"volume-driver","value":"local"},`), fmt.Sprintf(options, ""), "/container/docker/parameters(0)"},
		{fmt.Sprintf(options, `{"key":"log-driver","value":"none"},`), fmt.Sprintf(options, ""), "/container/docker/parameters(0)"},
		{`"container":{"type":"MESOS","linuxInfo":{"seccomp":{"profileName":"default.json"}}}`, `"container":{"type":"MESOS","linuxInfo":{"seccomp":{}}}`, ""},
		{podOf("", `,"endpoints":[{"name":"w","protocol":["http","TCP"]}]`), podOf("", `,"endpoints":[{"name":"w"}]`), "/containers(0)/endpoints(0)/protocol(0)"},
		{podOf(`,"scaling":{"maxInstances":9}`, ""), podOf("", ""), "/scaling/maxInstances"},
		{podOf(`,"fetch":[]`, ""), podOf("", ""), "/fetch"},
		{podOf("", `,"image":{"kind":"docker","id":"x"}`), podOf("", `,"image":{"kind":"DOCKER","id":"x"}`), ""},
	} {
		var how app.Reading
		got, err := readAny(&how, tt.form)
		want, plainErr := readAny(&app.Reading{Strict: true}, tt.plain)
		if d := cmp.Diff(want, got); err != nil || plainErr != nil || d != "" {
			t.Errorf("%s: %v, %v (-want +got)\n%s", tt.form, err, plainErr, d)
		}
		if tt.warned == "" && how.Warnings != nil || tt.warned != "" && (len(how.Warnings) != 1 || !strings.Contains(how.Warnings[0], ": "+tt.warned+" ")) {
			t.Errorf("%s: warnings %q, want one for %q", tt.form, how.Warnings, tt.warned)
		}
		strict, err := readAny(&app.Reading{Strict: true}, tt.form)
		if refused := err != nil || strict.Role != want.Role; refused != (tt.warned != "") { // the state refuses a role that does not exist
			t.Errorf("%s: strictly: %v", tt.form, err)
		}
	}
	if a, err := readAny(&app.Reading{HasPublicRole: true}, `"role":"slave_public"`); err != nil || a.Role != app.PublicRole {
		t.Errorf("a role that exists: %q, %v", a.Role, err)
	}
}

func TestFieldsThatLookLikeKnownOnesAreRefused(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ doc, path, want string }{
		{`"instance":2`, "/instance", `did you mean "instances"?`},
		{`"health_checks":[]`, "/health_checks", `did you mean "healthChecks"?`},
		{`"healthChecks":[{"gracePeriod":1}]`, "/healthChecks(0)/gracePeriod", `did you mean "gracePeriodSeconds"?`},
		{`"memory":64`, "/memory", "use mem"},
		{`"volumes":[{}]`, "/volumes", "it belongs in container"},
		{`"Volume":[{}]`, "/Volume", "it belongs in container"},
		{podOf(`,"volumes":[{"name":"v","host_path":"/srv"}]`, ""), "/volumes(0)/host_path", "as host"},
		{`"container":{"docker":{"image":"x","instances":1}}`, "/container/docker/instances", "top level"},
		{`"apps":[{}]`, "/apps", "dcos marathon group add"},
		{`"run":{"cmd":"x"}`, "/run", "dcos job add"},
		{podOf(`,"instances":2`, ""), "/instances", "it belongs in scaling"},
		{podOf("", `,"mem":2`), "/containers(0)/mem", "resources"},
		// These volumes would silently lose their data with their instance.
		{podOf(`,"volumes":[{"name":"v","hostPath":"/srv"}]`, ""), "/volumes(0)/hostPath", "as host"},
		{podOf(`,"external":{"name":"v"}`, ""), "/external", "volumes"},
		{podOf(`,"volumes":[{"name":"v","persistence":{"size":1}}]`, ""), "/volumes(0)/persistence", `did you mean "persistent"?`},
	} {
		_, err := readAny(&app.Reading{}, tt.doc)
		wantFault(t, err, true, tt.path, tt.want)
	}
}

// entries returns n entries of an object or a list, made by a format from their number.
func entries(n int, format string) string {
	all := make([]string, n)
	for i := range all {
		all[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(all, ",")
}

func TestWarningsAreBounded(t *testing.T) {
	t.Parallel()
	var how app.Reading
	_, err := readAny(&how, entries(500, `"`+strings.Repeat("k", 999)+`%d":1`))
	if all := strings.Join(how.Warnings, "\n"); err != nil || len(all) > 8000 || !strings.Contains(all, "480 more") {
		t.Errorf("%d bytes of warnings, %v", len(all), err)
	}
}

func TestWhatCanNeverStartIsRefused(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("n", 256)
	option := func(key, value string) string {
		return `"container":{"docker":{"image":"x","parameters":[{"key":"` + key + `","value":"` + value + `"}]}}`
	}
	for _, tt := range []struct{ doc, path, want string }{
		{`"labels":{"a":"x\u0000"}`, "/labels", "zero byte"},
		{`"labels":{` + entries(400, `"`+strings.Repeat("k", 400)+`%d":""`) + `}`, "/labels", "a program accepts"},
		{`"portDefinitions":[{"name":"a=b"}]`, "/portDefinitions", `must not contain "="`},
		{option("env", "A="+strings.Repeat("x", 128<<10)), "/container/docker/parameters", "a program accepts"},
		{option("ulimit", "stack=65536") + `,"env":{` + entries(2, `"A%d":"`+strings.Repeat("x", 100_000)+`"`) + `}`, "/", "together"},
		{podOf("", `{"name":"a","resources":{},"exec":{"command":{"argv":["x"`+strings.Repeat(`,""`, 240_000)+`]}}}`), "/containers(0)", "together"},
		{`"env":{` + entries(5000, `"A%d":""`) + `}`, "/", "without an image"},
		{`"container":{"docker":{"image":"` + strings.Repeat("host.", 70) + "example/" + long[:200] + `"}}`, "/container/docker/image", "512"},
		{`"mem":0.1`, "/mem", "the unit is MiB"},
		{`"mem":2,"container":{"docker":{"image":"x"}}`, "/mem", "an image needs"},
		{`"mem":1,"resourceLimits":{"mem":2},"container":{"docker":{"image":"x"}}`, "/resourceLimits/mem", "an image needs"},
		{podOf("", `{"name":"a","resources":{"mem":1},"image":{"kind":"DOCKER","id":"x"}}`), "/containers(0)/resources/mem", "an image needs"},
		{`"user":"root "`, "/user", "USER:GROUP"},
		{`"user":"0:-1"`, "/user", "USER:GROUP"},
		{podOf(`,"user":"4294967296"`, ""), "/containers(0)/user", "USER:GROUP"},
		{`"container":{"type":"MESOS","volumes":[{"containerPath":"` + long + `","hostPath":"d","mode":"RW"}]}`, "/container/volumes", "too long"},
		{`"fetch":[{"uri":"http://h/a","destPath":"` + long + `"}]`, "/fetch", "too long"},
		{option("workdir", "/proc/1"), "/container/docker/parameters", "/proc"},
		{option("ulimit", "nofile=-1"), "/container", "open files"},
		{`"constraints":[["hostname","LIKE","` + strings.Repeat("a{1000}", 99) + `"]]`, "/constraints(0)", "repetitions"},
	} {
		_, err := readAny(&app.Reading{}, tt.doc)
		wantFault(t, err, false, tt.path, tt.want)
	}
	for _, doc := range []string{`"mem":0`, `"mem":1,"resourceLimits":{"mem":"unlimited"},"container":{"docker":{"image":"x"}}`, `"user":"1000:staff"`} {
		if _, err := readAny(&app.Reading{}, doc); err != nil {
			t.Errorf("%s: %v", doc, err)
		}
	}
}

func TestAStoredDefinitionThatCannotStartCanBeScaled(t *testing.T) {
	t.Parallel()
	a, err := readAny(&app.Reading{}, `"instances":3`)
	pod, podErr := app.ParsePod([]byte(podOf("", "")))
	if err != nil || podErr != nil {
		t.Fatal(err, podErr)
	}
	a.User, pod.User = "-1", "-1"
	if got, err := app.Merge(a, []byte(`{"instances":0}`)); err != nil || got.Instances != 0 {
		t.Errorf("app: %d instances, %v", got.Instances, err)
	}
	_, err = app.Merge(a, []byte(`{"mem":0.1}`))
	wantFault(t, err, false, "/mem", "the unit is MiB")
	none := pod
	none.Instances = 0
	doc, err := json.Marshal(app.RenderPod(&none))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := (&app.Reading{Stored: &pod}).ParsePod(doc); err != nil || got.Instances != 0 {
		t.Errorf("pod: %d instances, %v", got.Instances, err)
	}
}

func FuzzReading(f *testing.F) {
	f.Add(`"uris":["a"],"fetch":[{"uri":[]}],"x":1,"x":{},"container":{"volumes":[{"persistent":{"type":[]}}]}`)
	f.Add(podOf(`,"legacySharedCgroups":[1]`, `,"endpoints":[{"name":"w","protocol":["http"]}]`))
	f.Fuzz(func(t *testing.T, doc string) {
		var how app.Reading
		a, err := readAny(&how, doc)
		if strict, strictErr := readAny(&app.Reading{Strict: true, HasPublicRole: true}, doc); err == nil && how.Warnings == nil && (strictErr != nil || !cmp.Equal(a, strict)) {
			t.Errorf("%s has no warnings, but strictly: %v", doc, strictErr)
		}
	})
}
