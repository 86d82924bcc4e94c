package resolver

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/dnsname"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

func openFile(t *testing.T, name, text string) *os.File {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

// connectAgent plays the agent: it returns the server's questions and answers them.
func connectAgent(t *testing.T, s *server) (asked <-chan wire.Watch, say func(wire.Msg)) {
	t.Helper()
	ours, theirs := net.Pipe()
	watches := make(chan wire.Watch, 16)
	ended := make(chan struct{})
	go func() { // until the pipe is closed
		defer close(ended)
		s.serveAgent(theirs)
	}()
	read := make(chan struct{})
	go func() { // until the pipe is closed
		defer close(read)
		for {
			m, _, err := wire.ReadMsg(ours, nil)
			if err != nil {
				return
			}
			watches <- m.(wire.Watch)
		}
	}()
	t.Cleanup(func() { ours.Close(); <-ended; <-read })
	return watches, func(m wire.Msg) {
		t.Helper()
		if err := wire.WriteMsg(ours, m); err != nil {
			t.Error(err)
		}
	}
}

func TestServerAsksOnceAndFollowsChanges(t *testing.T) {
	t.Parallel()
	file := openFile(t, "answers", "")
	s := newServer(file, &upstreams{})
	asked, say := connectAgent(t, s)
	say(wire.Welcome{})
	if w := <-asked; len(w.Add) != 0 {
		t.Fatalf("a new server asks for %v", w.Add)
	}
	got := make(chan string)
	go func() { got <- short(s.answer(query("Web.dcos.", dns.TypeA), anybody, false)) }()
	if w := <-asked; strings.Join(w.Add, " ") != "web.dcos" {
		t.Fatalf("the server asks for %v", w.Add)
	}
	say(wire.Answers{Answers: []wire.Answer{answer("web.dcos", "10.0.0.1:0")}})
	if a := <-got; a != "NOERROR; A 10.0.0.1" {
		t.Errorf("answer %s", a)
	}
	say(wire.Answers{Answers: []wire.Answer{answer("web.dcos", "10.0.0.2:0")}})
	say(wire.Welcome{}) // another master leads and has to hear of all names
	if w := <-asked; strings.Join(w.Add, " ") != "web.dcos" {
		t.Errorf("a new master is asked for %v", w.Add)
	}
	if a := short(s.answer(query("web.dcos.", dns.TypeA), anybody, false)); a != "NOERROR; A 10.0.0.2" {
		t.Errorf("after a change: %s", a)
	}

	// The next server knows the answers without a master, even if the file is damaged at
	// its end.
	s.write()
	if _, err := file.Seek(0, 2); err != nil {
		t.Fatal(err)
	}
	if _, err := file.WriteString("\x00\x00\x10\x00half"); err != nil {
		t.Fatal(err)
	}
	next := newServer(file, &upstreams{})
	if a := short(next.answer(query("web.dcos.", dns.TypeA), anybody, false)); a != "NOERROR; A 10.0.0.2" {
		t.Errorf("after a restart: %s", a)
	}
}

func TestOtherNamesAreForwardedToTheMachinesServers(t *testing.T) {
	t.Parallel()
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(udp.LocalAddr().String())
	up := &dns.Server{PacketConn: udp, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		m := new(dns.Msg).SetReply(q)
		rr, _ := dns.NewRR(q.Question[0].Name + " 60 IN A 192.0.2.1")
		m.Answer = append(m.Answer, rr)
		_ = w.WriteMsg(m)
	})}
	ended := make(chan struct{})
	go func() { defer close(ended); _ = up.ActivateAndServe() }()
	t.Cleanup(func() { _ = up.ShutdownContext(context.Background()); <-ended })
	conf := openFile(t, "resolv.conf", "search example.com\nnameserver 127.0.54.1\nnameserver 127.0.0.1\n")
	s := newServer(openFile(t, "answers", ""), &upstreams{file: conf.Name(), port: port, not: map[string]bool{"127.0.54.1": true}})
	if a := short(s.answer(query("example.com.", dns.TypeA), anybody, false)); a != "NOERROR; A 192.0.2.1" {
		t.Errorf("example.com: %s", a)
	}
	for name, want := range map[string]string{"example.com.": "NOERROR; CNAME example.com.; A 192.0.2.1", "intranet.": "NXDOMAIN"} {
		q := query(name+dnsname.AsWritten+".", dns.TypeA)
		if m := s.answer(q, anybody, false); short(m) != want || m.Id != q.Id || m.Question[0] != q.Question[0] {
			t.Errorf("%s in a search: %v, want %s", name, m, want)
		}
	}
	s.upstreams.not["127.0.0.1"] = true
	if a := short(s.answer(query("example.com.", dns.TypeA), anybody, false)); a != "SERVFAIL" {
		t.Errorf("without a name server: %s", a)
	}
	if a := short(s.answer(new(dns.Msg), anybody, false)); a != "NOTIMP" {
		t.Errorf("a message without a question: %s", a)
	}
}

