package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
	"golang.org/x/text/language"
	"golang.org/x/text/message"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
)

// SchemaMismatch is the error for options that violate a package's schema.
type SchemaMismatch struct {
	Violations []dcos.FieldError
}

// Error lists every violation.
func (e *SchemaMismatch) Error() string {
	return "options do not match the package's schema: " + e.list()
}

func (e *SchemaMismatch) list() string {
	parts := make([]string, len(e.Violations))
	for i, v := range e.Violations {
		parts[i] = v.Path + ": " + v.Rule
	}
	return strings.Join(parts, "; ")
}

// Unwrap returns dcos.ErrInvalid.
func (e *SchemaMismatch) Unwrap() error { return dcos.ErrInvalid }

// maxFindings is the maximum number of violations, and of warnings, for a package.
const maxFindings = 50

// notASchema explains an error of the library's compiler, which may be nil.
func notASchema(err error) error {
	var meta *jsonschema.SchemaValidationError
	var bad *jsonschema.ValidationError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &meta) && errors.As(meta.Err, &bad):
		return errors.New("it is not a JSON schema: " + (&SchemaMismatch{violations(bad, nil, nil)}).list())
	}
	return fmt.Errorf("it is not a JSON schema: %.500s", strings.ReplaceAll(err.Error(), schemaURL, ""))
}

// wording puts the errors of a validation into words.
type wording struct {
	parts   map[string]*jsonschema.Schema // by location; may lack any
	options any
	found   []dcos.FieldError
}

// violations returns what is wrong with options, sorted by path.
func violations(e *jsonschema.ValidationError, parts map[string]*jsonschema.Schema, options any) []dcos.FieldError {
	w := wording{parts: parts, options: options}
	w.collect(e)
	slices.SortFunc(w.found, func(a, b dcos.FieldError) int {
		return cmp.Or(strings.Compare(a.Path, b.Path), strings.Compare(a.Rule, b.Rule))
	})
	return slices.Compact(w.found)
}

func (w *wording) add(e *jsonschema.ValidationError, format string, args ...any) {
	if len(w.found) < maxFindings {
		w.found = append(w.found, dcos.FieldError{Path: fmt.Sprintf("/%.500s", strings.Join(e.InstanceLocation, "/")), Rule: fmt.Sprintf(format, args...)})
	}
}

func (w *wording) collect(e *jsonschema.ValidationError) {
	if len(w.found) == maxFindings {
		return
	}
	part := cmp.Or(w.parts[e.SchemaURL], &jsonschema.Schema{})
	switch k := e.ErrorKind.(type) {
	case *kind.Required:
		for _, name := range k.Missing {
			w.add(e, "%s must be given%s", shown(name), described(part.Properties[name]))
		}
	case *kind.AdditionalProperties:
		known := slices.Sorted(maps.Keys(part.Properties))
		for _, name := range k.Properties[:min(len(k.Properties), maxFindings)] {
			if near := input.Nearest(name, known); near != "" {
				w.add(e, "unknown option %s, did you mean %q?", shown(name), near)
			} else {
				w.add(e, "unknown option %s", shown(name))
			}
		}
	case *kind.PropertyNames:
		for _, v := range violations(e.Causes[0], w.parts, nil) {
			w.add(e, "the name %s is not allowed: %s", shown(k.Property), strings.TrimPrefix(v.Rule, "got "+shown(k.Property)+", "))
		}
	case *kind.Not, *kind.FalseSchema:
		if v := valueAt(w.options, e.InstanceLocation); v == nil || elements(v) > 0 {
			w.add(e, "this is not allowed%s", described(part))
		} else {
			w.add(e, "%s is not allowed%s", shown(v), described(part))
		}
	case *kind.AnyOf, *kind.OneOf:
		if len(e.Causes) == 0 {
			w.add(e, "fits several of the forms that it may have, expected exactly one%s", described(part))
			return
		}
		w.add(e, "fits none of the forms that it may have%s", described(part))
		for _, c := range e.Causes {
			w.collect(c)
		}
	default:
		if len(e.Causes) == 0 {
			w.add(e, "%s", rule(k, valueAt(w.options, e.InstanceLocation), part))
		}
		for _, c := range e.Causes {
			w.collect(c)
		}
	}
}

