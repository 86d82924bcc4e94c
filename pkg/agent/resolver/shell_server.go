package resolver

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sync/singleflight"

	"github.com/dcos-go/dcos/pkg/peer/dnsname"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// Times and limits of the server.
const (
	answerTimeout = 3 * time.Second // for a master's first answer to a name
	dottedTimeout = time.Second     // the same for a short name with dots
	linkTimeout   = time.Second     // for a message to the agent
	saveDelay     = time.Second     // between a change and its writing to the file
	maxQueries    = 2048            // that are answered at the same time; more are dropped
	expireEvery   = 5 * time.Minute
)

// server answers queries. The agent connects to it to carry messages to and from the
// masters.
type server struct {
	file      *os.File // holds the answers for the next process
	upstreams *upstreams
	queries   chan struct{} // one for each query under way
	turn      atomic.Uint32 // the first host of the next answer
	asking    singleflight.Group

	mu       sync.Mutex
	cache    *cache      // guarded by mu
	isolated isolated    // guarded by mu
	agent    net.Conn    // guarded by mu; nil while there is none
	self     wire.Answer // guarded by mu; the machine's own name
	save     bool        // guarded by mu; a write to the file is planned
}

func newServer(file *os.File, up *upstreams) *server {
	s := &server{file: file, upstreams: up, queries: make(chan struct{}, maxQueries), cache: newCache(), isolated: isolated{}}
	s.cache.restore(time.Now(), s.isolated.take(load(file)))
	return s
}

// ServeDNS answers one query.
func (s *server) ServeDNS(w dns.ResponseWriter, q *dns.Msg) {
	select {
	case s.queries <- struct{}{}:
		defer func() { <-s.queries }()
	default:
		return // the client tries again
	}
	_, tcp := w.RemoteAddr().(*net.TCPAddr)
	from, _ := netip.ParseAddrPort(w.RemoteAddr().String()) // it is one of UDP or TCP
	leave, ok := s.admit(from.Addr().Unmap())
	if !ok {
		return
	}
	defer leave()
	m := s.answer(q, from.Addr().Unmap(), tcp)
	fit(q, m, tcp)
	_ = w.WriteMsg(m) // the client tries again
}

func (s *server) answer(q *dns.Msg, asker netip.Addr, tcp bool) *dns.Msg {
	name, ok := questionOf(q)
	switch {
	case !ok:
		return failure(q, dns.RcodeNotImplemented)
	case !dnsname.Ours(name):
		return s.foreign(q, name, tcp)
	case strings.HasSuffix(name, "."+dnsname.AsWritten):
		return s.asWritten(q, name, asker, tcp)
	case dnsname.Gate(name) != "":
		return reply(q, s.dotted(name, asker), int(s.turn.Add(1)&0xffff))
	}
	a, ok := hostOf(name)
	if !ok {
		if a, ok = s.lookup(name, asker, answerTimeout); dnsname.Elects(a.Name, a.Hosts) {
			a, ok = s.primary(a)
		}
		if !ok {
			return failure(q, dns.RcodeServerFailure)
		}
	}
	return reply(q, a, int(s.turn.Add(1)&0xffff))
}

// foreign answers a name that is not the cluster's. The machine's own, which tasks find
// in HOST, resolves even if no name server knows it.
func (s *server) foreign(q *dns.Msg, name string, tcp bool) *dns.Msg {
	m := s.upstreams.forward(q, tcp)
	s.mu.Lock()
	defer s.mu.Unlock()
	if m.Rcode != dns.RcodeSuccess && s.self.Exists && name == s.self.Name {
		return reply(q, s.self, 0)
	}
	return m
}

// asWritten answers a name in dnsname.AsWritten. The search goes on unless it exists by itself.
func (s *server) asWritten(q *dns.Msg, name string, asker netip.Addr, tcp bool) *dns.Msg {
	bare := strings.TrimSuffix(name, dnsname.AsWritten)
	if strings.Count(bare, ".") < 2 {
		return reply(q, wire.Answer{Name: name}, 0)
	}
	own := q.Copy()
	own.Question[0].Name = bare
	m := s.answer(own, asker, tcp)
	if m.Question = q.Question; m.Rcode == dns.RcodeSuccess {
		m.Answer = append([]dns.RR{&dns.CNAME{Hdr: header(q.Question[0].Name, dns.TypeCNAME), Target: bare}}, m.Answer...)
	}
	return m
}

