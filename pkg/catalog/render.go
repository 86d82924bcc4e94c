package catalog

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
)

// ErrNoTemplate is the error for a package that has nothing to run on the
// cluster.
var ErrNoTemplate = fmt.Errorf("%w: the package has no app template", dcos.ErrInvalid)

// Render returns a package's app definition in Marathon's JSON. options is the
// user's JSON object and may be empty. appID, if not empty, replaces the
// template's id. source is stored in a label.
func (p *Package) Render(source string, options []byte, appID string) ([]byte, error) {
	if p.Marathon == nil {
		return nil, ErrNoTemplate
	}
	merged, user, err := p.options(options)
	if err != nil {
		return nil, err
	}
	if p.Resource != nil {
		var resource any
		err := decodeNumbers(p.Resource, &resource)
		if err = cmp.Or(err, checkValue(resource, 0)); err != nil {
			return nil, p.invalid("resource.json", err)
		}
		// Options may be called resource too. Those of the package win.
		merged = MergeOptions(merged, map[string]any{"resource": resource})
	}
	text, err := p.fill(merged)
	if err != nil {
		return nil, p.about("marathon.json.mustache", err)
	}
	var app map[string]any
	if err := decodeNumbers(text, &app); err != nil {
		return nil, p.invalid("marathon.json.mustache with the options filled in", errors.New(input.Explain(text, err)))
	}
	if app == nil {
		return nil, p.invalid("marathon.json.mustache", errors.New("got null, expected an object"))
	}
	if err := p.useSecrets(app); err != nil {
		return nil, err
	}
	if appID != "" {
		app["id"] = appID
	}
	labels, _ := app["labels"].(map[string]any)
	if labels == nil {
		labels = map[string]any{}
	}
	maps.Copy(labels, p.labels(source, user))
	app["labels"] = labels
	return json.Marshal(app)
}

// options returns the schema's defaults overridden by the user's options, after
// checking them against the schema. user is the user's document as it is
// stored.
func (p *Package) options(options []byte) (merged map[string]any, user []byte, err error) {
	user = []byte("{}")
	given := map[string]any{}
	if len(bytes.TrimSpace(options)) > 0 {
		if len(options) > maxDocument {
			return nil, nil, fmt.Errorf("%w: options of %d bytes, expected at most %d", dcos.ErrInvalid, len(options), maxDocument)
		}
		if err := decodeNumbers(options, &given); err != nil {
			return nil, nil, fmt.Errorf("%w: options: %s", dcos.ErrInvalid, input.Explain(options, err))
		}
		if given == nil {
			return nil, nil, fmt.Errorf("%w: options: got null, expected an object", dcos.ErrInvalid)
		}
		var compact bytes.Buffer
		if err := json.Compact(&compact, options); err != nil {
			return nil, nil, fmt.Errorf("%w: options: %w", dcos.ErrInvalid, err)
		}
		user = compact.Bytes()
	}
	if p.Config == nil {
		if len(given) > 0 {
			return nil, nil, fmt.Errorf("%w: package %s takes no options", dcos.ErrInvalid, p.Name)
		}
		return given, user, nil
	}
	s, err := p.schema()
	if err != nil {
		return nil, nil, err
	}
	unquote(s.doc, given)
	if err := checkValue(given, 0); err != nil {
		return nil, nil, fmt.Errorf("%w: options: %w", dcos.ErrInvalid, err)
	}
	marked, err := markSecrets(s.doc, given, "")
	if err != nil {
		return nil, nil, err
	}
	merged = MergeOptions(defaults(s.doc), given)
	addGroups(s.doc, merged)
	err = s.validate(merged)
	if mismatch, ok := errors.AsType[*SchemaMismatch](err); ok {
		hideSecrets(s.doc, mismatch)
		err = mismatch.excuse(marked)
	} else if err != nil {
		err = p.about("config.json", err)
	}
	return merged, user, err
}

// invalid returns the error for a mistake in one of the package's files.
func (p *Package) invalid(file string, err error) error {
	return fmt.Errorf("%w: package %s: %s: %w", dcos.ErrInvalid, p.Name, file, err)
}

