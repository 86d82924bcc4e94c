package compose

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestShipAWorkerIsNotJudgedByTheCheckOfItsImage(t *testing.T) {
	l := mustLoad(t, map[string]string{"compose.yaml": `services:
  web: {image: i, command: serve, expose: [80], depends_on: {db: {condition: service_healthy}}}
  db: {image: i, command: store}
  worker: {image: i, command: work}`})
	for name, want := range map[string]string{"web": `"on"`, "db": `"on"`, "worker": "null"} {
		l.has(t, "/shop/"+name, "labels/DCOS_IMAGE_HEALTHCHECK", want)
	}
}

func TestShipTheNetworkOfAnEnvironmentBelongsToOneTeam(t *testing.T) {
	for name, owner := range map[string]dcos.AppID{"shop/blog": "/shop/x", "shop/" + strings.Repeat("b", 60): "/shop/x", "shop--a/blog": "", "shop--a": ""} {
		l, err := try(t, web("command: x"), Options{Name: name, Environment: "pr"})
		if err != nil {
			t.Fatal(err)
		}
		_, rest, _ := strings.Cut(string(l.Documents[len(l.Documents)-1].JSON), `"mode":"container","name":"`)
		network, _, _ := strings.Cut(rest, `"`)
		for _, app := range []dcos.AppID{"/shop/x", "/shop--a/x", "/shop--blog/x", "/sho/x", "/shop"} {
			if !dcos.ValidNetwork(network) || dcos.OwnNetwork(app, network) != (app == owner) {
				t.Errorf("%s is on the network %q, which is wrong for %s", name, network, app)
			}
		}
	}
}

func TestShipTheVariablesOfTasksAreLeftToThem(t *testing.T) {
	expand, err := Expander(Options{Environ: []string{"HOST=shop"}}, t.TempDir())
	if got, bad := expand("${HOST}:${PORT0} ${MESOS_SANDBOX}"); got != "shop:${PORT0} ${MESOS_SANDBOX}" || err != nil || bad != nil {
		t.Errorf("got %q, %v, %v", got, err, bad)
	}
	if _, err := expand("${PORTAL}"); err == nil {
		t.Error("a variable without a value has passed")
	}
}
