package alert

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/state"
)

// master is all that surrounds a Sender: a state, one problem, and the network.
type master struct {
	*apitest.Cluster
	full, cutOff atomic.Bool

	mu    sync.Mutex
	calls map[string]int // guarded by mu; by host
}

func (m *master) Propose(ctx context.Context, by state.Origin, cmds ...state.Command) (state.Result, error) {
	if m.full.Load() {
		return state.Result{}, dcos.ErrUnavailable
	}
	return m.Cluster.Propose(ctx, by, cmds...)
}

func (m *master) Read(ctx context.Context) (state.View, error) {
	if m.cutOff.Load() {
		return state.View{}, dcos.ErrUnavailable
	}
	return m.Cluster.Read(ctx)
}

func (*master) NoLeader(state.View) Problem { return problem("bad", "no-leader") }

func (*master) Problems(state.View) func(dcos.AppID) []Problem {
	return func(dcos.AppID) []Problem { return []Problem{problem("bad", "changes-refused")} }
}

func (m *master) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host == "hang.test" {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.calls[r.URL.Host]++
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

func newMaster(refuse ...netip.AddrPort) (*master, *Sender) {
	m := &master{Cluster: apitest.New(), calls: map[string]int{}}
	s := New(Config{
		Feed: m, Self: 1, Leader: func() dcos.MasterID { return 1 }, Open: unsealed,
		Refuse: func() []netip.AddrPort { return refuse },
	})
	s.Watch(m)
	return m, s
}

func (m *master) lead(ctx context.Context, s *Sender) {
	r := control.Runtime{Proposer: m, Feed: m, Leads: func() bool { return true }, Log: slog.New(slog.DiscardHandler)}
	r.Run(ctx, s.Controller(), s.WithoutLeader())
}

func (m *master) add(t *testing.T, name, kind, url string) {
	t.Helper()
	row, err := Define(client.NewReceiver{Name: name, Kind: kind, URL: url}, unsealed)
	if err != nil {
		t.Fatal(err)
	}
	m.Do(state.AddReceiver{Receiver: row, Replace: true})
}

func TestAnAlertLeavesOnceDespiteAHangingReceiverAndRefusedChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, s := newMaster()
		s.web.Transport = m
		m.add(t, "a", dcos.ReceiverSlack, "http://hang.test/hush")
		m.add(t, "b", dcos.ReceiverSlack, "http://chat.test")
		m.add(t, "c", dcos.ReceiverHeartbeat, "http://beat.test")
		m.full.Store(true)
		go m.lead(t.Context(), s)
		after := func(d time.Duration, want string) {
			t.Helper()
			<-time.After(d)
			synctest.Wait()
			m.mu.Lock()
			defer m.mu.Unlock()
			if got := fmt.Sprint(m.calls); got != want {
				t.Errorf("calls %s, want %s", got, want)
			}
		}
		after(5*time.Second, "map[beat.test:1 chat.test:1]")
		after(time.Hour, "map[beat.test:61 chat.test:1]")
		m.full.Store(false)
		after(time.Minute, "map[beat.test:62 chat.test:1]")
		if a, b := m.View().AlertBook("a"), m.View().AlertBook("b"); a.Failure != "it has not answered within 10 seconds" || len(b.Alerts) != 1 {
			t.Errorf("%+v, %+v", a, b)
		}
		index := m.View().Index()
		if after(time.Hour, "map[beat.test:122 chat.test:1]"); m.View().Index() != index {
			t.Error("the log grows without news")
		}
		m.cutOff.Store(true)
		m.add(t, "a", dcos.ReceiverSlack, "http://mended.test")
		after(time.Hour, "map[beat.test:122 chat.test:1]")
		m.cutOff.Store(false)
		after(time.Second, "map[beat.test:123 chat.test:1 mended.test:1]")
	})
}

func TestFailuresQuoteNeitherURLNorAnswer(t *testing.T) {
	t.Parallel()
	h := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/hush/moved" {
			http.Redirect(w, r, "/hush", http.StatusTemporaryRedirect)
		} else if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_, _ = io.WriteString(conn, "hush hush\n\n")
			_ = conn.Close()
		}
	})
	plain, secure, own := httptest.NewServer(h), httptest.NewTLSServer(h), httptest.NewServer(h)
	defer plain.Close()
	defer secure.Close()
	defer own.Close()
	m, s := newMaster(netip.MustParseAddrPort(own.Listener.Addr().String()))
	for url, want := range map[string]string{
		plain.URL + "/hush/moved": "status 307", plain.URL + "/hush": "another protocol", secure.URL + "/hush": "does not trust", own.URL + "/hush": "a port of the cluster",
	} {
		m.add(t, "a", dcos.ReceiverHeartbeat, url)
		if err := s.Test(t.Context(), "a", "ann"); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestTheNextLeaderEndsAnAlertThatWasOnItsWay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, s := newMaster()
		s.web.Transport = m
		m.add(t, "a", dcos.ReceiverSlack, "http://hang.test")
		go m.lead(t.Context(), s)
		<-time.After(6 * time.Second)
		to, _ := m.View().Receiver("a")
		next := follow(to, m.View().AlertBook("a"))
		next.look(nil, clock())
		if next.look(nil, clock().Add(firstCalm)); len(next.book.Alerts) != 1 || next.book.Alerts[0].Ended == 0 {
			t.Errorf("%+v", next.book)
		}
	})
}
