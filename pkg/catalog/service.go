package catalog

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// secretMedia is the media type by which a schema marks an option as secret.
const secretMedia = "application/x-secret+string"

// Options checks a user's options, a JSON object that may be empty, against the
// package's schema. merged are the defaults overridden by the user's options,
// without secrets: each secret option is "". secrets are those that are not empty,
// by their path, such as "cassandra.password".
//
// An option is secret if its schema has "media": {"type":
// "application/x-secret+string"}. If it is given as {"secret": PATH}, its value in secrets is
// one for NamedSecret.
func (p *Package) Options(options []byte) (merged []byte, secrets map[string]string, err error) {
	all, _, err := p.options(options)
	if err != nil {
		return nil, nil, err
	}
	if p.Config != nil {
		var schema map[string]any
		if err := decodeNumbers(p.Config, &schema); err != nil {
			return nil, nil, fmt.Errorf("%w: package %s: config: %w", dcos.ErrInvalid, p.Name, err)
		}
		secrets = map[string]string{}
		if err := takeSecrets(schema, all, nil, secrets); err != nil {
			return nil, nil, err
		}
	}
	if err := p.unmark(all); err != nil {
		return nil, nil, err
	}
	merged, err = json.Marshal(all)
	return merged, secrets, err
}

// IsService reports whether a user's options, a JSON object, install the package as a service.
func (p *Package) IsService(options []byte) bool {
	if p.Service == "" || p.Marathon == nil {
		return p.Service != ""
	}
	var all any
	_ = json.Unmarshal(options, &all) // mistakes are reported with those against the schema
	for _, path := range p.ServiceIf {
		at := all
		for name := range strings.SplitSeq(path, ".") {
			object, _ := at.(map[string]any)
			at = object[name]
		}
		if on, _ := at.(bool); on {
			return true
		}
	}
	return false
}

// isSecret reports whether a property of a schema is a secret option.
func isSecret(property map[string]any) bool {
	media, _ := property["media"].(map[string]any)
	return media["type"] == secretMedia
}

// hideSecrets removes what the violations say about secret options, because they
// quote them.
func hideSecrets(schema map[string]any, e *SchemaMismatch) {
	for i := range e.Violations {
		at := schema
		for name := range strings.SplitSeq(strings.TrimPrefix(e.Violations[i].Path, "/"), "/") {
			properties, _ := at["properties"].(map[string]any)
			if at, _ = properties[name].(map[string]any); isSecret(at) {
				e.Violations[i].Rule = "the secret value does not have the form that the package asks for"
				break
			}
		}
	}
}

// takeSecrets moves the secret options out of an object.
func takeSecrets(schema, options map[string]any, path []string, into map[string]string) error {
	properties, _ := schema["properties"].(map[string]any)
	for name, raw := range properties {
		property, _ := raw.(map[string]any)
		at := append(path[:len(path):len(path)], name)
		if isSecret(property) {
			switch s, ok := options[name].(string); {
			case !ok && options[name] != nil:
				return fmt.Errorf("%w: option %s must be text, because it is secret", dcos.ErrInvalid, strings.Join(at, "."))
			case s != "":
				into[strings.Join(at, ".")] = s
			}
			options[name] = ""
			continue
		}
		below, ok := options[name].(map[string]any)
		if !ok && property["properties"] != nil && options[name] == nil {
			below = map[string]any{} // so that templates can ask for what is below
			options[name] = below
		}
		if below != nil {
			if err := takeSecrets(property, below, at, into); err != nil {
				return err
			}
		}
	}
	return nil
}
