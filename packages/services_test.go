package packages_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
)

// define opens the service of a package with a user's options.
func define(t *testing.T, name, options string) *service.Definition {
	t.Helper()
	p, err := load(t).Get(name, "")
	if err != nil {
		t.Fatal(err)
	}
	merged, secrets, err := p.Options([]byte(options))
	if err != nil {
		t.Fatal(err)
	}
	cfg := &dcos.ServiceConfig{Service: dcos.AppID("/" + name), Number: 1, Spec: p.Service, Scripts: p.Scripts, Options: merged, Secrets: map[string][]byte{}}
	for option, value := range secrets {
		cfg.Secrets[option] = []byte(value)
	}
	d, err := service.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// installed returns a service with the values that are made for it.
func installed(d *service.Definition) *dcos.Service {
	s := &dcos.Service{ID: d.Config.Service, Values: d.NewValues()}
	for name := range s.Values {
		s.Values[name] = "AAAAAAAAAAAAAAAAAAAAAAAA"
	}
	return s
}

// instance renders an instance of a service.
func instance(t *testing.T, d *service.Definition, pod string, index uint32, previous string) dcos.App {
	t.Helper()
	m := dcos.Member{Service: d.Config.Service, Pod: pod, Index: index, PreviousIP: previous}
	count := uint32(0)
	for _, p := range d.Pods {
		if p.Name == pod {
			count = p.Count
		}
	}
	a, err := d.Pod(installed(d), service.Instance{Member: m, Count: count})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestEveryBundledServiceRendersWithItsDefaultsAndOnOneMachine(t *testing.T) {
	t.Parallel()
	for _, p := range load(t).Search("") {
		if p.Service == "" {
			continue
		}
		small, err := service.SmallOptions(p.Service)
		if err != nil {
			t.Fatal(err)
		}
		for _, options := range []string{"", string(small)} {
			d := define(t, p.Name, options)
			if err := d.Check(installed(d)); err != nil {
				t.Errorf("%s with %s: %v", p.Name, options, err)
			}
			if options != "" && instance(t, d, d.Pods[0].Name, 0, "").Need.Mem > instance(t, define(t, p.Name, ""), d.Pods[0].Name, 0, "").Need.Mem {
				t.Errorf("%s needs more memory in its smallest form", p.Name)
			}
		}
	}
}

func TestNoInstanceRestartsWhenAServiceGrows(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, pod, few, many string }{
		{"cassandra", "node", `{"nodes": {"count": 3}}`, `{"nodes": {"count": 9}}`},
		{"kafka", "broker", `{"brokers": {"count": 3}}`, `{"brokers": {"count": 9}}`},
		{"spark", "worker", `{"workers": {"count": 3}}`, `{"workers": {"count": 9}}`},
		{"zookeeper", "node", `{"nodes": {"count": 3}}`, `{"nodes": {"count": 5}}`},
	} {
		for index, previous := range []string{"", "", "10.0.0.9"} {
			few := instance(t, define(t, c.name, c.few), c.pod, uint32(index), previous)
			many := instance(t, define(t, c.name, c.many), c.pod, uint32(index), previous)
			if diff := cmp.Diff(few, many); diff != "" {
				t.Errorf("%s-%d of %s (-few +many):\n%s", c.pod, index, c.name, diff)
			}
		}
	}
}

// One that begins alone although there are others would share their name and not
// their data.
func TestOnlyTheFirstInstanceBeginsAlone(t *testing.T) {
	t.Parallel()
	for name, alone := range map[string]string{"kafka": "--standalone", "zookeeper": "start.sh found"} {
		for _, c := range []struct {
			index    uint32
			previous string
			count    int
			want     bool
		}{
			{0, "", 3, true},
			{1, "", 3, false},
			{0, "10.0.0.9", 3, false}, // replaced
			{0, "10.0.0.9", 1, true},  // replaced, and there is no other
		} {
			pod, options := "node", fmt.Sprintf(`{"nodes": {"count": %d}}`, c.count)
			if name == "kafka" {
				pod, options = "broker", fmt.Sprintf(`{"brokers": {"count": %d}}`, c.count)
			}
			cmd := instance(t, define(t, name, options), pod, c.index, c.previous).Pod.Containers[0].Cmd
			if strings.Contains(cmd, alone) != c.want {
				t.Errorf("%s: number %d of %d, previously %q, begins alone: %v, want %v", name, c.index, c.count, c.previous, !c.want, c.want)
			}
		}
	}
}

// A seed joins without the data that it is to keep.
func TestCassandraNodeIsNoSeedOfItsOwnUntilItHasJoined(t *testing.T) {
	t.Parallel()
	d := define(t, "cassandra", "")
	for _, c := range []struct {
		index    uint32
		previous string
		seeds    string
	}{
		{0, "", ""}, // creates the ring
		{0, "10.0.0.9", "node-1.cassandra.dcos,node-2.cassandra.dcos,"},
		{1, "", "node-0.cassandra.dcos,node-2.cassandra.dcos,"},
		{3, "", "node-0.cassandra.dcos,node-1.cassandra.dcos,node-2.cassandra.dcos,"},
	} {
		_, after, _ := strings.Cut(instance(t, d, "node", c.index, c.previous).Pod.Containers[0].Cmd, "seeds: .*/- seeds: ")
		if seeds, _, _ := strings.Cut(after, "/"); seeds != c.seeds {
			t.Errorf("node-%d, previously %q, joins with the seeds %q, want %q", c.index, c.previous, seeds, c.seeds)
		}
	}
	single := instance(t, define(t, "cassandra", `{"nodes": {"count": 1}}`), "node", 0, "10.0.0.9")
	if text, err := json.Marshal(single.Pod.Containers[0]); err != nil || strings.Contains(string(text), "10.0.0.9") {
		t.Errorf("the only node wants to replace one that nobody knows: %s, %v", text, err)
	}
}

// The command line computes the memory that a heap needs; see withHeap in pkg/cli.
func TestSparkLeavesEachHeapTheMemoryThatJavaNeedsBesides(t *testing.T) {
	t.Parallel()
	for mem, heap := range map[int]int{1024: 512, 1536: 1024, 2800: 2048, 10480: 8192} {
		d := define(t, "spark", fmt.Sprintf(`{"job": {"file": "local:/x.py"}, "driver": {"mem": %d}, "workers": {"mem": %d}}`, mem, mem))
		text, err := json.Marshal([]dcos.App{instance(t, d, "driver", 0, ""), instance(t, d, "worker", 0, "")})
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"-Xmx%dm -Dlevel=warn", "spark.executor.memory=%dm", "--memory %dm"} {
			if want = fmt.Sprintf(want, heap); !strings.Contains(string(text), want) {
				t.Errorf("with %d MiB there is no %q in %s", mem, want, text)
			}
		}
		if d.Driver != "driver" {
			t.Errorf("the job ends with %q", d.Driver)
		}
		// The command line shows the first port as the address of Spark's pages.
		if ports := instance(t, d, "driver", 0, "").Pod.Containers[0].Endpoints; ports[0].Name != "ui" {
			t.Errorf("the first port of the driver is %q", ports[0].Name)
		}
	}
}

