package subscriber

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

func TestWithoutACopyWhatRunsStaysUntilTheLeaderSpeaks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &machine{items: table.Items{table.GroupKey: &group}}
		m.network.Ranges.VIPs = someRange
		m.run(t, filepath.Join(t.TempDir(), "tables"))
		m.Recheck()
		if m.after(time.Minute); m.items == nil || m.network.Ranges.VIPs != someRange {
			t.Fatalf("an agent that knows nothing has ended what ran: %v, %+v", m.items, m.network)
		}
		m.Update(wire.Tables{Index: 3})
		if st := m.after(0); m.items != nil || m.network.Ranges.VIPs.IsValid() || st.Applied != 3 {
			t.Errorf("the leader has no tables for the node, which keeps %v, %+v and says %+v", m.items, m.network, st)
		}
	})
}

var someRange = netip.MustParsePrefix("198.18.0.0/16")

func TestTheCopyIsWrittenOnceTheDiskTakesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "later")
		m := start(t, filepath.Join(dir, "tables"))
		m.Update(put(9, external, group))
		if st := m.after(time.Minute); st.Applied != 9 {
			t.Fatalf("a disk that fails holds up the table: %+v", st)
		}
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		m.after(statusEvery)
		if updates, err := load(m.c.File); err != nil || len(updates) == 0 {
			t.Errorf("the copy: %v, %v", updates, err)
		}
	})
}
