package network

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
)

func TestFilesThatAPowerLossCutOffKeepNoAgentDown(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{nodeFile, "a.json", "b.json.tmp"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	h, err := New(Config{Dir: dir, Agent: "a", Subnet: netip.MustParsePrefix("172.31.254.0/24"), Boot: "b2"})
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := h.Lookup("a"); ok {
		t.Error("a task without a record has a plug")
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
