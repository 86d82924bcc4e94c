package catalog

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// times returns n copies of an element, separated by commas.
func times(n int, element string) string {
	return strings.TrimSuffix(strings.Repeat(element+",", n), ",")
}

func TestTemplatesHaveABound(t *testing.T) {
	t.Parallel()
	options := `{"text":"` + strings.Repeat("x", 100_000) + `","list":[` + times(100, `"a"`) + `]}`
	for template, want := range map[string]string{
		strings.Repeat("{{#list}}", 6) + strings.Repeat("{{/list}}", 6):     "steps",
		"{{#list}}{{text}}{{/list}}":                                        "MiB",
		strings.Repeat("{{#text}}", 99) + strings.Repeat("{{/text}}", 99):   "within each other",
		"{{=< >=}}\n<=" + strings.Repeat("a", 9999) + " b=>":                "line 2: a tag has",
		`{"id":"{{` + strings.Repeat("service.", 99) + `name}}","cmd":"x"}`: "a tag has",
	} {
		_, err := sample(template).Render("here", []byte(options), "")
		if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: %v, want an error with %q", template, err, want)
		}
	}
}

func TestTemplatesCannotReadFiles(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "private")
	if err := os.WriteFile(file, []byte("hidden"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, template := range []string{`{"cmd":"{{> ` + file + `}}"}`, `{{=[ ]=}}{"cmd":"[> ` + file + `]"}`} {
		doc, err := sample(template).Render("here", nil, "")
		if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "cannot include other files") {
			t.Errorf("%s: %s, %v", template, doc, err)
		}
	}
}

// doubling returns a schema that applies its last definition 2^40 times.
func doubling(keyword, last string) string {
	var b strings.Builder
	for i := range 40 {
		fmt.Fprintf(&b, `"d%d":{"%s":[{"$ref":"#/definitions/d%d"},{"$ref":"#/definitions/d%[3]d"}]},`, i, keyword, i+1)
	}
	return `{"not":{"$ref":"#/definitions/d0"},"definitions":{` + b.String() + `"d40":` + last + `}}`
}

func TestSchemasHaveABound(t *testing.T) {
	t.Parallel()
	option := func(schema string) string { return `{"properties":{"a":` + schema + `}}` }
	for name, tt := range map[string]struct{ config, options, want string }{
		"references that pass": {doubling("allOf", `{"type":"object"}`), `{}`, "too many steps"},
		"references that fail": {doubling("anyOf", `{"type":"string"}`), `{}`, "too many steps"},
		"a circle":             {`{"allOf":[{"$ref":"#"}]}`, `{}`, "circle"},
		"a large pattern":      {option(`{"pattern":"` + strings.Repeat("a{1000}", 9) + `"}`), `{}`, "repetitions"},
		"many patterns":        {`{"allOf":[` + times(999, `{"pattern":"a{1000}b{1000}"}`) + `]}`, `{}`, "too large together"},
		"a long match":         {option(`{"pattern":"[ab]{1000}c"}`), `{"a":"` + strings.Repeat("a", 900_000) + `"}`, "too many steps"},
		"a long enum":          {`{"$schema":"http://json-schema.org/draft-07/schema#","additionalProperties":{"items":{"enum":[` + numbers(9999) + `]}}}`, `{"a":[` + times(99_999, "-1") + `]}`, "too many steps"},
		"many parts":           {`{"allOf":[` + times(99_999, `{}`) + `]}`, `{}`, "parts"},
		"a huge option":        {option(`{"type":"number","minimum":1}`), `{"a":"1e99999999"}`, "too many digits"},
		"a huge limit":         {option(`{"multipleOf":1e-999999}`), `{"a":1}`, "too many digits"},
		"deep options":         {`{}`, `{"a":` + strings.Repeat("[", 999) + strings.Repeat("]", 999) + `}`, "nested"},
	} {
		p := sample("{}")
		p.Config = []byte(tt.config)
		if _, _, err := p.Options([]byte(tt.options)); !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %.300v, want an error with %q", name, err, tt.want)
		}
	}
}

func numbers(n int) string {
	all := make([]string, n)
	for i := range all {
		all[i] = fmt.Sprint(i)
	}
	return strings.Join(all, ",")
}

func TestWorkEndsWithItsRequest(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	p := sample(`{"id":"a"}`).Until(ctx.Err)
	if _, _, err := p.Options(nil); !errors.Is(err, context.Canceled) {
		t.Errorf("schema: %v", err)
	}
	p.Config = nil
	if _, err := p.Render("here", nil, ""); !errors.Is(err, context.Canceled) {
		t.Errorf("template: %v", err)
	}
}

func TestARepositoryHasABoundedNumberOfReleases(t *testing.T) {
	t.Parallel()
	_, _, err := ReadDocument("here", strings.NewReader(`{"packages":[`+times(maxReleases+1, "0")+`]}`))
	if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "releases") {
		t.Error(err)
	}
}

func FuzzSchema(f *testing.F) {
	f.Add(config, `{"list":["a"]}`)
	f.Add(`{"propertyNames":{"not":{"enum":["a"]}},"anyOf":[{"$ref":"#"},{"required":["b"]}]}`, `{"a":1}`)
	f.Fuzz(func(t *testing.T, config, options string) {
		p := sample("{}")
		p.Config = []byte(config)
		if _, _, err := p.Options([]byte(options)); err != nil && !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("schema %q with options %q: %v", config, options, err)
		}
		if n := len(p.Warnings()); n > maxFindings {
			t.Errorf("%d warnings", n)
		}
	})
}
