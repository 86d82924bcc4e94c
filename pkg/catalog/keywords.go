package catalog

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/input"
)

// keywords maps the keywords of JSON Schema that check something to the first draft in
// which they do so here.
var keywords = func() map[string]int {
	out := map[string]int{}
	for draft, names := range map[int]string{
		4: "$ref type enum format allOf anyOf oneOf not properties patternProperties additionalProperties propertyNames required dependencies " +
			"minProperties maxProperties items additionalItems minItems maxItems uniqueItems minLength maxLength pattern " +
			"minimum maximum exclusiveMinimum exclusiveMaximum multipleOf",
		6:    "const contains",
		7:    "if then else",
		2019: "dependentRequired dependentSchemas minContains maxContains unevaluatedItems unevaluatedProperties $recursiveRef",
		2020: "prefixItems $dynamicRef",
	} {
		for name := range strings.FieldsSeq(names) {
			out[name] = draft
		}
	}
	return out
}()

// annotations are the keywords that are not meant to check anything.
var annotations = strings.Fields("$schema id $id $anchor $comment title description default examples media definitions $defs deprecated readOnly writeOnly")

// typeOf maps keywords to the only type of value that they check.
var typeOf = map[string]string{
	"pattern": "string", "minLength": "string", "maxLength": "string",
	"minimum": "number", "maximum": "number", "multipleOf": "number",
	"items": "array", "minItems": "array", "maxItems": "array", "uniqueItems": "array",
	"properties": "object", "required": "object", "additionalProperties": "object", "propertyNames": "object", "patternProperties": "object",
}

// eachSchema calls f for a schema and for all schemas within it, in a fixed order.
func eachSchema(v any, at string, f func(at string, part map[string]any)) {
	if list, ok := v.([]any); ok {
		for i, e := range list {
			eachSchema(e, at+"/"+strconv.Itoa(i), f)
		}
	}
	part, ok := v.(map[string]any)
	if !ok {
		return
	}
	f(at, part)
	for _, key := range slices.Sorted(maps.Keys(part)) {
		switch key {
		case "properties", "patternProperties", "dependencies", "dependentSchemas", "definitions", "$defs":
			named, _ := part[key].(map[string]any)
			for _, name := range slices.Sorted(maps.Keys(named)) {
				eachSchema(named[name], at+"/"+key+"/"+cut(name), f)
			}
		case "allOf", "anyOf", "oneOf", "not", "if", "then", "else", "additionalProperties", "propertyNames", "unevaluatedProperties",
			"items", "prefixItems", "additionalItems", "contains", "unevaluatedItems":
			eachSchema(part[key], at+"/"+key, f)
		}
	}
}

// idleKeywords names the keywords of the schema that have no effect.
func (s *schema) idleKeywords() (out []string) {
	eachSchema(s.doc, "", func(at string, part map[string]any) {
		for _, key := range slices.Sorted(maps.Keys(part)) {
			if len(out) == maxFindings || slices.Contains(annotations, key) {
				continue
			}
			if why := s.whyIdle(part, key); why != "" {
				out = append(out, fmt.Sprintf("config.json: %s/%s has no effect: %s", at, cut(key), why))
			}
		}
	})
	return out
}

// formats are the values of the keyword format that the library checks.
var formats = strings.Fields("regex json-pointer relative-json-pointer uuid duration period ipv4 ipv6 hostname email date time date-time " +
	"uri iri uri-reference iri-reference uri-template semver")

// whyIdle returns why a keyword of a part has no effect, or "" if it has one.
func (s *schema) whyIdle(part map[string]any, key string) string {
	has, _ := part["type"].(string)
	format, _ := part["format"].(string)
	switch since, only := keywords[key], typeOf[key]; {
	case since == 0:
		if near := input.Nearest(key, append(slices.Sorted(maps.Keys(keywords)), annotations...)); near != "" {
			return fmt.Sprintf("it is no keyword of JSON Schema, did you mean %q?", near)
		}
		return "it is no keyword of JSON Schema"
	case since > s.draft:
		return fmt.Sprintf("it belongs to draft %d of JSON Schema, and this is draft %d; $schema chooses the draft", since, s.draft)
	case part["$ref"] != nil && key != "$ref" && s.draft < 2019:
		return "$ref replaces everything beside it; put both into allOf"
	case only != "" && has != "" && only != strings.Replace(has, "integer", "number", 1):
		return fmt.Sprintf("it is for the type %s, and the type is %s", only, has)
	case key == "format" && s.draft >= 2019:
		return fmt.Sprintf("draft %d of JSON Schema does not check formats; use pattern", s.draft)
	case key == "format" && !slices.Contains(formats, format):
		return fmt.Sprintf("the format %q is unknown; use pattern", cut(format))
	}
	return ""
}

// splitPointer returns the names in a JSON pointer that is part of a URL.
func splitPointer(pointer string) []string {
	names := strings.Split(pointer, "/")[1:]
	for i, name := range names {
		if plain, err := url.PathUnescape(name); err == nil {
			name = plain
		}
		names[i] = strings.ReplaceAll(strings.ReplaceAll(name, "~1", "/"), "~0", "~")
	}
	return names
}
