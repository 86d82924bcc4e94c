package facts

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// The first thread represents the process in /proc, and must stay in its namespace.
func init() { runtime.LockOSThread() }

func TestRulesAreSavedOnlyForTheChainsOfTheSavedFirewall(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "nftables.conf")
	if err := errors.Join(
		os.WriteFile(file, []byte("# table inet old { chain input {} }\ninclude \""+dir+"/*.nft\"\n"), 0o600),
		os.WriteFile(filepath.Join(dir, "main.nft"), []byte("table inet filter {\n\tchain input {\n\t}\n}\n"), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	for chain, want := range map[string]bool{"inet filter input": true, "inet filter in": false, "inet old input": false} {
		if defines(file, chain) != want {
			t.Errorf("%s: want %t", chain, want)
		}
	}
}