// about adds the package and its file to an error, which keeps its kind.
func (p *Package) about(file string, err error) error {
	if text, ok := strings.CutPrefix(err.Error(), dcos.ErrInvalid.Error()+": "); ok {
		return p.invalid(file, errors.New(text))
	}
	return fmt.Errorf("package %s: %s: %w", p.Name, file, err)
}

// addGroups adds the required groups of options that are missing because none of their
// options has a default, as DC/OS' page does.
func addGroups(schema, options map[string]any) {
	properties, _ := schema["properties"].(map[string]any)
	required, _ := schema["required"].([]any)
	for _, e := range required {
		name, _ := e.(string)
		property, _ := properties[name].(map[string]any)
		if _, given := options[name]; !given && property["type"] == "object" && property["properties"] != nil {
			options[name] = map[string]any{}
		}
	}
	for name, v := range options {
		property, _ := properties[name].(map[string]any)
		if group, ok := v.(map[string]any); ok && property != nil {
			addGroups(property, group)
		}
	}
}

// defaults returns the default of each property in a schema, or else the
// defaults of its own properties.
func defaults(schema map[string]any) map[string]any {
	out := map[string]any{}
	properties, _ := schema["properties"].(map[string]any)
	for name, raw := range properties {
		property, ok := raw.(map[string]any)
		if !ok {
			continue
		}
		if d, ok := property["default"]; ok {
			out[name] = d
		} else if nested := defaults(property); len(nested) > 0 {
			out[name] = nested
		}
	}
	return out
}

// unquote converts numbers and booleans given as strings to the type that the
// schema wants.
func unquote(schema, v any) any {
	wanted, _ := schema.(map[string]any)
	switch v := v.(type) {
	case map[string]any:
		properties, _ := wanted["properties"].(map[string]any)
		for name, e := range v {
			v[name] = unquote(properties[name], e)
		}
	case []any:
		for i, e := range v {
			v[i] = unquote(wanted["items"], e)
		}
	case string:
		switch wanted["type"] {
		case "number", "integer":
			if n, ok := input.Number(v); ok {
				return n
			}
		case "boolean":
			if b, ok := input.Bool(v); ok {
				return b
			}
		}
	}
	return v
}

// MergeOptions merges over into base: objects are merged, everything else is
// replaced.
func MergeOptions(base, over map[string]any) map[string]any {
	out := maps.Clone(base)
	if out == nil {
		out = map[string]any{}
	}
	for k, v := range over {
		a, ok1 := out[k].(map[string]any)
		b, ok2 := v.(map[string]any)
		if ok1 && ok2 {
			v = MergeOptions(a, b)
		}
		out[k] = v
	}
	return out
}

// decodeNumbers decodes a single JSON document and keeps the notation of
// numbers.
func decodeNumbers(doc []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(doc))
	d.UseNumber()
	if err := d.Decode(into); err != nil {
		return err
	}
	if d.More() {
		return errors.New("data after the end of the document")
	}
	return nil
}

// labels returns the five labels that Cosmos sets on every app.
func (p *Package) labels(source string, options []byte) map[string]any {
	return map[string]any{
		"DCOS_PACKAGE_NAME":       p.Name,
		"DCOS_PACKAGE_VERSION":    p.Version,
		"DCOS_PACKAGE_SOURCE":     source,
		"DCOS_PACKAGE_OPTIONS":    base64.StdEncoding.EncodeToString(options),
		"DCOS_PACKAGE_DEFINITION": p.definitionLabel(),
	}
}

func (p *Package) definitionLabel() string {
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	if _, err := w.Write(p.Definition()); err != nil {
		panic("catalog: gzip into memory: " + err.Error())
	}
	if err := w.Close(); err != nil {
		panic("catalog: gzip into memory: " + err.Error())
	}
	major, _, _ := strings.Cut(p.PackagingVersion, ".")
	doc, err := json.Marshal(map[string]any{
		"metadata": map[string]string{
			"Content-Type":     "application/vnd.dcos.universe.package+json;charset=utf-8;version=v" + major,
			"Content-Encoding": "gzip",
		},
		"data": zipped.Bytes(),
	})
	if err != nil {
		panic("catalog: encode definition: " + err.Error())
	}
	return base64.StdEncoding.EncodeToString(doc)
}
