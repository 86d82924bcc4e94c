package packages_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestOnlyTheFirstPostgresNodeCreatesADatabaseAndNoneRestartsForMore(t *testing.T) {
	t.Parallel()
	few, many := define(t, "postgres", `{"nodes": {"count": 1}}`), define(t, "postgres", `{"nodes": {"count": 5}}`)
	if diff := cmp.Diff(instance(t, few, "node", 0, ""), instance(t, many, "node", 0, "")); diff != "" {
		t.Error(diff)
	}
	for _, c := range []struct {
		index    uint32
		previous string
		first    bool
	}{{0, "", true}, {1, "", false}, {0, "10.0.0.9", false}} {
		files := instance(t, many, "node", c.index, c.previous).Pod.Containers[0].Files
		if !strings.Contains(fmt.Sprint(files), fmt.Sprint("first: ", c.first)) {
			t.Errorf("want %+v, got %v", c, files)
		}
	}
}

func TestPostgresRefusesOptionsByName(t *testing.T) {
	t.Parallel()
	for options, want := range map[string]string{
		`{"users": ["app", "dcos_keeper"]}`:                                    "reserved name dcos_keeper",
		`{"pg_hba": ["local all all reject"]}`:                                 "expected host",
		`{"pg_hba": ["host all all 10.0.0.0/33 reject"]}`:                      "expected host",
		`{"pg_hba": ["host all all all ldap a\ninclude b"]}`:                   "expected host",
		`{"pg_hba": ["host all +staff all reject"], "pooler": {"image": "i"}}`: "PgBouncer cannot apply",
		`{"databases": [{"name": "a", "owner": "app", "users": ["b"]}]}`:       `admits "b"`,
		`{"users": []}`: `has the owner "app"`,
		`{"databases": [{"name": "template1", "owner": "app"}]}`:                             "reserved name template1",
		`{"databases": [{"name": "a", "owner": "app"}, {"name": "a", "owner": "postgres"}]}`: "has a twice",
		`{"postgres": {"synchronous_standby_names": ""}}`:                                    "synchronous_standby_names is set by the service",
		`{"postgres": {"FSYNC": "off"}}`:                                                     `"FSYNC"`,
	} {
		d := define(t, "postgres", options)
		if err := d.Check(installed(d)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", options, err, want)
		}
	}
}

func TestPostgresHasMoreContainersAndPortsOnlyWithTheirOptions(t *testing.T) {
	t.Parallel()
	for options, want := range map[string][2]int{
		`{}`: {1, 2}, `{"upgrade": {"from_image": "i"}}`: {2, 2}, `{"pooler": {"image": "i"}, "pg_hba": ["host all a,b ::/0 reject"]}`: {2, 3},
	} {
		d := define(t, "postgres", options)
		a := instance(t, d, "node", 0, "")
		if got, err := [2]int{len(a.Pod.Containers), len(a.Ports)}, d.Check(installed(d)); got != want || err != nil {
			t.Errorf("%s: got %v, %v, want %v", options, got, err, want)
		}
	}
}
