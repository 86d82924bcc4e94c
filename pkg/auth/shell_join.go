package auth

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// joinTimeout bounds one exchange.
const joinTimeout = 15 * time.Second

// maxJoins and maxJoinsPerHost bound the number of concurrent exchanges, since
// anyone who reaches the port can start one.
const (
	maxJoins        = 32
	maxJoinsPerHost = 8
)

// Joining describes a machine that requests a certificate.
type Joining struct {
	Role dcos.Role
	ID   string // as in dcos.Identity
	// Cluster is set if the machine already has data of a cluster.
	Cluster string
	Hosts   []string // names and addresses, for a master's certificate
	Peer    string   // the mTLS port, host:port
	API     string   // a master's API
	Build   string   // version of the binary
	Level   uint64   // highest feature level it supports
	// Had is the certificate of an agent that joins again under its id.
	Had *link.Credentials
	// Seed is the secret from which the id of a pool's machine follows (dcos.TransientID), and
	// Instance what its provider calls the machine.
	Seed, Instance string
}

// Joined is what a machine gets from a master. Printing it shows no keys.
type Joined struct {
	Credentials *link.Credentials
	Gossip      [][]byte
	Masters     []JoinMaster
	ClusterKeys *ClusterKeys // nil for an agent
	Ring        uint64       // serial number of the gossip keys

	shown []byte // see JoinAnswer
}

// Join requests a machine's first certificate with a join token. The master
// must prove that it belongs to the token's cluster.
func Join(ctx context.Context, addr string, token Token, j Joining) (*Joined, error) {
	req := j.request()
	req.Token, req.Secret = token.id, token.secret
	req.had = j.Had
	got, err := exchange(ctx, addr, req, link.Config{}, token.Expect())
	if errors.Is(err, link.ErrCA) {
		return nil, fmt.Errorf("join %s: %w; the token belongs to another cluster, is older than a rotation of the keys, or something intercepts the connection: get a token from the cluster that you want to join", addr, err)
	}
	if err != nil {
		return nil, fmt.Errorf("join %s: %w", addr, err)
	}
	if link.CAHash(got.Credentials.CA) != token.ca && !bytes.Equal(got.shown, token.ca[:]) {
		return nil, fmt.Errorf("join %s: %w: the CA in the answer is not the token's", addr, link.ErrCA)
	}
	return got, nil
}

// Renew requests a new certificate for an agent with its current one, which may
// have expired up to link.RenewGrace ago.
func Renew(ctx context.Context, addr string, now *link.Credentials, j Joining) (*Joined, error) {
	if err := CheckExpiry(now, time.Now()); err != nil {
		return nil, err
	}
	j.Role, j.ID, j.Cluster = now.Self.Role, now.Self.ID, now.Self.Cluster
	cfg := link.Config{Credentials: func() *link.Credentials { return now }}
	got, err := exchange(ctx, addr, j.request(), cfg, link.Expect{Role: dcos.RoleMaster})
	if err != nil {
		return nil, fmt.Errorf("renew the certificate of %s at %s: %w", now.Self, addr, err)
	}
	if !slices.ContainsFunc(now.Trusted(), got.Credentials.CA.Equal) {
		return nil, fmt.Errorf("renew the certificate of %s at %s: %w: the CA in the answer is a different one", now.Self, addr, link.ErrCA)
	}
	return got, nil
}

// GossipKeys requests the cluster's gossip keys and their serial number from a
// master. A machine that was away while the keys changed cannot learn the new
// ones by gossip, because gossip under a key that may have leaked must not
// contain the next one.
func GossipKeys(ctx context.Context, addr string, now *link.Credentials) (keys [][]byte, ring uint64, err error) {
	req := Joining{Role: now.Self.Role, ID: now.Self.ID, Cluster: now.Self.Cluster}.request()
	req.Keys = true
	cfg := link.Config{Credentials: func() *link.Credentials { return now }}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	a, peer, err := roundTrip(ctx, addr, req, cfg, link.Expect{Role: dcos.RoleMaster})
	if err == nil && (a.Cluster != now.Self.Cluster || peer.Cluster != now.Self.Cluster) {
		err = fmt.Errorf("%w: the answer is from cluster %.64q", dcos.ErrInvalid, a.Cluster)
	}
	if err == nil {
		err = checkGossip(a.Gossip)
	}
	if err != nil {
		return nil, 0, fmt.Errorf("gossip keys of %s: %w", addr, err)
	}
	return a.Gossip, a.Ring, nil
}

