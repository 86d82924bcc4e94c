package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/lazy"
)

// The limits of a schema. The largest one of Universe describes about 500 options.
const (
	maxParts      = 5000 // objects and booleans in it, of which each can be a schema
	maxReferences = 500
	maxPatterns   = 500_000 // the sizes of all patterns together, see input.Regexp
	// maxWork bounds a validation. A step of a pattern costs 1, and the application of
	// a schema to a value costs visit.
	maxWork = 200_000_000
	visit   = 1000
)

// schemaURL is the name of a schema for the library.
const schemaURL = "package:///config.json"

// schema is the compiled schema of a package's options. It validates once.
type schema struct {
	doc   map[string]any
	draft int
	root  *jsonschema.Schema
	parts map[string]*jsonschema.Schema // by location
	sizes map[string]int                // of the patterns
	work  budget
}

// noLoader prevents schemas from referring to files or URLs.
type noLoader struct{}

// Load always returns an error.
func (noLoader) Load(url string) (any, error) {
	return nil, fmt.Errorf("a schema may not refer to %s", url)
}

func (p *Package) schema() (*schema, error) {
	s := &schema{parts: map[string]*jsonschema.Schema{}, sizes: map[string]int{}, work: budget{left: maxWork, stop: p.stop, spent: fmt.Errorf(
		"%w: checking the options takes too many steps: use fewer references, alternatives and patterns, or smaller options", dcos.ErrInvalid)}}
	if err := decodeNumbers(p.Config, &s.doc); err != nil {
		return nil, p.invalid("config.json", errors.New(input.Explain(p.Config, err)))
	}
	if err := s.compile(); err != nil {
		return nil, p.invalid("config.json", err)
	}
	return s, nil
}

func (s *schema) compile() error {
	if err := checkValue(s.doc, 0); err != nil {
		return err
	}
	var n census
	switch n.add(s.doc); {
	case n.parts > maxParts:
		return fmt.Errorf("it has %d parts, expected at most %d", n.parts, maxParts)
	case n.references > maxReferences:
		return fmt.Errorf("it has %d references, expected at most %d", n.references, maxReferences)
	case n.dynamic:
		return errors.New("$dynamicAnchor and $recursiveAnchor are not supported: use $ref")
	}
	// Packages of Universe use id for links to manuals, the same one for many options.
	ids := map[string]bool{}
	eachSchema(s.doc, "", func(_ string, part map[string]any) {
		if id, ok := part["id"].(string); ok {
			if ids[id] || n.references == 0 {
				delete(part, "id")
			}
			ids[id] = true
		}
	})
	lazy.InitJSONSchema()
	c := jsonschema.NewCompiler()
	c.DefaultDraft(jsonschema.Draft4)
	c.UseLoader(noLoader{})
	c.UseRegexpEngine(s.patterns())
	err := c.AddResource(schemaURL, s.doc)
	if err == nil {
		s.root, err = c.Compile(schemaURL)
	}
	if err == nil {
		s.draft = s.root.DraftVersion
		err = s.prepare(c, s.root)
	}
	return notASchema(err)
}

// census counts what makes a schema expensive. It looks at every value, because a
// reference can make a schema of any.
type census struct {
	parts, references int
	dynamic           bool
}

func (c *census) add(v any) {
	switch v := v.(type) {
	case []any:
		for _, e := range v {
			if _, ok := e.(bool); ok {
				c.parts++
			}
			c.add(e)
		}
	case map[string]any:
		c.parts++
		for name, e := range v {
			if _, ok := e.(bool); ok {
				c.parts++
			}
			if _, ok := e.(string); ok && (name == "$ref" || name == "$dynamicRef" || name == "$recursiveRef") {
				c.references++
			}
			c.dynamic = c.dynamic || name == "$dynamicAnchor" || name == "$recursiveAnchor"
			c.add(e)
		}
	}
}

// patterns returns a function that compiles the patterns of the schema, and options
// of the format regex.
func (s *schema) patterns() jsonschema.RegexpEngine {
	left := maxPatterns
	return func(expr string) (jsonschema.Regexp, error) {
		if left < 0 {
			return nil, errors.New("the patterns are too large together")
		}
		// A class such as \pL is three bytes here, and kilobytes when it is compiled.
		left -= len(expr) + 100*strings.Count(strings.ToLower(expr), `\p`)
		re, size, err := input.Regexp(expr)
		if err != nil {
			return nil, err
		}
		s.sizes[expr], left = size, left-size
		return re, nil
	}
}

// prepare puts a part of the schema, and all that it leads to, under the budget. The
// library has no such thing, but it checks a part's format before it follows the part
// anywhere, and goes no further if that fails.
func (s *schema) prepare(c *jsonschema.Compiler, part *jsonschema.Schema) error {
	if part == nil || s.parts[part.Location] != nil {
		return nil
	}
	s.parts[part.Location] = part
	// Draft 4 has no propertyNames, but packages rely on it to keep text out of scripts.
	if names := part.PropertyNames; names == nil && part.Ref == nil && s.source(part)["propertyNames"] != nil {
		var err error
		if part.PropertyNames, err = c.Compile(part.Location + "/propertyNames"); err != nil {
			return err
		}
	}
	same, below := partsOf(part)
	for _, next := range slices.Concat(same, below) {
		if err := s.prepare(c, next); err != nil {
			return err
		}
	}
	if part.PropertyNames != nil {
		part.Extensions, part.PropertyNames = append(part.Extensions, nameRule{part.PropertyNames}), nil
	}
	s.meter(part, int64(len(same)))
	return nil
}