func TestOptionsThatAreSaidToBeFinalAreFixed(t *testing.T) {
	t.Parallel()
	type schema struct {
		Description string
		Properties  map[string]schema
	}
	for _, p := range load(t).Search("") {
		if p.Service == "" {
			continue
		}
		var spec struct{ Fixed []string }
		var options schema
		if err := errors.Join(yaml.Unmarshal([]byte(p.Service), &spec), json.Unmarshal(p.Config, &options)); err != nil {
			t.Fatal(err)
		}
		for section, s := range options.Properties {
			for name, o := range s.Properties {
				if fixed := slices.Contains(spec.Fixed, section+"."+name); fixed != strings.Contains(o.Description, "Cannot be changed later") {
					t.Errorf("%s: %s.%s is described as %q, but fixed is %v", p.Name, section, name, o.Description, fixed)
				}
			}
		}
	}
}

// A service of an earlier release must be able to go on with its options and volumes.
func TestEveryReleaseOfAServiceUpdatesToTheNewest(t *testing.T) {
	t.Parallel()
	all := load(t)
	for _, newest := range all.Search("") {
		releases := all.Versions(newest.Name)
		for _, p := range releases[1:] {
			if p.Version == newest.Version {
				t.Errorf("%s: releases %d and %d have the version %s, so no update can choose between them", p.Name, p.Release, newest.Release, p.Version)
			}
			if p.Service == "" {
				continue
			}
			options, _, err := p.Options(nil)
			if err != nil {
				t.Fatal(err)
			}
			old, err := service.Open(&dcos.ServiceConfig{Service: dcos.AppID("/" + p.Name), Spec: p.Service, Scripts: p.Scripts, Options: options})
			if err != nil {
				t.Fatal(err)
			}
			now := define(t, p.Name, string(options))
			if err := errors.Join(old.Check(installed(old)), now.Check(installed(now))); err != nil {
				t.Errorf("%s with the defaults of %s: %v", p.Name, p.Version, err)
			}
			for _, pod := range old.Pods {
				if diff := cmp.Diff(instance(t, old, pod.Name, 0, "").Pod.Volumes, instance(t, now, pod.Name, 0, "").Pod.Volumes); diff != "" {
					t.Errorf("%s: the volumes of %s (-%s +%s):\n%s", p.Name, pod.Name, p.Version, newest.Version, diff)
				}
			}
		}
	}
}
