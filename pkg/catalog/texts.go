package catalog

import (
	"encoding/json"
	"fmt"
)

// QuoteTexts turns the numbers and booleans among options into text, as they were written, where
// the package's schema asks for text. In YAML, version: 1.10 does not tell which it is.
func (p *Package) QuoteTexts(options map[string]any) {
	var schema map[string]any
	if decodeNumbers(p.Config, &schema) == nil { // otherwise checking the options says so
		quoteTexts(schema, options)
	}
}

func quoteTexts(schema map[string]any, v any) any {
	switch v := v.(type) {
	case map[string]any:
		properties, _ := schema["properties"].(map[string]any)
		for name, value := range v {
			property, named := properties[name].(map[string]any)
			if !named {
				property, _ = schema["additionalProperties"].(map[string]any)
			}
			v[name] = quoteTexts(property, value)
		}
	case []any:
		items, _ := schema["items"].(map[string]any)
		for i := range v {
			v[i] = quoteTexts(items, v[i])
		}
	case json.Number, bool:
		if schema["type"] == "string" {
			return fmt.Sprint(v)
		}
	}
	return v
}