// Leave tells a master that this machine leaves the cluster for good, in the
// role of its certificate. host is the address by which the others know the
// machine, which distinguishes it from a copy. The error is dcos.ErrDenied if
// the machine is not a member, and dcos.ErrUnavailable if another master, or a
// later attempt, may succeed.
func Leave(ctx context.Context, addr string, now *link.Credentials, host string) error {
	req := Joining{Role: now.Self.Role, ID: now.Self.ID, Cluster: now.Self.Cluster, Hosts: []string{host}}.request()
	req.Leave = true
	cfg := link.Config{Credentials: func() *link.Credentials { return now }}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	if _, _, err := roundTrip(ctx, addr, req, cfg, link.Expect{Role: dcos.RoleMaster}); err != nil {
		return fmt.Errorf("leave the cluster at %s: %w", addr, err)
	}
	return nil
}

// Notice tells a master that the cloud takes this agent's machine back after so much time.
func Notice(ctx context.Context, addr string, now *link.Credentials, left time.Duration) error {
	req := Joining{Role: now.Self.Role, ID: now.Self.ID, Cluster: now.Self.Cluster}.request()
	req.Notice = new(left.Milliseconds())
	cfg := link.Config{Credentials: func() *link.Credentials { return now }}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	if _, _, err := roundTrip(ctx, addr, req, cfg, link.Expect{Role: dcos.RoleMaster}); err != nil {
		return fmt.Errorf("pass the cloud's notice on to %s: %w", addr, err)
	}
	return nil
}

// Ask asks a master of a secret's cluster whether it belongs to that cluster yet. If it
// does not, alone says what it knows.
func Ask(ctx context.Context, addr string, secret ClusterSecret) (alone *Alone, err error) {
	token, _, err := secret.Token(dcos.RoleMaster)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	a, _, err := roundTrip(ctx, addr, JoinRequest{Version: joinVersion, Role: dcos.RoleMaster, Ask: true}, link.Config{}, token.Expect())
	if a.Alone != nil {
		return a.Alone, nil
	}
	if err != nil {
		return nil, fmt.Errorf("ask %s: %w", addr, err)
	}
	return nil, nil
}

// AnyOf calls ask, which calls Join or Renew, for one master after the other
// until one answers. It stops at an error that every master would return, such
// as a refusal. If no master can be reached, it returns the last error.
func AnyOf(ctx context.Context, addrs []string, ask func(addr string) (*Joined, error)) (*Joined, error) {
	err := fmt.Errorf("%w: no master's address is known", dcos.ErrUnavailable)
	for _, addr := range addrs {
		var got *Joined
		if got, err = ask(addr); err == nil || !errors.Is(err, dcos.ErrUnavailable) || ctx.Err() != nil {
			return got, err
		}
	}
	return nil, err
}

func (j Joining) request() JoinRequest {
	return JoinRequest{
		Version: joinVersion, Role: j.Role, ID: j.ID, Cluster: j.Cluster,
		Hosts: j.Hosts, Peer: j.Peer, API: j.API, Build: j.Build, Level: j.Level, Seed: j.Seed, Instance: j.Instance,
	}
}

func exchange(ctx context.Context, addr string, req JoinRequest, cfg link.Config, want link.Expect) (*Joined, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	key, err := NewKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	if req.CSR, err = NewCSR(key); err != nil {
		return nil, err
	}
	if req.had != nil {
		if req.Proof, err = prove(req.had, req.CSR); err != nil {
			return nil, err
		}
	}
	a, peer, err := roundTrip(ctx, addr, req, cfg, want)
	if err != nil {
		return nil, err
	}
	return a.accept(req, key, peer, time.Now())
}

// roundTrip sends a request and reads the answer. A refusal is returned as an
// error.
func roundTrip(ctx context.Context, addr string, req JoinRequest, cfg link.Config, want link.Expect) (a JoinAnswer, peer dcos.Identity, err error) {
	c, err := link.Dial(ctx, addr, link.ProtoJoin, cfg, want)
	if err != nil {
		return a, peer, err
	}
	defer c.Close()
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	if err := writeJoin(c, req); err != nil {
		return a, peer, disconnected(ctx, err)
	}
	if err := readJoin(c, &a); err != nil {
		return a, peer, disconnected(ctx, err)
	}
	return a, c.Peer, a.refused()
}

