package compose

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/manifest"
)

// An upgrade of compose-go that brings a key fails here, until the key has a treatment.
func TestEveryKeyOfComposeGoHasATreatment(t *testing.T) {
	t.Parallel()
	check := func(keys map[string]treatment, roots ...any) {
		unused := maps.Clone(keys)
		var walk func(path string, of reflect.Type)
		walk = func(path string, of reflect.Type) {
			_, known := keys[path]
			switch delete(unused, path); {
			case known:
			case slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Map}, of.Kind()):
				walk(path, of.Elem())
			case of.Kind() == reflect.Struct && len(keysOf(of)) > 0:
				for name, f := range keysOf(of) {
					walk(strings.TrimPrefix(path+"."+name, "."), f.Type)
				}
			default:
				t.Errorf("%s has no treatment", path)
			}
		}
		for _, root := range roots {
			walk("", reflect.TypeOf(root))
		}
		if len(unused) > 0 {
			t.Errorf("compose-go does not have %v", sortedKeys(unused))
		}
	}
	check(serviceKeys(), types.ServiceConfig{}, types.JobConfig{})
	check(projectKeys(), types.Project{})
}

// everything has each key that is said to have an effect, with a value that is not its default.
const everything = `name: all
services:
  a:
    image: a
    privileged: true
    devices: [/dev/fuse]
    pull_policy: always
    command: [b]
    entrypoint: [c]
    environment: {A: b}
    env_file: a.env
    labels: {a: b}
    label_file: a.env
    user: u
    working_dir: /w
    hostname: h
    container_name: cc
    links: ["b:other"]
    tty: true
    read_only: true
    restart: "no"
    stop_signal: SIGINT
    stop_grace_period: 1m
    cap_add: [NET_ADMIN]
    cap_drop: [KILL]
    security_opt: ["seccomp:unconfined"]
    ulimits: {nofile: 9}
    shm_size: 1g
    pids_limit: 9
    cpus: 2
    mem_limit: 1g
    mem_reservation: 500m
    gpus: [{count: 2}]
    tmpfs: /run
    expose: [9]
    networks: {n: {aliases: [x], use_service_name_alias: false}}
    depends_on: {d: {condition: service_completed_successfully, restart: true}, off: {condition: service_started, required: false}}
    configs: [{source: c, target: /t, mode: 0o400}, {source: e}, {source: f}]
    secrets: [{source: s, target: t}, {source: e}, {source: x}]
    ports:
    - {name: p, host_ip: 127.0.0.1, target: 1, published: "2"}
    - {mode: host, target: 3, protocol: udp}
    volumes: [{type: volume, source: v, target: /v, read_only: true, volume: {subpath: s, nocopy: true}}]
    healthcheck: {test: [CMD, x], timeout: 1s, interval: 9s, retries: 9, start_period: 1h, start_interval: 1s}
  b:
    image: b
    scale: 2
    network_mode: host
    healthcheck: {test: [CMD, x], disable: true}
    extends: c
  c:
    image: c
    user: c
    network_mode: bridge
    deploy:
      labels: {a: b}
      update_config: {order: stop-first}
      restart_policy: {condition: none}
      placement: {constraints: [node.labels.disk != hdd], max_replicas_per_node: 1}
      resources:
        limits: {cpus: "1", memory: 1g, pids: 9}
        reservations: {cpus: "0.5", memory: 200m, devices: [{capabilities: [gpu], count: 2}]}
  d: {image: d}
  e: {image: e, deploy: {mode: global}}
  f: {image: f, deploy: {replicas: 3}}
  built: {build: {context: sub, dockerfile: other, target: t, args: {A: b}, secrets: [s]}}
  inline: {build: {dockerfile_inline: FROM scratch}}
  off: {image: o, profiles: [off]}
jobs:
  j:
    image: j
    env_file: a.env
    triggers: {manual: false, schedule: [{cron: "0 3 * * *", timezone: Europe/Paris, concurrency: queue, missed_fires: skip}]}
networks:
  n: {name: m, driver: macvlan, enable_ipv4: false}
volumes:
  v: {name: w}
secrets:
  s: {file: a.env, name: r}
  e: {environment: E}
  x: {external: true}
configs:
  c: {content: c}
  e: {environment: E}
  f: {file: a.env}
`

// Leaving out any key of everything must change the documents or what is said about them.
func TestEveryKeyWithoutAWarningHasAnEffect(t *testing.T) {
	t.Parallel()
	o := Options{Environ: []string{"E=e"}}
	if l, err := try(t, map[string]string{"compose.yaml": everything, "a.env": "B=c"}, o); err != nil || l.jobs["all.j"].Work.Task.Env["B"] != "c" {
		t.Fatalf("got %v, and the job %v", err, l.jobs["all.j"])
	}
	var whole object
	if err := yaml.Unmarshal([]byte(everything), &whole); err != nil {
		t.Fatal(err)
	}
	o.Files = []string{filepath.Join(folder(t, map[string]string{"a.env": "B=c"}), "compose.yaml")}
	o.Builder = func(b manifest.Build) (string, error) { b.At.Line = 0; return fmt.Sprint(b), nil }
	outcome := func() (out string) {
		text, _ := yaml.Marshal(whole)
		if err := os.WriteFile(o.Files[0], text, 0o600); err != nil {
			t.Fatal(err)
		}
		p, err := Load(t.Context(), o)
		for _, d := range p.Documents {
			out += string(d.JSON)
		}
		return fmt.Sprint(out, p.Values, len(p.Warnings), err != nil)
	}
	with, shown := outcome(), map[string]bool{}
	var walk func(keys map[string]treatment, scope, path string, v any)
	walk = func(keys map[string]treatment, scope, path string, v any) {
		list, _ := v.([]any)
		for _, item := range list {
			walk(keys, scope, path, item)
		}
		m, _ := v.(object)
		for _, name := range sortedKeys(m) {
			value, below := m[name], strings.TrimPrefix(path+"."+name, ".")
			if _, known := keys[below]; known && !shown[scope+below] {
				delete(m, name)
				shown[scope+below] = outcome() != with
				m[name] = value
			} else if !known {
				walk(keys, scope, below, value)
				walk(keys, scope, path, value) // the key may be a name
			}
		}
	}
	walk(serviceKeys(), "service ", "", []any{whole["services"], whole["jobs"]})
	walk(projectKeys(), "", "", whole)
	// These ask for what holds anyway, are compose-go's own, or are refused unless they are at their default.
	for _, k := range []string{
		"service name", "service build.ssh", "service build.additional_contexts", "service volumes.bind.create_host_path", "networks.attachable", "networks.external",
		"volumes.driver", "volumes.driver_opts", "volumes.external", "secrets.content", "configs.name", "configs.external",
	} {
		shown[k] = true
	}
	for scope, keys := range map[string]map[string]treatment{"service ": serviceKeys(), "": projectKeys()} {
		for k, how := range keys {
			if how.why == "" && !shown[scope+k] {
				t.Errorf("%s%s has neither an effect nor a warning", scope, k)
			}
		}
	}
}
