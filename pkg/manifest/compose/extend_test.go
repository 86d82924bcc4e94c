package compose

import (
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func oneFile(text string) map[string]string { return map[string]string{"compose.yaml": text} }

func TestTheExtensionAddsToWhatAServiceHas(t *testing.T) {
	t.Parallel()
	l := mustLoad(t, web("environment: {A: a}", "ports: ['81:80', '82:80']", "volumes: [/srv/a:/a]", "x-dcos:",
		"  env: {P: {secret: p}}", "  secrets: {p: {source: /shop/p}}", "  labels: {b: c}", "  aliases: [web, www]", "  mem: 64",
		"  routes: [{host: a.test}, {listen: 82, allow: [10.0.0.0/8]}]", "  container: {volumes: [{containerPath: /p, secret: p}]}"))
	for pointer, want := range map[string]string{
		"env": `{"A":"a","P":{"secret":"p"}}`, "labels": `{"DCOS_COMPOSE_SERVICE":"web","DCOS_IMAGE_HEALTHCHECK":"on","b":"c"}`, "aliases": `["web","www"]`, "mem": "64",
		"routes":            `[{"listen":81,"port":"tcp-80"},{"allow":["10.0.0.0/8"],"listen":82,"port":"tcp-80"},{"host":"a.test"}]`,
		"container/volumes": `[{"containerPath":"/a","hostPath":"/srv/a","mode":"RW"},{"containerPath":"/p","secret":"p"}]`,
	} {
		l.has(t, "/shop/web", pointer, want)
	}
	if len(l.Warnings) > 0 {
		t.Error(l.said)
	}
	l = mustLoad(t, web("command: a", "x-dcos: {args: [b]}"))
	l.has(t, "/shop/web", "args", `["b"]`)
	l.says(t, ":5: services.web.x-dcos.args: takes the place")
}

func TestWhatWorksOtherwiseThanInDockerIsNamed(t *testing.T) {
	t.Parallel()
	mustLoad(t, oneFile(`services:
  seed: {image: a, depends_on: {db: {condition: service_started, required: false}}}
  db:
    image: b
    restart: always
    volumes: [./compose.yaml:/f, ./data:/data]
    deploy: {x-dcos: {mem: 9}, update_config: {order: start-first}}
`)).says(t, ":2: seed: unlike in Docker", "required: false", "which cannot write it", "deploy.x-dcos: has no effect", "order: has no effect")
}

func TestAServiceRestartsWithThoseThatItFollows(t *testing.T) {
	t.Parallel()
	const file = `services:
  app: {image: %s}
  asks: {image: a, depends_on: {app: {condition: service_started, restart: true}}}
  proxy: {image: 'nginx:1', depends_on: [asks]}
  worker: {image: a, depends_on: [app]}
`
	before := mustLoad(t, oneFile(fmt.Sprintf(file, "a")))
	for change, want := range map[string]string{"b": "asks proxy", "a, scale: 3": ""} {
		after := mustLoad(t, oneFile(fmt.Sprintf(file, change)))
		for _, name := range []string{"asks", "proxy", "worker"} {
			if id := dcos.AppID("/shop/" + name); reflect.DeepEqual(before.apps[id], after.apps[id]) == strings.Contains(want, name) {
				t.Errorf("%s: %s has the labels %v, and only %q should change", change, name, after.apps[id].Labels, want)
			}
		}
	}
}

func TestSchedulesAreThoseOfACrontab(t *testing.T) {
	t.Parallel()
	l := mustLoad(t, oneFile("jobs: {j: {image: a, triggers: {schedule: ['0 3 1,15 * MON', '@yearly']}}}"))
	if got := l.jobs["shop.j"].Schedules; len(got) != 1 || got[0].Cron != "0 3 1,15 * * | 0 3 * * MON | 0 0 1 1 *" {
		t.Errorf("got %v", got)
	}
}

func TestServicesSearchForNamesWithDots(t *testing.T) {
	t.Parallel()
	l := mustLoad(t, oneFile("services: {laravel.test: {image: a}, b: {image: b}}"))
	l.has(t, "/shop/laravel-test", "aliases", `["laravel.test"]`)
	l.has(t, "/shop/b", "env", `{"RES_OPTIONS":"ndots:2"}`)
}

func TestTheShellChoosesTheFilesOfVariables(t *testing.T) {
	t.Parallel()
	files := web("user: ${U:-none}")
	files[".env"] = "U=usual"
	other := filepath.Join(folder(t, map[string]string{"e": "U=other"}), "e")
	for pair, want := range map[string]string{"A=b": `"usual"`, "COMPOSE_DISABLE_ENV_FILE=1": `"none"`, "COMPOSE_ENV_FILES=" + other: `"other"`} {
		l, _ := try(t, files, Options{Environ: []string{pair}})
		l.has(t, "/shop/web", "user", want)
	}
}

func TestDirectoriesAndNocopyHideTheFilesOfTheImage(t *testing.T) {
	t.Parallel()
	l := mustLoad(t, oneFile("services: {web: {image: a, volumes: ['aa:/a', 'bb:/b:nocopy', './c:/c']}}\nvolumes: {aa: {}, bb: {}}"))
	l.has(t, "/shop/web", "labels", `{"DCOS_COMPOSE_COPY_0":"/a","DCOS_COMPOSE_SERVICE":"web","DCOS_IMAGE_HEALTHCHECK":"on"}`)
}