// disconnected returns the error for a broken connection, which is
// dcos.ErrUnavailable because trying again may help.
func disconnected(ctx context.Context, err error) error {
	if cerr := ctx.Err(); cerr != nil {
		err = cerr
	}
	if errors.Is(err, dcos.ErrInvalid) || errors.Is(err, dcos.ErrExhausted) {
		return err
	}
	return fmt.Errorf("%w: %w", dcos.ErrUnavailable, err)
}

// accept checks an answer and returns its content.
func (a JoinAnswer) accept(req JoinRequest, key *ecdsa.PrivateKey, master dcos.Identity, now time.Time) (*Joined, error) {
	leaf, ca, err := a.certs()
	if err != nil {
		return nil, err
	}
	if a.Cluster != master.Cluster {
		return nil, fmt.Errorf("%w: the answer is from cluster %.64q, but the master belongs to %s", dcos.ErrInvalid, a.Cluster, master.Cluster)
	}
	id := dcos.Identity{Cluster: a.Cluster, Role: req.Role, ID: req.ID}
	j := &Joined{Credentials: newCredentials(id, key, leaf, ca), Gossip: a.Gossip, Ring: a.Ring, Masters: a.Masters, shown: a.Shown}
	if j.Credentials.Also, err = parseAlso(a.Also, a.Cluster); err != nil {
		return nil, err
	}
	if err := CheckCredentials(j.Credentials, now); err != nil {
		return nil, fmt.Errorf("certificate in the master's answer: %w; check the clocks of both machines", err)
	}
	if err := checkGossip(a.Gossip); err != nil {
		return nil, err
	}
	if req.Role != dcos.RoleMaster {
		return j, nil
	}
	if j.ClusterKeys, err = DecodeClusterKeys(a.ClusterKeys); err != nil {
		return nil, err
	}
	if !j.ClusterKeys.CA.cert.Equal(ca) {
		return nil, fmt.Errorf("%w: the secrets in the answer belong to another CA", dcos.ErrInvalid)
	}
	return j, nil
}

// JoinServer answers joins and renewals on a master.
type JoinServer struct {
	cfg JoinConfig
	log *slog.Logger

	mu     sync.Mutex
	wrong  *attempts      // guarded by mu; wrong tokens per host
	active map[string]int // guarded by mu; exchanges per host
}

// JoinConfig configures a JoinServer.
type JoinConfig struct {
	// Roster returns a linearizable view of the state, so that revoked tokens
	// and removed machines are known.
	Roster      func(ctx context.Context) (Roster, error)
	ClusterKeys func() *ClusterKeys
	// Admit is optional. It is called for each machine that joins, but not for
	// renewals, before the answer is sent, and registers masters. If it returns
	// an error, the machine is refused.
	Admit func(ctx context.Context, id dcos.Identity, req JoinRequest) error
	// Leave removes a machine that has asked for it from the cluster.
	Leave func(ctx context.Context, id dcos.Identity, req JoinRequest) error
	// Claim takes the place of Admit for a machine with the token of a pool. It must let only one
	// node have the rental.
	Claim func(ctx context.Context, rental string, id dcos.Identity, req JoinRequest) error
	// Notice drains a machine whose cloud takes it back in so many milliseconds.
	Notice func(ctx context.Context, id dcos.Identity, millis int64) error
	// Alone is set while this master belongs to no cluster. Every request is answered
	// with it and refused for the time being; the other fields but Log have no effect.
	Alone *Alone
	Log   *slog.Logger // optional
}

// NewJoinServer returns a server. It does nothing until Run.
func NewJoinServer(cfg JoinConfig) *JoinServer {
	log := cfg.Log
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	// 20 wrong tokens a minute per host are enough for typing errors and useless
	// for guessing 160 bits.
	return &JoinServer{cfg: cfg, log: log, wrong: newAttempts(20, time.Minute, 4096), active: map[string]int{}}
}

// Accepter accepts connections. link.Listener implements it.
type Accepter interface {
	Accept(ctx context.Context, proto string) (*link.Conn, error)
}

