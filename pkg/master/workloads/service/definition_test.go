package service

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

const ring = `
replace-after: "{{ .options.replace }}"
small: {nodes: {count: 1}}
values: {cluster_id: uuid, admin: password}
pods:
  node:
    count: "{{ .options.nodes.count }}"
    image: cassandra:5.0.8
    user: cassandra
    cpus: 0.5
    mem: "{{ .options.nodes.mem }}"
    volumes:
      data: {path: /var/lib/cassandra, size: 2GiB}
    ports:
      storage: 7000
      jmx: {port: 7199, internal: true}
      cql: "{{ .options.port }}"
    env: {HEAP: "{{ div .options.nodes.mem 2 }}M"}
    files:
      /etc/cassandra/cassandra.yaml: |
        cluster_name: {{ quote .service.name }}
        cluster_id: {{ .value.cluster_id }}
        listen_address: {{ fact "ip" }}
        seeds: {{ addresses "node" "storage" 2 | join "," }}
        password: {{ secret "password" }}
        admin: {{ secret "value.admin" }}
    command:
      - java
      - -Dport={{ .port.cql }}
      - "{{ if .previous.ip }}-Dreplace={{ .previous.ip }}{{ end }}"
    grace: 2m
    ready: {tcp: cql, interval: 2s}
    live: {command: [nodetool, info], failures: 5}
    commands:
      cleanup: {run: [nodetool, cleanup], timeout: 12h, retries: 2}
      seen-down: nodetool status | grep "^DN  {{ .params.ip }} "
    joined: cleanup
    gone: seen-down
plans:
  repair: {schedule: "0 3 * * 0", phases: [{command: cleanup}]}
`

func ringConfig() *dcos.ServiceConfig {
	return &dcos.ServiceConfig{
		Service: "/prod/cassandra", Number: 1, Spec: ring, Secrets: map[string][]byte{"password": []byte("sealed")},
		Options: []byte(`{"replace":"20m","port":9042,"nodes":{"count":3,"mem":1024}}`),
	}
}

func ringService() *dcos.Service {
	return &dcos.Service{
		ID: "/prod/cassandra", Ports: map[string]uint16{"node.storage": 7000, "node.jmx": 7199, "node.cql": 9043},
		Values: map[string]string{"cluster_id": "f00", "admin": "YWRtaW4="},
	}
}

