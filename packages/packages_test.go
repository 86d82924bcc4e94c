package packages_test

import (
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/dcos-go/dcos/packages"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/resource"
)

var bundled = sync.OnceValues(func() (*catalog.Catalog, error) { return catalog.Load(packages.Source, packages.Files()) })

func load(t *testing.T) *catalog.Catalog {
	t.Helper()
	c, err := bundled()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestEveryBundledPackageRendersToAValidApp(t *testing.T) {
	t.Parallel()
	found := load(t).Search("")
	if len(found) < 5 {
		t.Fatalf("%d packages, want at least hello-world, memcached, nginx, postgresql and redis", len(found))
	}
	for _, p := range found {
		if p.IsService(nil) {
			continue // see services_test.go
		}
		id := "/" + p.Name
		if p.Name == "buildkit" { // it has no address
			id = "/dcos/buildkit"
		} else if !strings.HasPrefix(p.PostInstall, "To see its address: dcos task list") {
			t.Errorf("%s: the notes after the installation are %q", p.Name, p.PostInstall)
		}
		doc, err := p.Render(packages.Source, nil, "")
		if err != nil {
			t.Errorf("%s: %v", p.Name, err)
			continue
		}
		a, err := app.Parse(doc)
		if err != nil {
			t.Errorf("%s: %v\n%s", p.Name, err, doc)
			continue
		}
		if string(a.ID) != id || a.Labels["DCOS_PACKAGE_NAME"] != p.Name || a.RequirePorts {
			t.Errorf("%s: id %s, labels %v, ports required: %v", p.Name, a.ID, a.Labels, a.RequirePorts)
		}
	}
}

func TestAFixedPortIsRequiredOfTheMachine(t *testing.T) {
	t.Parallel()
	c := load(t)
	for name, options := range map[string]string{
		"hello-world": `{"hello":{"port":8123,"fixed_port":true}}`,
		"memcached":   `{"memcached":{"port":8123,"fixed_port":true}}`,
		"nginx":       `{"nginx":{"port":8123,"fixed_port":true}}`,
		"postgresql":  `{"postgresql":{"port":8123,"fixed_port":true}}`,
		"redis":       `{"redis":{"port":8123,"fixed_port":true}}`,
	} {
		p, err := c.Get(name, "")
		if err != nil {
			t.Fatal(err)
		}
		doc, err := p.Render(packages.Source, []byte(options), "/x")
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		a, err := app.Parse(doc)
		if err != nil {
			t.Fatalf("%s: %v\n%s", name, err, doc)
		}
		if !a.RequirePorts || a.Ports[0].Port != 8123 || a.ID != "/x" {
			t.Errorf("%s: id %s, ports %v, required %v", name, a.ID, a.Ports, a.RequirePorts)
		}
	}
}

func TestNginxShowsADirectoryOfTheMachineOrItsOwnPage(t *testing.T) {
	t.Parallel()
	p, err := load(t).Get("nginx", "")
	if err != nil {
		t.Fatal(err)
	}
	for options, want := range map[string]dcos.VolumeMount{
		`{}`: {SandboxPath: "html"},
		`{"content": {"host_path": "/srv/www"}, "nginx": {"server": "location /x {\n  return 200 \"$uri\";\n}"}}`: {HostPath: "/srv/www"},
	} {
		doc, err := p.Render(packages.Source, []byte(options), "")
		if err != nil {
			t.Fatal(err)
		}
		a, err := app.Parse(doc)
		if err != nil {
			t.Fatalf("%v\n%s", err, doc)
		}
		want.ContainerPath, want.ReadOnly = "/usr/share/nginx/html", true
		if v := a.Container.Volumes; len(v) != 1 || v[0] != want {
			t.Errorf("%s: volumes %+v, want %+v", options, v, want)
		}
		if want.HostPath != "" && a.Env["NGINX_SERVER"] != "location /x {\n  return 200 \"$uri\";\n}" {
			t.Errorf("the lines for the server block are %q", a.Env["NGINX_SERVER"])
		}
	}
	for _, bad := range []string{`{"content": {"host_path": "srv/www"}}`, `{"content": {"host_path": "/"}}`} {
		if _, err := p.Render(packages.Source, []byte(bad), ""); !errors.As(err, new(*catalog.SchemaMismatch)) {
			t.Errorf("%s was accepted, or the error is another: %v", bad, err)
		}
	}
}

func TestPostgreSQLKeepsItsDataOnAVolumeAndTakesNoPasswordThatIsCode(t *testing.T) {
	t.Parallel()
	p, err := load(t).Get("postgresql", "")
	if err != nil {
		t.Fatal(err)
	}
	doc, err := p.Render(packages.Source, []byte(`{"volume": {"size": 2048}}`), "")
	if err != nil {
		t.Fatal(err)
	}
	a, err := app.Parse(doc)
	if err != nil {
		t.Fatalf("%v\n%s", err, doc)
	}
	if v := a.Persistent(); a.Instances != 1 || !a.StopFirst() || len(v) != 1 || v[0].Persistent.Size != resource.Whole(2048) {
		t.Errorf("%d instances, volumes %+v", a.Instances, v)
	}
	for _, bad := range []string{`'; drop table t; --`, `$(id)`, "a\\nb", `"`} {
		options, err := json.Marshal(map[string]any{"postgresql": map[string]any{"password": bad}})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := p.Render(packages.Source, options, ""); !errors.As(err, new(*catalog.SchemaMismatch)) {
			t.Errorf("password %q was accepted, or the error is another: %v", bad, err)
		}
	}
}
