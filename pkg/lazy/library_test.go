package lazy_test

import (
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/dcos-go/dcos/pkg/lazy"
)

func TestAPostponedLibraryWorksAfterItsInitialization(t *testing.T) {
	t.Parallel()
	lazy.InitReference() // it is not linked
	for name, valid := range map[string]bool{"string": true, "text": false} {
		lazy.InitJSONSchema()
		c := jsonschema.NewCompiler()
		if err := c.AddResource("urn:x", map[string]any{"type": name}); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Compile("urn:x"); (err == nil) != valid {
			t.Errorf("the type %s: %v", name, err)
		}
	}
}