// rule returns the words for a value that breaks a simple rule of a part.
func rule(broken jsonschema.ErrorKind, v any, part *jsonschema.Schema) string {
	switch k := broken.(type) {
	case *kind.Type:
		got := typeWords[k.Got]
		if v != nil {
			got = shown(v)
		}
		return fmt.Sprintf("got %s, expected %s", got, alternatives(k.Want, func(t string) string { return typeWords[t] }))
	case *kind.Enum:
		return fmt.Sprintf("got %s, expected %s", shown(k.Got), alternatives(k.Want, shown))
	case *kind.Const:
		return fmt.Sprintf("got %s, expected %s", shown(k.Got), shown(k.Want))
	case *kind.Pattern:
		return fmt.Sprintf("got %s, expected text that matches %.200s%s", shown(k.Got), k.Want, described(part))
	case *kind.Format:
		return fmt.Sprintf("got %s, expected the format %s: %.200s", shown(k.Got), k.Want, k.Err.Error())
	case *kind.Minimum:
		return fmt.Sprintf("got %s, expected %s or more", shown(k.Got), shown(k.Want))
	case *kind.Maximum:
		return fmt.Sprintf("got %s, expected %s or less", shown(k.Got), shown(k.Want))
	case *kind.ExclusiveMinimum:
		return fmt.Sprintf("got %s, expected more than %s", shown(k.Got), shown(k.Want))
	case *kind.ExclusiveMaximum:
		return fmt.Sprintf("got %s, expected less than %s", shown(k.Got), shown(k.Want))
	case *kind.MultipleOf:
		return fmt.Sprintf("got %s, expected a multiple of %s", shown(k.Got), shown(k.Want))
	case *kind.MinLength:
		return fmt.Sprintf("got %d characters, expected %d or more", k.Got, k.Want)
	case *kind.MaxLength:
		return fmt.Sprintf("got %d characters, expected %d or less", k.Got, k.Want)
	case *kind.MinItems:
		return fmt.Sprintf("got %d elements, expected %d or more", k.Got, k.Want)
	case *kind.MaxItems:
		return fmt.Sprintf("got %d elements, expected %d or less", k.Got, k.Want)
	case *kind.MinProperties:
		return fmt.Sprintf("got %d entries, expected %d or more", k.Got, k.Want)
	case *kind.MaxProperties:
		return fmt.Sprintf("got %d entries, expected %d or less", k.Got, k.Want)
	case *kind.UniqueItems:
		return fmt.Sprintf("the elements %d and %d are equal, expected different ones", k.Duplicates[0], k.Duplicates[1])
	case *kind.Dependency:
		return fmt.Sprintf("%s must be given together with %s", shown(k.Missing[0]), shown(k.Prop))
	case *kind.DependentRequired:
		return fmt.Sprintf("%s must be given together with %s", shown(k.Missing[0]), shown(k.Prop))
	case *kind.RefCycle:
		return "the references of the schema form a circle: the package must be corrected"
	}
	return fmt.Sprintf("%.200s", broken.LocalizedString(message.NewPrinter(language.English)))
}

var typeWords = map[string]string{
	"null": "null", "boolean": "true or false", "number": "a number", "integer": "a whole number", "string": "text", "array": "a list", "object": "an object",
}

// alternatives lists the first values of a list.
func alternatives[T any](all []T, show func(T) string) string {
	const most = 12
	var words []string
	for _, v := range all[:min(len(all), most)] {
		words = append(words, show(v))
	}
	if len(all) > most {
		words = append(words, fmt.Sprintf("one of %d more", len(all)-most))
	}
	return strings.Join(words, " or ")
}

// shown returns a value for a message. It does not show what is within lists and
// objects, which may be secret.
func shown(v any) string {
	switch v := v.(type) {
	case nil:
		return "null"
	case string:
		return strconv.Quote(cut(v))
	case *big.Rat:
		x, _ := v.Float64()
		return cut(strconv.FormatFloat(x, 'f', -1, 64))
	case []any:
		return "a list"
	case map[string]any:
		return "an object"
	}
	return fmt.Sprint(v)
}

// cut shortens a name or a value for a message.
func cut(s string) string {
	if short := fmt.Sprintf("%.60s", s); len(short) < len(s) {
		return short + "..."
	}
	return s
}

// described returns the author's words for a part, to be appended to a rule that does
// not tell what is expected.
func described(part *jsonschema.Schema) string {
	if part == nil || part.Description == "" {
		return ""
	}
	return " (" + strings.Join(strings.Fields(fmt.Sprintf("%.200s", part.Description)), " ") + ")"
}
