//go:build root

package container

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Plain files stand for the hierarchy, which this machine may lack. The effect is left to
// TestServerLimitsTakeEffect.
func TestAncestorsProtectExactlyTheMemoryOfGuaranteedTasks(t *testing.T) {
	needRoot(t)
	b, top := newBench(t), t.TempDir()
	group := func(name, low, limit string) {
		putFile(t, filepath.Join(top, name, "memory.low"), low+"\n")
		putFile(t, filepath.Join(top, name, "memory.max"), limit+"\n")
	}
	check := func(after string, err error, want map[string]int64) {
		t.Helper()
		for name, low := range want {
			if got, _ := readNumber(filepath.Join(top, name, "memory.low")); got != low || err != nil {
				t.Errorf("after %s: memory.low of %s is %d, want %d (%v)", after, name, got, low, err)
			}
		}
	}
	group("other", "1000", "max")
	group("a/plain", "0", "1")
	group("a/raised", "2", "500")
	group("a/pod", "0", "max")
	group("a/pod/plain", "0", "4")
	group("a/pod/raised", "8", "max")
	group("a/shared", "0", "16")
	group("a/shared/one", "10", "max")
	group("a/"+idleName, "0", "700")
	group("a/"+idleName+"/job", "10", "600")
	check("adoption", b.r.lows.adopt(filepath.Join(top, "a")), map[string]int64{
		".": 1021, "a": 21, "a/plain": 1, "a/raised": 2, "a/pod": 12, "a/pod/plain": 4, "a/shared": 16, "a/" + idleName: 0,
	})
	group("a/new", "0", "100")
	b.start(b.spec(dcos.KindCommand, "new", "sleep 1000"))
	check("a start", nil, map[string]int64{".": 1121, "a": 121, "a/new": 100})
	group("a/new", "50", "100")
	check("a resize", b.r.Resize("new", dcos.Limits{}), map[string]int64{".": 1071, "a": 71})
	err := os.RemoveAll(filepath.Join(top, "a/new"))
	b.remove("new")
	check("a removal", err, map[string]int64{".": 1021, "a": 21})
}
