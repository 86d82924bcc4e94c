package installer

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/config"
)

func TestWrittenSettingsKeepTheirLayoutAndMeaning(t *testing.T) {
	t.Parallel()
	const file = "attributes:\n  \"on\": \"yes\"\nbootstrap: true\njoin:\n- 10.0.0.1\nregion: \"NO\"\ntask_log_bytes: 16777216\nzone: \"1.10\"\n"
	values, err := config.Settings([]byte(strings.NewReplacer(`"`, "", "true", "yes").Replace(file)))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := encodeSettings(values); err != nil || string(got) != file {
		t.Errorf("got %q, %v, want %q", got, err, file)
	}
}

// Keys that a list of machines has set and does not set any more return to their
// defaults. Those that the operator has set on the machine stay.
func TestSettingsEndWithTheirListing(t *testing.T) {
	t.Parallel()
	m, p, o := ground(t)
	file := filepath.Join(p.ConfigDir, "config.yaml")
	run := func(exact bool, set map[string]any) []string {
		t.Helper()
		o.Exact, o.Set = exact, set
		r := &Report{Out: &strings.Builder{}}
		if err := Install(t.Context(), o, p, m, r); err != nil {
			t.Fatal(err)
		}
		return r.Settings
	}
	run(true, map[string]any{"zone": "a", "region": "r"})
	run(false, map[string]any{"agent_port": 7000})
	for _, step := range []struct {
		set     map[string]any
		changed []string
	}{
		{map[string]any{"zone": "a", "region": "r"}, nil},
		{map[string]any{"zone": "b"}, []string{"region", "zone"}},
		{nil, []string{"zone"}},
		{nil, nil},
	} {
		changed := run(true, step.set)
		if d := cmp.Diff(step.changed, changed, cmp.Transformer("sorted", func(s []string) map[string]bool {
			out := map[string]bool{}
			for _, k := range s {
				out[k] = true
			}
			return out
		})); d != "" {
			t.Errorf("%v: changed (-want +got)\n%s", step.set, d)
		}
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	have, err := config.Settings(text)
	if err != nil || have["agent_port"] == nil || have["zone"] != nil {
		t.Errorf("%v; want the operator's agent_port, and no zone:\n%s", err, text)
	}
}
