package mover

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, id dcos.NodeID, dir string, source *Mover) *Mover {
	v, err := sandbox.OpenVolumes(dir + "/volumes")
	must(t, err)
	m := &Mover{
		Volumes: v, Users: func(context.Context, dcos.VolumeID) (bool, bool, error) { return false, false, nil },
		Dial: func(context.Context, dcos.NodeID, string) (net.Conn, error) {
			a, b := net.Pipe()
			go func() { _ = source.Serve(t.Context(), a, id) }()
			return b, nil
		},
	}
	t.Cleanup(m.Stop)
	return m
}

func order(round uint64, last bool) wire.CopyOrder {
	return wire.CopyOrder{Round: round, Last: last, To: "target", Volumes: []wire.VolumeCopy{{Volume: "old", Copy: "new", Bytes: 1 << 20}}}
}

// startSource returns a node that lets "target" read a volume, and the file in that.
func startSource(t *testing.T) (*Mover, string) {
	m := start(t, "source", t.TempDir(), nil)
	dir, err := m.Attach("old", 1, 1<<20, "")
	must(t, err)
	must(t, os.WriteFile(dir+"/f", []byte("rows"), 0o600))
	_, err = m.Send(t.Context(), order(1, false))
	must(t, err)
	return m, dir + "/f"
}

// obey returns the outcome of an order, and the contents of the copied file.
func obey(t *testing.T, m *Mover, o wire.CopyOrder) (wire.CopyReport, string) {
	t.Helper()
	_, err := m.Fetch(t.Context(), o)
	must(t, err)
	synctest.Wait()
	r, err := m.Fetch(t.Context(), o)
	must(t, err)
	dir, err := m.Find("new")
	if err != nil {
		return r, ""
	}
	text, _ := os.ReadFile(dir + "/f")
	return r, string(text)
}

func TestOnlyTheNamedTargetReadsAVolumeAndOnlyWhileItMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, _ := startSource(t)
		reads := func(id dcos.NodeID, want bool) {
			t.Helper()
			m := start(t, id, t.TempDir(), source)
			defer m.Stop()
			if r, text := obey(t, m, order(1, false)); r.Done != want || (text == "rows") != want {
				t.Errorf("%s has read %q: %+v", id, text, r)
			}
		}
		reads("other", false)
		reads("target", true)
		<-time.After(orderLasts + time.Second)
		reads("target", false)
		for _, to := range []dcos.NodeID{"target", ""} {
			o := order(2, false)
			o.To = to
			_, err := source.Send(t.Context(), o)
			must(t, err)
			reads("target", to != "")
		}
		if _, err := source.Send(t.Context(), order(1, false)); !errors.Is(err, errStale) {
			t.Errorf("a delayed order: %v", err)
		}
	})
}

func TestDelayedOrdersChangeNoFinishedCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, file := startSource(t)
		dir := t.TempDir()
		for _, o := range []wire.CopyOrder{order(2, true), order(1, false), order(2, true)} {
			m := start(t, "target", dir, source)
			if r, text := obey(t, m, o); text != "rows" || r.Done != o.Last {
				t.Errorf("round %d leaves %q: %+v", o.Round, text, r)
			}
			m.Stop()
			must(t, os.WriteFile(file, []byte("later"), 0o600))
		}
		m := start(t, "target", dir, source)
		if _, text := obey(t, m, order(3, false)); text != "later" {
			t.Errorf("a later round leaves %q", text)
		}
		must(t, m.Destroy("new"))
		if r, text := obey(t, m, order(3, false)); !r.Fatal || text != "" {
			t.Errorf("an order for a destroyed copy leaves %q: %+v", text, r)
		}
		m.Stop()
		if r, text := obey(t, start(t, "target", dir, source), order(3, false)); !r.Fatal || text != "" {
			t.Errorf("after a restart it leaves %q: %+v", text, r)
		}
	})
}

