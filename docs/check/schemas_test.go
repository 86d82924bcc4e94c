package check

import (
	"bytes"
	"os"
	"path"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/manifest"
)

func TestReferencesAreCurrentForSchemas(t *testing.T) {
	for _, kind := range append(manifest.Kinds(), manifest.AllKinds) {
		var text bytes.Buffer
		if code := cli.Run(t.Context(), &cmdline.Env{Args: []string{"schema", string(kind)}, Out: &text, Err: &text}); code != 0 {
			t.Fatal(text.String())
		}
		name := "docs/reference/schemas/" + string(kind) + ".json"
		if *update {
			if err := os.WriteFile(path.Join(root, name), text.Bytes(), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if read(t, name) != text.String() {
			t.Errorf("%s is not what the program says: run make docs", name)
		}
	}
}
