package catalog

import (
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// An option of text can be {"secret": PATH}. Templates then see a mark that names the secret,
// and that no escaping changes. No value of a secret ever comes here.
const secretMark = "dcos0secret0"

func markOf(id dcos.SecretID) string { return secretMark + hex.EncodeToString([]byte(id)) }

// NamedSecret returns the secret that a value from Package.Options stands for, if any.
func NamedSecret(value string) (dcos.SecretID, bool) {
	digits, marked := strings.CutPrefix(value, secretMark)
	id, err := hex.DecodeString(digits)
	return dcos.SecretID(id), marked && err == nil && dcos.SecretID(id).Check() == nil
}

// markSecrets replaces the options that name secrets by marks, and returns their paths in the
// form of violations.
func markSecrets(schema, options map[string]any, at string) (marked []string, err error) {
	properties, _ := schema["properties"].(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(options)) {
		property, _ := properties[name].(map[string]any)
		group, _ := options[name].(map[string]any)
		source, names := group["secret"].(string)
		if !names || len(group) > 1 || property["type"] != "string" {
			more, err := markSecrets(property, group, at+"/"+name)
			if err != nil {
				return nil, err
			}
			marked = append(marked, more...)
			continue
		}
		id, err := dcos.ParseSecretID(source)
		if err != nil {
			return nil, fmt.Errorf("option %s: %w", dotted(at+"/"+name), err)
		}
		options[name], marked = markOf(id), append(marked, at+"/"+name)
	}
	return marked, nil
}

func dotted(path string) string { return strings.ReplaceAll(strings.TrimPrefix(path, "/"), "/", ".") }

// excuse removes the violations of marks, and returns nil if there are no others.
func (e *SchemaMismatch) excuse(marked []string) error {
	e.Violations = slices.DeleteFunc(e.Violations, func(v dcos.FieldError) bool { return slices.Contains(marked, v.Path) })
	if len(e.Violations) == 0 && len(marked) > 0 {
		return nil
	}
	return e
}

// eachMark calls visit for each text in a document that contains a mark, and puts the result
// in its place.
func eachMark(v any, at string, visit func(at, text string) any) any {
	switch v := v.(type) {
	case string:
		if strings.Contains(v, secretMark) {
			return visit(at, v)
		}
	case []any:
		for i := range v {
			v[i] = eachMark(v[i], fmt.Sprintf("%s(%d)", at, i), visit)
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			if strings.Contains(name, secretMark) {
				visit(at, "")
			}
			v[name] = eachMark(v[name], at+"/"+name, visit)
		}
	}
	return v
}

// unmark turns the marks among options that are not secret back into what the user gave. A
// service would show these options, so it cannot have such marks.
func (p *Package) unmark(options map[string]any) (err error) {
	eachMark(options, "", func(at, text string) any {
		id, ok := NamedSecret(text)
		if !ok {
			return text
		}
		if p.Service != "" && err == nil {
			err = fmt.Errorf("%w: option %s cannot name a secret, because package %s does not keep it secret: give its value", dcos.ErrInvalid, dotted(at), p.Name)
		}
		return map[string]any{"secret": id}
	})
	return err
}

// useSecrets makes an app take from secrets the variables whose values are marks. Where the
// template asks for the source of a secret, it gets that. A mark anywhere else is an error.
func (p *Package) useSecrets(app map[string]any) (err error) {
	named := map[string]any{}
	eachMark(app, "", func(at, text string) any {
		switch id, whole := NamedSecret(text); {
		case whole && strings.HasPrefix(at, "/env/"):
			named[string(id)] = map[string]any{"source": id}
			return map[string]any{"secret": id}
		case whole && strings.HasPrefix(at, "/secrets/") && strings.HasSuffix(at, "/source"):
			return id
		case err == nil:
			err = fmt.Errorf("%w: package %s writes an option that names a secret into %.200s, where everybody could read it: a secret can only be the whole value of a variable",
				dcos.ErrInvalid, p.Name, dotted(at))
		}
		return text
	})
	if len(named) > 0 {
		own, _ := app["secrets"].(map[string]any)
		maps.Copy(named, own)
		app["secrets"] = named
	}
	return err
}

// IsSecret reports whether the package's schema marks an option, such as "service.password",
// as secret.
func (p *Package) IsSecret(option string) bool {
	var at map[string]any
	if decodeNumbers(p.Config, &at) != nil {
		return false
	}
	for name := range strings.SplitSeq(option, ".") {
		properties, _ := at["properties"].(map[string]any)
		at, _ = properties[name].(map[string]any)
	}
	return isSecret(at)
}
