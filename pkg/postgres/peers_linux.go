package postgres

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/postgres/quorum"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// signatureHeader ties a question to the service, and a status to the question.
const signatureHeader = "Keeper-Signature"

// peerClient looks a name up for each request, which keeps it in the machine's cache for a time without masters.
var peerClient = &http.Client{
	Transport:     &http.Transport{DisableKeepAlives: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// ask returns the status of the supervisor on a host.
func (c *config) ask(ctx context.Context, host string) (s quorum.Status, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.patience()/3)
	defer cancel()
	nonce := rand.Text()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address(host, c.KeeperPort)+"/status?"+nonce, http.NoBody)
	if err != nil {
		return s, err
	}
	req.Header.Set(signatureHeader, c.sign("question", nonce))
	res, err := peerClient.Do(req)
	if err != nil {
		return s, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, maxMessage))
	if err != nil {
		return s, err
	}
	if !hmac.Equal([]byte(res.Header.Get(signatureHeader)), []byte(c.sign("status", nonce, string(body)))) {
		return s, fmt.Errorf("%s does not answer as a keeper of this service", host)
	}
	err = json.Unmarshal(body, &s)
	return s, err
}

// askAll returns the statuses of the instances that answer, sorted by name.
func (c *config) askAll(ctx context.Context) []quorum.Status {
	all := make([]quorum.Status, len(c.Hosts))
	var wg sync.WaitGroup
	for i, name := range slices.Sorted(maps.Keys(c.Hosts)) {
		wg.Go(func() { all[i], _ = c.ask(ctx, c.Hosts[name]) })
	}
	wg.Wait()
	return slices.DeleteFunc(all, func(s quorum.Status) bool { return s.Self == "" })
}

// reachable reports whether a server takes connections. The kernel accepts them even for a hung
// one, but only a working one hangs up on a client that has nothing to say. It logs nothing then.
func reachable(ctx context.Context, at string) bool {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", at)
	if err != nil {
		return false
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if tcp, ok := c.(*net.TCPConn); !ok || tcp.CloseWrite() != nil {
		return false
	}
	_, err = c.Read(make([]byte, 1))
	return err == nil || errors.Is(err, io.EOF)
}

// board holds the status that a supervisor publishes, and those that it has read.
type board struct {
	*config
	probing atomic.Pointer[time.Time] // when the write of watchDisk began, while it lasts

	mu   sync.Mutex
	own  quorum.Status       // guarded by mu
	seen map[string]sighting // guarded by mu
}

type sighting struct {
	quorum.Peer
	at time.Time
}

func (b *board) publish(s quorum.Status) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s.Trouble = b.own.Trouble
	b.own = s
}

func (b *board) setTrouble(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.own.Trouble = ""; err != nil {
		b.own.Trouble = err.Error()
	}
}

func (b *board) status() quorum.Status {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.own
}

// peers returns the recent statuses.
func (b *board) peers() (all []quorum.Peer) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range b.seen {
		if age := time.Since(s.at); age < b.patience()/2 {
			s.Reachable = s.Reachable && age < 3*tick
			all = append(all, s.Peer)
		}
	}
	return all
}

// poll reads the status of an instance until ctx ends.
func (b *board) poll(ctx context.Context, name string) {
	for sleep.For(ctx, tick) {
		s, err := b.ask(ctx, b.Hosts[name])
		if err != nil || s.Self.Instance() != name {
			sleep.For(ctx, tick)
			continue
		}
		limited, cancel := context.WithTimeout(ctx, b.patience()/3)
		p := quorum.Peer{Status: s, Reachable: s.Role == quorum.Primary && reachable(limited, address(b.Hosts[name], b.Port))}
		cancel()
		b.mu.Lock()
		b.seen[name] = sighting{p, time.Now()}
		b.mu.Unlock()
	}
}

// ServeHTTP answers peers, name servers and checks. No request changes anything.
func (b *board) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s := b.status()
	body, err := json.Marshal(s)
	switch path := r.URL.Path; {
	case path != "/live" && len(s.Voters.Members) > 1 && b.diskHangs():
		http.Error(w, "the disk hangs", http.StatusServiceUnavailable)
	case path == "/status" && err == nil && hmac.Equal([]byte(r.Header.Get(signatureHeader)), []byte(b.sign("question", r.URL.RawQuery))):
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set(signatureHeader, b.sign("status", r.URL.RawQuery, string(body)))
		_, _ = w.Write(body) // the peer asks again
	case path == "/primary" && s.Serves(b.peers()), path == "/standby" && s.Role == quorum.Standby && s.Ready,
		path == "/ready" && s.Ready, path == "/live":
	default:
		http.Error(w, string(s.Role), http.StatusServiceUnavailable)
	}
}