// dotted answers a short name with dots. Without a master it denies one that it does not know:
// most are foreign names, and a failure would end the search for them.
func (s *server) dotted(name string, asker netip.Addr) wire.Answer {
	if gate, _ := s.lookup(dnsname.Gate(name), asker, dottedTimeout); gate.Exists {
		if a, ok := s.lookup(name, asker, dottedTimeout); ok {
			return a
		}
	}
	return wire.Answer{Name: name}
}

// lookup returns the answer to a name. If nobody has asked for it before, it asks the
// master.
func (s *server) lookup(name string, asker netip.Addr, timeout time.Duration) (wire.Answer, bool) {
	s.mu.Lock()
	e, ask := s.cache.get(time.Now(), name, s.isolated[asker])
	if len(ask.Add) > 0 {
		s.tell(ask)
	}
	s.mu.Unlock()
	if e == nil {
		return wire.Answer{}, false
	}
	limit := time.NewTimer(timeout)
	defer limit.Stop()
	select {
	case <-e.known:
	case <-limit.C:
		return wire.Answer{}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isolated.shown(e.answer, asker), true
}

// tell sends a message to the agent. mu must be held, so that the order of messages is
// that of the changes in the cache. If it fails, the agent connects again and asks for
// all names.
func (s *server) tell(w wire.Watch) {
	if s.agent == nil {
		return
	}
	err := s.agent.SetWriteDeadline(time.Now().Add(linkTimeout))
	if err == nil {
		err = wire.WriteMsg(s.agent, w)
	}
	if err != nil {
		s.agent.Close()
		s.agent = nil
	}
}

// serveAgent carries messages until the connection ends.
func (s *server) serveAgent(c net.Conn) {
	defer c.Close()
	s.mu.Lock()
	if s.agent != nil {
		s.agent.Close()
	}
	s.agent = c
	s.mu.Unlock()
	var buf []byte
	for {
		m, b, err := wire.ReadMsg(c, buf)
		if err != nil {
			break
		}
		buf = b
		s.mu.Lock()
		switch m := m.(type) {
		case wire.Welcome: // a session with a master has begun
			s.tell(wire.Watch{Add: s.cache.all()})
		case wire.Answers:
			if len(m.Answers) == 1 && !dnsname.Ours(m.Answers[0].Name) { // from the agent itself
				s.self = m.Answers[0]
			}
			s.cache.put(s.isolated.take(m.Answers))
			s.saveSoon()
		}
		s.mu.Unlock()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.agent == c {
		s.agent = nil
	}
}

// expire forgets names that nobody asks for.
func (s *server) expire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.cache.expire(time.Now()); len(old) > 0 {
		s.tell(wire.Watch{Drop: old})
		s.saveSoon()
	}
}

// saveSoon writes the answers to the file after a short time. mu must be held.
func (s *server) saveSoon() {
	if !s.save {
		s.save = true
		time.AfterFunc(saveDelay, s.write)
	}
}

// write writes all answers to the file. The file is only a help: if a write is
// interrupted, load reads what is whole.
func (s *server) write() {
	s.mu.Lock()
	all := s.cache.answers()
	if len(s.isolated) > 0 {
		all = append(s.isolated.answers(), all...)
	}
	s.save = false
	s.mu.Unlock()
	var b []byte
	for _, a := range all {
		b, _ = wire.AppendFrame(b, wire.Answers{Answers: []wire.Answer{a}})
	}
	if _, err := s.file.WriteAt(b, 0); err == nil {
		_ = s.file.Truncate(int64(len(b)))
	}
}

// maxSaved is the maximum size of the file.
const maxSaved = 64 << 20

func load(file *os.File) []wire.Answer {
	text, err := io.ReadAll(io.NewSectionReader(file, 0, maxSaved))
	if err != nil {
		return nil
	}
	var all []wire.Answer
	for r := bytes.NewReader(text); ; {
		m, _, err := wire.ReadMsg(r, nil)
		if err != nil {
			return all
		}
		if a, ok := m.(wire.Answers); ok {
			all = append(all, a.Answers...)
		}
	}
}