// Run serves joins until ctx ends, and then returns nil.
func (s *JoinServer) Run(ctx context.Context, from Accepter) error {
	var open sync.WaitGroup // exchanges; each ends by joinTimeout or ctx
	defer open.Wait()
	slots := make(chan struct{}, maxJoins)
	for {
		c, err := from.Accept(ctx, link.ProtoJoin)
		if ctx.Err() != nil {
			if err == nil {
				c.Close()
			}
			return nil
		}
		if err != nil {
			return fmt.Errorf("serve joins: %w", err)
		}
		host := link.HostOf(c.RemoteAddr()).String()
		if !s.enter(host) {
			c.Close()
			continue
		}
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			c.Close()
			return nil
		}
		open.Go(func() {
			defer func() { <-slots; s.leave(host) }()
			s.Serve(ctx, c)
		})
	}
}

func (s *JoinServer) enter(host string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.active[host] >= maxJoinsPerHost {
		return false
	}
	s.active[host]++
	return true
}

func (s *JoinServer) leave(host string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.active[host]--; s.active[host] <= 0 {
		delete(s.active, host)
	}
}

// Serve answers and closes one connection.
func (s *JoinServer) Serve(ctx context.Context, c *link.Conn) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	defer c.Close()
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	host := hostOf(c)
	var req JoinRequest
	if err := readJoin(c, &req); err != nil {
		s.log.Debug("cannot read a join request", "from", host, "error", err)
		if errors.Is(err, dcos.ErrInvalid) {
			s.send(c, host, refuseJoin(err))
		}
		return
	}
	if s.cfg.Alone != nil {
		a := refuseJoin(fmt.Errorf("%w: this master belongs to no cluster yet, it waits for the others of its list", dcos.ErrUnavailable))
		a.Alone = s.cfg.Alone
		s.send(c, host, a)
		return
	}
	a, id, err := s.answer(ctx, c.Peer, host, req)
	if err != nil {
		s.log.Warn("join refused", "from", host, "machine", id.String(), "token", req.Token, "error", err)
		s.send(c, host, refuseJoin(err))
		return
	}
	if s.send(c, host, a) && len(req.CSR) > 0 {
		s.log.Info("certificate issued", "from", host, "machine", id.String(), "token", req.Token, "renewal", req.Token == "")
	}
}

func (s *JoinServer) answer(ctx context.Context, peer dcos.Identity, host string, req JoinRequest) (JoinAnswer, dcos.Identity, error) {
	if len(req.Token) > maxTokenID {
		req.Token = ""
	}
	secrets := s.cfg.ClusterKeys()
	if req.Ask {
		return JoinAnswer{Cluster: secrets.CA.Cluster()}, dcos.Identity{}, nil
	}
	now := time.Now()
	s.mu.Lock()
	err := s.wrong.check(host, now)
	s.mu.Unlock()
	if err != nil {
		return JoinAnswer{}, dcos.Identity{}, err
	}
	roster, err := s.cfg.Roster(ctx)
	if err != nil {
		return JoinAnswer{}, dcos.Identity{}, fmt.Errorf("%w: this master cannot reach the others: %w", dcos.ErrUnavailable, err)
	}
	secrets = s.cfg.ClusterKeys() // no older than the roster
	id, rental, err := secrets.admit(roster, req, peer, now)
	if err == nil && rental != nil {
		err = checkSource(roster, rental, host)
	}
	if errors.Is(err, errWrongToken) {
		s.mu.Lock()
		s.wrong.fail(host, now)
		s.mu.Unlock()
	}
	switch {
	case err != nil:
		return JoinAnswer{}, id, err
	case req.Leave:
		return JoinAnswer{Cluster: secrets.CA.Cluster()}, id, s.cfg.Leave(ctx, id, req)
	case req.Notice != nil:
		return JoinAnswer{Cluster: secrets.CA.Cluster()}, id, s.cfg.Notice(ctx, id, *req.Notice)
	}
	// Sign first, so that an invalid request registers nothing.
	a, err := AnswerJoin(secrets, roster, req, id, now, rand.Reader)
	switch {
	case err != nil:
	case rental != nil:
		err = s.cfg.Claim(ctx, rental.ID, id, req)
	case s.cfg.Admit != nil && req.Token != "":
		err = s.cfg.Admit(ctx, id, req)
	}
	return a, id, err
}

func (s *JoinServer) send(c io.Writer, host string, a JoinAnswer) bool {
	err := writeJoin(c, a)
	if err != nil {
		s.log.Warn("cannot send the answer to a join", "to", host, "error", err)
	}
	return err == nil
}

// hostOf returns the peer's address without the port.
func hostOf(c net.Conn) string {
	addr := c.RemoteAddr().String()
	if host, _, err := net.SplitHostPort(addr); err == nil {
		return host
	}
	return addr
}
