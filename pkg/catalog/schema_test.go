package catalog

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/packages"
)

func TestReleasedPackagesRefuseOptionsInWords(t *testing.T) {
	t.Parallel()
	c, err := Load("bundled", packages.Files())
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ name, options, want string }{
		{"spark", `{"job":{"env":{"A;x":"1"}}}`, `/job/env: the name "A;x" is not allowed: expected text that matches ^[A-Za-z_][A-Za-z0-9_]*$`},
		{"kafka", `{"brokers":{"count":2}}`, "/brokers/count: 2 is not allowed (Number of brokers, each on a machine of its own: 1, or 3 and more)"},
		{"kafka", `{"brokers":{"mem":64}}`, "/brokers/mem: got 64, expected 640 or more"},
		{"kafka", `{"brokers":{"mem":"much"}}`, `/brokers/mem: got "much", expected a whole number`},
		{"kafka", `{"brokers":{"cpu":1}}`, `/brokers: unknown option "cpu", did you mean "cpus"?`},
	} {
		all := c.Versions(tt.name)
		_, _, err := all[len(all)-1].Options([]byte(tt.options))
		var mismatch *SchemaMismatch
		if !errors.As(err, &mismatch) || mismatch.list() != tt.want {
			t.Errorf("%s %s: %v, want %s", tt.name, tt.options, err, tt.want)
		}
	}
	for _, p := range c.packages {
		if w := p.Warnings(); w != nil {
			t.Errorf("%s, release %d: %q", p.Name, p.Release, w)
		}
	}
}

func TestWhatHasNoEffectInAPackageIsNamed(t *testing.T) {
	t.Parallel()
	p, err := Read(repo(map[string]string{
		"package.json": strings.Replace(meta("db", "1"), "{", `{"support":"none",`, 1),
		"config.json": `{"definitions":{"n":{"type":"integer"}},"properties":{"const":{"type":"string","default":"x","enum":["x"]},
			"a":{"const":1},"b":{"type":"integer","minimun":1,"maxLength":3},"c":{"$ref":"#/definitions/n","minimum":1},"d":{"format":"port"}}}`,
	}))
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		`package.json: unknown field "support" is ignored`,
		"config.json: /properties/a/const has no effect: it belongs to draft 6 of JSON Schema, and this is draft 4; $schema chooses the draft",
		"config.json: /properties/b/maxLength has no effect: it is for the type string, and the type is integer",
		`config.json: /properties/b/minimun has no effect: it is no keyword of JSON Schema, did you mean "minimum"?`,
		"config.json: /properties/c/minimum has no effect: $ref replaces everything beside it; put both into allOf",
		`config.json: /properties/d/format has no effect: the format "port" is unknown; use pattern`,
	}
	if d := cmp.Diff(want, p.Warnings()); d != "" {
		t.Errorf("warnings (-want +got):\n%s", d)
	}
}

func TestFormsOfUniverseAreTaken(t *testing.T) {
	t.Parallel()
	const link = `{"id":"https://docs.example.com/x","type":"integer"}`
	for name, tt := range map[string]struct{ config, template, want string }{
		"one link as the id of two options": {`{"properties":{"a":` + link + `,"b":` + link + `}}`, `{"mem":1}`, `"mem":1`},
		"the same beside a reference":       {`{"properties":{"a":` + link + `,"b":` + link + `,"c":{"$ref":"#/properties/a"}}}`, `{"mem":1}`, `"mem":1`},
		"options called resource": {
			`{"properties":{"resource":{"properties":{"mem":{"default":64}}}}}`,
			`{"cmd":"{{resource.mem}} {{resource.assets.container.docker.img}}"}`, `"cmd":"64 a/b:1"`,
		},
		"a required group without defaults": {`{"required":["pro"],"properties":{"pro":{"type":"object","properties":{"host":{}}}}}`, `{"mem":1}`, `"mem":1`},
	} {
		p := sample(tt.template)
		p.Config = []byte(tt.config)
		if doc, err := p.Render("here", nil, ""); err != nil || !strings.Contains(string(doc), tt.want) {
			t.Errorf("%s: %.80s, %v, want %s", name, doc, err, tt.want)
		}
	}
}