func open(t *testing.T, cfg *dcos.ServiceConfig) *Definition {
	t.Helper()
	d, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestAnInstanceIsAPodOnTheMachinesNetwork(t *testing.T) {
	t.Parallel()
	d := open(t, ringConfig())
	if d.ReplaceAfter != 20*time.Minute || d.Pods[0].Count != 3 || d.Pods[0].LiveFailures != 5 || d.Pods[0].Joined != "cleanup" {
		t.Errorf("%+v", d.Pods)
	}
	member := dcos.Member{Service: "/prod/cassandra", Pod: "node", Index: 1, Config: 1, PreviousIP: "10.0.0.9"}
	got, err := d.Pod(ringService(), Instance{Member: member, Count: 3})
	if err != nil {
		t.Fatal(err)
	}
	grace := int64(120_000)
	pod := &dcos.Pod{
		Volumes: []dcos.VolumeMount{{ContainerPath: "data", Persistent: &dcos.PersistentVolume{Size: resource.Whole(2048)}}},
		Containers: []dcos.PodContainer{{
			Name: "server", Image: "cassandra:5.0.8", User: "cassandra", Args: []string{"java", "-Dport=9043", "-Dreplace=10.0.0.9"}, NoEntrypoint: true,
			Env: map[string]string{"HEAP": "512M"}, Need: resource.Set{CPUs: 500, Mem: resource.Whole(1024)}, KillGraceMillis: &grace,
			Mounts: []dcos.PodMount{{Volume: "data", Path: "/var/lib/cassandra"}},
			Endpoints: []dcos.Endpoint{
				{Name: "storage", Protocol: "tcp", Mapped: true, HostPort: 7000},
				{Name: "jmx", Protocol: "tcp", Mapped: true, HostPort: 7199},
				{Name: "cql", Protocol: "tcp", Mapped: true, HostPort: 9043},
			},
			Files: []dcos.File{{Path: "/etc/cassandra/cassandra.yaml", Parts: []dcos.FilePart{
				{Text: "cluster_name: \"cassandra\"\ncluster_id: f00\nlisten_address: "},
				{Fact: "ip"},
				{Text: "\nseeds: node-0.cassandra.prod.dcos:7000,node-1.cassandra.prod.dcos:7000\npassword: "},
				{Secret: []byte("sealed")},
				{Text: "\nadmin: "},
				{Secret: []byte("admin")},
				{Text: "\n"},
			}}},
		}},
	}
	want := dcos.App{
		ID: "/prod/cassandra/node-1", Instances: 1, Member: &member, Pod: pod, Need: pod.Need(), Ports: pod.Ports(),
		Backoff:     dcos.Backoff{InitialMillis: 1000, FactorMilli: 1500, MaxMillis: 60_000},
		Unreachable: dcos.Unreachable{Disabled: true}, Residency: &dcos.Residency{},
		Readiness: &dcos.Check{
			Purpose: dcos.ForReadiness, Probe: dcos.ProbeTCP, Name: "ready", PortName: "cql", IntervalMillis: 2000, TimeoutMillis: 20_000,
		},
		HealthChecks: []dcos.Check{{
			Purpose: dcos.ForHealth, Probe: dcos.ProbeCommand, Argv: []string{"nodetool", "info"}, GraceMillis: 300_000, IntervalMillis: 30_000, TimeoutMillis: 20_000,
		}},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("pod (-want +got):\n%s", diff)
	}
}

func TestACommandRunsOnceBesideItsInstance(t *testing.T) {
	t.Parallel()
	d := open(t, ringConfig())
	member := dcos.Member{Service: "/prod/cassandra", Pod: "node", Index: 1, Config: 1}
	run := CommandRun{Name: "seen-down", Run: 7, Params: map[string]string{"ip": "10.0.0.9"}, Node: "n3", Volumes: []dcos.VolumeID{"v"}}
	a, timeout, retries, err := d.Command(ringService(), Instance{Member: member, Count: 3}, run)
	if err != nil {
		t.Fatal(err)
	}
	c := a.Pod.Containers[0]
	if a.ID != "/prod/cassandra/node-1.seen-down" || !a.Once || a.Member.Run != 7 || a.Resident() || a.Pod.Volumes[0].Borrow != "v" ||
		a.Constraints[0] != (dcos.Constraint{Field: "@node", Operator: dcos.Is, Value: "n3"}) {
		t.Errorf("command %+v", a)
	}
	if c.Cmd != `nodetool status | grep "^DN  10.0.0.9 "` || c.Image != "cassandra:5.0.8" || c.User != "cassandra" || len(c.Files) != 1 || c.Env["HEAP"] != "512M" {
		t.Errorf("container %+v", c)
	}
	if timeout != time.Hour || retries != 3 {
		t.Errorf("timeout %s, %d retries", timeout, retries)
	}
	run.Name = "clean-up"
	if _, _, _, err := d.Command(ringService(), Instance{Member: member}, run); err == nil || !strings.Contains(err.Error(), `did you mean "cleanup"`) {
		t.Errorf("an unknown command: %v", err)
	}
}

func TestTheDatabaseInTheGuideIsAValidService(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../../../../docs/reference/packages.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(guide), "```yaml\nvalues:")
	text, _, found := strings.Cut("values:"+text, "```")
	if !found || !strings.Contains(text, "example/db") {
		t.Fatalf("the guide has no database: %.100s", text)
	}
	d := open(t, &dcos.ServiceConfig{Service: "/db", Spec: text, Options: []byte(`{"nodes":{"count":3,"mem":512,"disk":1024},"backup":{"to":"/mnt"}}`)})
	if err := d.Check(&dcos.Service{ID: "/db", Values: map[string]string{"cluster_id": "x"}}); err != nil {
		t.Error(err)
	}
}