// meter makes a part pay for its work before it does it. branches is the number of
// other parts that it applies to the same value.
func (s *schema) meter(part *jsonschema.Schema, branches int64) {
	fixed := visit*(1+branches) + 10*int64(len(part.Required)+len(part.Dependencies)+len(part.DependentRequired))
	perByte, perElement := int64(1), visit*int64(1+len(part.PatternProperties))
	if part.Pattern != nil {
		perByte += int64(s.sizes[part.Pattern.String()])
	}
	for re := range part.PatternProperties {
		perByte += int64(s.sizes[re.String()])
	}
	if part.Enum != nil || part.Const != nil { // they would come before the format
		values, bytes := measure([]any{s.source(part)["enum"], s.source(part)["const"]})
		fixed += 100*values + bytes
		part.AllOf = append(part.AllOf, &jsonschema.Schema{Location: part.Location, DraftVersion: part.DraftVersion, Enum: part.Enum, Const: part.Const})
		part.Enum, part.Const = nil, nil
	}
	own := cmp.Or(part.Format, &jsonschema.Format{Validate: func(any) error { return nil }})
	part.Format = &jsonschema.Format{Name: own.Name, Validate: func(v any) error {
		if s.work.err != nil {
			return s.work.err
		}
		values, bytes := measure(v)
		if err := s.work.spend(fixed + 20*values + perByte*bytes + perElement*elements(v)); err != nil {
			return err
		}
		return own.Validate(v)
	}}
}

func elements(v any) int64 {
	list, _ := v.([]any)
	object, _ := v.(map[string]any)
	return int64(len(list) + len(object))
}

// partsOf returns the parts that a part applies to the same value, and those that it
// applies to the elements of the value.
func partsOf(p *jsonschema.Schema) (same, below []*jsonschema.Schema) {
	add := func(to *[]*jsonschema.Schema, all ...any) {
		for _, v := range all {
			if one, ok := v.(*jsonschema.Schema); ok && one != nil {
				*to = append(*to, one)
			} else if list, ok := v.([]*jsonschema.Schema); ok {
				*to = append(*to, list...)
			}
		}
	}
	add(&same, p.Ref, p.RecursiveRef, p.Not, p.If, p.Then, p.Else, p.AllOf, p.AnyOf, p.OneOf, slices.Collect(maps.Values(p.DependentSchemas)))
	add(&same, slices.Collect(maps.Values(p.Dependencies))...)
	if p.DynamicRef != nil {
		add(&same, p.DynamicRef.Ref)
	}
	add(&below, slices.Collect(maps.Values(p.Properties)), slices.Collect(maps.Values(p.PatternProperties)), p.AdditionalProperties, p.PropertyNames,
		p.UnevaluatedProperties, p.Items, p.AdditionalItems, p.PrefixItems, p.Items2020, p.Contains, p.UnevaluatedItems)
	return same, below
}

// source returns a part as it is written in the schema, or nil if it is from elsewhere.
func (s *schema) source(part *jsonschema.Schema) map[string]any {
	pointer, ok := strings.CutPrefix(part.Location, schemaURL+"#")
	if !ok {
		return nil
	}
	out, _ := valueAt(s.doc, splitPointer(pointer)).(map[string]any)
	return out
}

// valueAt returns the value at a path in decoded JSON, or nil.
func valueAt(v any, path []string) any {
	for _, name := range path {
		list, _ := v.([]any)
		object, _ := v.(map[string]any)
		if v = object[name]; list != nil {
			if i, err := strconv.Atoi(name); err == nil && i >= 0 && i < len(list) {
				v = list[i]
			}
		}
	}
	return v
}

// nameRule is propertyNames for all drafts.
type nameRule struct{ names *jsonschema.Schema }

// Validate implements jsonschema.SchemaExt.
func (r nameRule) Validate(c *jsonschema.ValidatorContext, v any) {
	object, _ := v.(map[string]any)
	for name := range object {
		if bad, ok := errors.AsType[*jsonschema.ValidationError](c.Validate(r.names, name, []string{name})); ok {
			c.AddErrors([]*jsonschema.ValidationError{bad}, &kind.PropertyNames{Property: name})
		}
	}
}

// validate returns a *SchemaMismatch if the options violate the schema.
func (s *schema) validate(options map[string]any) error {
	err := s.root.Validate(options)
	var bad *jsonschema.ValidationError
	switch {
	case s.work.err != nil: // the result means nothing, since "not" turns a failure into success
		return s.work.err
	case errors.As(err, &bad):
		return &SchemaMismatch{violations(bad, s.parts, options)}
	}
	return err
}
