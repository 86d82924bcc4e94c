package catalog

import (
	"encoding/json"
	"maps"
	"slices"
)

// Images returns the images that a package declares, sorted: those of its resource.json, and the
// defaults of its options called image.
func (p *Package) Images() []string {
	var resource struct {
		Assets struct {
			Container struct{ Docker map[string]string }
		}
	}
	var schema map[string]any
	_, _ = json.Unmarshal(p.Resource, &resource), json.Unmarshal(p.Config, &schema) // either may be missing
	all := slices.AppendSeq(defaultImages(schema), maps.Values(resource.Assets.Container.Docker))
	slices.Sort(all)
	return slices.Compact(all)
}

func defaultImages(schema map[string]any) (all []string) {
	properties, _ := schema["properties"].(map[string]any)
	for name, raw := range properties {
		property, _ := raw.(map[string]any)
		if image, _ := property["default"].(string); name == "image" && image != "" {
			all = append(all, image)
		}
		all = append(all, defaultImages(property)...)
	}
	return all
}