func TestACopyStaysCompleteWhileItsSourceCannotBeReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, _ := startSource(t)
		m := start(t, "target", t.TempDir(), source)
		obey(t, m, order(2, true))
		source.Stop()
		r, _ := obey(t, m, order(3, false))
		if round, err := m.Sealed("new"); r.Trouble == "" || round != 2 || err != nil {
			t.Errorf("the copy is sealed in round %d (%v) after %+v, want 2", round, err, r)
		}
	})
}

// Masters that were restored from a snapshot continue a move that has long ended. If it
// failed, they would destroy the copy.
func TestMoveThatHasEndedAlreadyDoesNotFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, _ := startSource(t)
		m := start(t, "target", t.TempDir(), source)
		_, err := m.Attach("new", 9, 1<<20, "")
		must(t, err)
		if r, text := obey(t, m, order(1, false)); r.Fatal || !r.Ahead || r.Trouble == "" || text != "" {
			t.Errorf("the target reports %+v, and has copied %q", r, text)
		}
		must(t, source.Destroy("old"))
		if r, err := source.Send(t.Context(), order(1, false)); err != nil || r.Fatal || r.Trouble == "" {
			t.Errorf("the source reports %+v, %v", r, err)
		}
	})
}

func TestTargetWhoseDiskIsFullFailsTheMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := order(1, false)
		o.Volumes[0].Bytes = 1 << 60
		if r, _ := obey(t, start(t, "target", t.TempDir(), nil), o); !r.Fatal || !strings.Contains(r.Trouble, "MiB left") {
			t.Errorf("got %+v", r)
		}
	})
}

func TestDisksTellWhereAVolumeHasMoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, _ := startSource(t)
		target, o := start(t, "target", t.TempDir(), source), order(2, true)
		o.Instance, o.Epoch = "first", 7
		_, err := source.Send(t.Context(), o)
		must(t, err)
		obey(t, target, o)
		if in := target.Inventory(nil); len(in.Volumes) != 1 || in.Volumes[0].Instance != "first" || in.Volumes[0].Sealed != 2 {
			t.Errorf("the target has %+v", in)
		}
		if d := target.Inventory(nil).Volumes[0]; d.Epoch != o.Epoch || !d.Sent {
			t.Errorf("the unused copy does not tell how new it is, or that it has a rival: %+v", d)
		}
		obey(t, target, order(3, false))
		if d := target.Inventory(nil).Volumes[0]; d.Sealed != 0 || d.Epoch != 0 {
			t.Errorf("a copy that changes again passes for complete: %+v", d)
		}
		if _, err := source.Attach("old", o.Epoch, 1<<20, ""); !errors.Is(err, dcos.ErrConflict) {
			t.Errorf("the task that the move has ended gets the source again: %v", err)
		}
		if in := source.Inventory([]dcos.VolumeID{"old"}); len(in.Gone) > 0 || !in.Volumes[0].Sent {
			t.Errorf("the source has %+v", in)
		}
		must(t, source.Destroy("old"))
		if _, err := source.Attach("old", 9, 1<<20, ""); !errors.Is(err, dcos.ErrNotFound) || len(source.Inventory([]dcos.VolumeID{"old"}).Gone) != 1 {
			t.Errorf("a moved volume was made again: %v", err)
		}
	})
}

func TestDisksTellWhoHasUsedAVolume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := startSource(t)
		for i, instance := range []string{"first", "second"} {
			epoch := dcos.Epoch(100 + i)
			_, err := m.Attach("old", epoch, 1<<20, "")
			must(t, errors.Join(err, m.NoteUse("old", epoch-1, "late", 5)))
			during := m.Inventory(nil).Volumes[0]
			must(t, m.NoteUse("old", epoch, instance, 7000))
			if after := m.Inventory(nil).Volumes[0]; during.FreedAt != 0 || after.FreedAt != 7000 || after.Instance != "first" {
				t.Errorf("got %+v, then %+v", during, after)
			}
		}
	})
}