// nameServer listens at an address. It answers with a code, or not at all while that is
// negative, and counts the queries.
func nameServer(t *testing.T, addr string, code, asked *atomic.Int32) (port string) {
	t.Helper()
	udp, err := net.ListenPacket("udp", addr)
	if err != nil {
		t.Fatal(err)
	}
	started, ended := make(chan struct{}), make(chan struct{})
	up := &dns.Server{PacketConn: udp, NotifyStartedFunc: func() { close(started) }, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		if asked.Add(1); code.Load() >= 0 {
			_ = w.WriteMsg(new(dns.Msg).SetRcode(q, int(code.Load())))
		}
	})}
	go func() { defer close(ended); _ = up.ActivateAndServe() }()
	<-started
	t.Cleanup(func() { _ = up.Shutdown(); <-ended })
	_, port, _ = net.SplitHostPort(udp.LocalAddr().String())
	return port
}

func TestQueriesPassADeadNameServerUntilItAnswersAgain(t *testing.T) {
	t.Parallel()
	var first, second, askedFirst, askedSecond atomic.Int32
	first.Store(-1)
	second.Store(dns.RcodeNameError)
	port := nameServer(t, "127.0.55.1:0", &first, &askedFirst)
	nameServer(t, "127.0.55.2:"+port, &second, &askedSecond)
	u := &upstreams{file: openFile(t, "resolv.conf", "nameserver 127.0.55.1\nnameserver 127.0.55.2\noptions timeout:1\n").Name(), port: port}
	const queries = 20
	for range queries {
		if m := u.forward(query("example.com.", dns.TypeA), false); m.Rcode != dns.RcodeNameError {
			t.Fatalf("answer %s", short(m))
		}
	}
	if n := askedFirst.Load(); n > queries/2 {
		t.Errorf("the dead server got %d of %d queries", n, queries)
	}
	first.Store(dns.RcodeSuccess)
	for deadline := time.Now().Add(time.Minute); u.forward(query("example.com.", dns.TypeA), false).Rcode != dns.RcodeSuccess; {
		if <-time.After(20 * time.Millisecond); time.Now().After(deadline) {
			t.Fatal("the first server is not asked again")
		}
	}
}

func TestOneSlowLookupDoesNotMakeANameServerSilent(t *testing.T) {
	t.Parallel()
	var code, asked atomic.Int32
	code.Store(-1)
	u := &upstreams{file: openFile(t, "resolv.conf", "options timeout:1\n").Name(), port: nameServer(t, "127.0.0.1:0", &code, &asked)}
	u.forward(query("lame.example.", dns.TypeA), false)
	u.forward(query("lame.example.", dns.TypeAAAA), false)
	if u.isSilent("127.0.0.1") || asked.Load() != 2 {
		t.Errorf("after %d queries the server counts as silent: %v", asked.Load(), u.isSilent("127.0.0.1"))
	}
}

func TestMachinesNameResolvesWhereNoServerKnowsIt(t *testing.T) {
	t.Parallel()
	var code, asked atomic.Int32
	port := nameServer(t, "127.0.0.1:0", &code, &asked)
	s := newServer(openFile(t, "answers", ""), &upstreams{file: openFile(t, "resolv.conf", "").Name(), port: port})
	watches, say := connectAgent(t, s)
	say(wire.Answers{Answers: []wire.Answer{answer("node-7", "10.0.0.7:0")}})
	say(wire.Welcome{})
	<-watches
	if a := short(s.answer(query("node-7.", dns.TypeA), anybody, false)); a != "NOERROR" {
		t.Errorf("a server knows it: %s", a)
	}
	code.Store(dns.RcodeNameError)
	for name, want := range map[string]string{"Node-7.": "NOERROR; A 10.0.0.7", "node-8.": "NXDOMAIN"} {
		if a := short(s.answer(query(name, dns.TypeA), anybody, false)); a != want {
			t.Errorf("%s: %s, want %s", name, a, want)
		}
	}
}

func TestNamesWithDotsAreAskedForOnlyOnNetworksThatHaveSome(t *testing.T) {
	t.Parallel()
	const zone = "." + dcos.AliasZone
	s := newServer(openFile(t, "answers", ""), &upstreams{})
	s.cache.restore(time.Now(), []wire.Answer{answer("_dotted.a"+zone, "10.0.0.1:0"), answer("bucket.minio.a"+zone, "10.0.0.1:0"), {Name: "_dotted.b" + zone}})
	for name, want := range map[string]string{"bucket.minio.a": "NOERROR; A 10.0.0.1", "example.com.b": "NXDOMAIN", "no.master.a": "NXDOMAIN"} {
		if got := short(s.answer(query(name+zone+".", dns.TypeA), anybody, false)); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
	if s.cache.names["example.com.b"+zone] != nil {
		t.Error("a master is asked for a foreign name")
	}
}
