//go:build cgo

package cluster

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSettingsOfAnInstallationAreReadAsTheirKeysWant(t *testing.T) {
	t.Parallel()
	got, err := parseSet([]string{"api_port=443", "join=[a, b]", "zone=x=y", "region=NO", `node_name="010"`, "attributes={os: 1.10}", "bootstrap=yes"})
	want := map[string]any{
		"api_port": 443, "join": []string{"a", "b"}, "zone": "x=y", "region": "NO", "node_name": "010",
		"attributes": map[string]string{"os": "1.10"}, "bootstrap": true,
	}
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v (-want +got)\n%s", err, d)
	}
	for _, bad := range []string{"x", "=1", "join=[", "", "api_port=x", "colour=red"} {
		if _, err := parseSet([]string{bad}); err == nil {
			t.Errorf("%q was taken", bad)
		}
	}
}
