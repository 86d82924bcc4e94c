package subscriber

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// machine is an edge, a kernel and a leader that do as they are told.
type machine struct {
	*Subscriber
	stop func()

	mu      sync.Mutex
	items   table.Items
	network table.Network
	busy    []dcos.TaskID
	broken  error         // of the edge
	hangs   time.Duration // the kernel, whatever its context says
	reports []table.Report
}

const kernelTakes = time.Second

func (m *machine) with(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *machine) Serve(_ context.Context, items table.Items) (err error) {
	m.with(func() {
		if err = m.broken; err == nil {
			m.items = items
		}
	})
	return err
}

func (m *machine) Status(context.Context) (s table.EdgeStatus, err error) {
	m.with(func() { s.Busy, err = m.busy, m.broken })
	return s, err
}

func (m *machine) Follow(_ context.Context, n table.Network) error {
	if len(n.VIPs) > 0 {
		<-time.After(kernelTakes + m.hangs)
		m.hangs = 0
	}
	m.with(func() { m.network = n })
	return nil
}

func start(t *testing.T, file string) *machine { return new(machine).run(t, file) }

func (m *machine) run(t *testing.T, file string) *machine {
	m.Subscriber = New(Config{File: file, Edge: m, Kernels: []Kernel{m}, Log: slog.New(slog.DiscardHandler), Send: func(r wire.TableReport) {
		report, err := table.Decode[table.Report](r.Body)
		if err != nil {
			t.Error(err)
		}
		m.with(func() { m.reports = append(m.reports, report) })
	}})
	ctx, cancel := context.WithCancel(t.Context())
	var run sync.WaitGroup
	run.Go(func() { _ = m.Run(ctx) })
	m.stop = func() { cancel(); run.Wait() }
	t.Cleanup(m.stop)
	m.Begin()
	return m
}

// after lets time pass, and returns the last standing.
func (m *machine) after(d time.Duration) (last table.Standing) {
	<-time.After(d)
	synctest.Wait()
	m.with(func() {
		for _, r := range m.reports {
			if r.Standing != nil {
				last = *r.Standing
			}
		}
	})
	return last
}

func put(index dcos.Index, topic table.Topic, it table.Item) wire.Tables {
	return wire.Tables{Index: index, Updates: table.Parts(table.Change{Topic: topic, Hash: uint64(index)}, [][]byte{table.Encode(it)})}
}

var (
	external = table.OfGroup("external")
	group    = table.Item{Key: table.GroupKey, Group: &table.Group{}}
)

func TestIndexIsReportedOnlyOnceTheEdgeServesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := start(t, filepath.Join(t.TempDir(), "tables"))
		m.Update(put(0, external, group))
		if st := m.after(time.Minute); st.Edge != nil || st.Applied != 0 {
			t.Fatalf("half of a change is in force: %+v", st)
		}
		m.with(func() { m.broken = errors.New("the edge hangs") })
		m.Update(put(5, external, table.Item{Key: "app/a", App: &table.App{ID: "/a"}}))
		if st := m.after(time.Minute); st.Applied != 0 || !slices.Equal(st.Problems, []string{"the edge hangs"}) {
			t.Fatalf("with a broken edge: %+v", st)
		}
		m.with(func() { m.broken, m.busy = nil, []dcos.TaskID{"old"} })
		if st := m.after(statusEvery); st.Applied != 5 || len(st.Edge.Busy) != 1 || st.Problems != nil {
			t.Fatalf("with a mended edge: %+v", st)
		}
		m.with(func() { m.busy = nil })
		if st := m.after(busyEvery); len(st.Edge.Busy) != 0 {
			t.Errorf("the end of the last request is not reported at once: %+v", st)
		}
	})
}

func TestMessagesDoNotPileUpWhileTheKernelHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, addr := (&machine{hangs: time.Hour}).run(t, filepath.Join(t.TempDir(), "tables")), netip.MustParseAddr("198.18.0.0")
		for i := range dcos.Index(100) {
			addr = addr.Next()
			m.Update(put(i+1, table.OfVIP(addr), table.Item{Key: "v", VIP: &table.VIP{Addr: addr}}))
			m.after(time.Second)
		}
		if st := m.after(time.Second); len(m.queue) > 0 || len(st.Problems) != 1 {
			t.Errorf("%d messages wait, with the problems %q", len(m.queue), st.Problems)
		}
		if st := m.after(time.Hour); len(m.network.VIPs) != 100 || st.Problems != nil {
			t.Errorf("afterwards it has %d addresses, with the problems %q", len(m.network.VIPs), st.Problems)
		}
	})
}

func TestNamesWaitForTheirVirtualIP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, addr := start(t, filepath.Join(t.TempDir(), "tables")), netip.MustParseAddr("198.18.0.1")
		m.Update(put(3, table.OfVIP(addr), table.Item{Key: "v", VIP: &table.VIP{Addr: addr}}))
		works := make(chan bool)
		m.After(func() { m.with(func() { works <- m.network.VIPs[addr] != nil }) })
		if !<-works {
			t.Error("the name was answered before the kernel had the address")
		}
	})
}

func TestNodeServesItsCopyWithoutALeaderUnlessItIsDamaged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "tables")
		m := start(t, file)
		m.Update(put(9, external, group))
		m.after(statusEvery)
		saved, err := os.ReadFile(file)
		if info, _ := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
			t.Fatalf("the copy: %v, %v", info, err)
		}
		m.stop()

		m = start(t, file)
		if st := m.after(0); st.Edge == nil || st.Applied != 0 || !slices.ContainsFunc(m.reports, func(r table.Report) bool { return r.Have[external] != 0 }) {
			t.Errorf("after a restart: %+v", m.reports)
		}
		m.Update(wire.Tables{Index: 10, Updates: table.Parts(table.Change{Topic: external, Gone: true}, nil)})
		m.after(statusEvery)
		if _, err := os.Stat(file); err == nil || m.items != nil {
			t.Errorf("a former edge keeps its table: %v, %v", m.items, err)
		}
		m.stop()

		if err := os.WriteFile(file, saved[:len(saved)-1], 0o600); err != nil {
			t.Fatal(err)
		}
		if st := start(t, file).after(0); st.Edge != nil {
			t.Error("a damaged copy is served")
		}
	})
}

// An earlier release keeps the leader's hash, but not whether an app is scaled. With that copy
// an upgraded edge would report that a busy app has no requests.
func TestAnEdgeThatStartsGetsItsRoutesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "tables")
		m := start(t, file)
		m.Update(put(8, table.Everyone, table.Item{Key: "ranges", Ranges: &table.Ranges{}}))
		m.Update(put(9, external, group))
		m.after(statusEvery)
		m.stop()

		m = start(t, file)
		m.after(0)
		first := m.reports[slices.IndexFunc(m.reports, func(r table.Report) bool { return r.First })]
		if first.Have[external] == 9 || first.Have[table.Everyone] != 8 {
			t.Errorf("it claims to have %v", first.Have)
		}
	})
}

func FuzzParse(f *testing.F) {
	f.Add([]byte{0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, err := parse(withSum(b)); err != nil && !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("error of another kind: %v", err)
		}
	})
}

func TestRemovedNodeStopsItsEdgeAndKeepsNoKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "tables")
		m := start(t, file)
		m.Update(put(9, external, group))
		m.after(0)
		m.Drop()
		st := m.after(0)
		if _, err := os.Stat(file); err == nil || st.Edge != nil || m.items != nil {
			t.Errorf("the file: %v, the edge: %+v with %v", err, st.Edge, m.items)
		}
	})
}
