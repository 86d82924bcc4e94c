package catalog

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func withScript(name, text string) (*Catalog, error) {
	return Load("test", repo(map[string]string{"D/db/0/package.json": meta("db", "1"), "D/db/0/service.yaml": "pods: {}\n", "D/db/0/scripts/" + name: text}))
}

func TestScriptsTravelThroughARepository(t *testing.T) {
	t.Parallel()
	c, err := withScript("a.sh", "echo {{ x }}\r\n")
	if err != nil {
		t.Fatal(err)
	}
	if c, _, err = ReadDocument("far", bytes.NewReader(Document(c.Versions("db")))); err != nil {
		t.Fatal(err)
	}
	if p, err := c.Get("db", ""); err != nil || p.Scripts["a.sh"] != "echo {{ x }}\n" {
		t.Errorf("%+v, %v", p, err)
	}
}

func TestScriptsHavePlainNamesAndALimit(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{"a b": "", ".a": "", "lib/a.sh": "", "big": strings.Repeat("x", dcos.MaxFiles+1)} {
		if _, err := withScript(name, text); !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
