package node

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// Where masters send new keys to each other, and where the leader has a master or agent take a step.
const (
	offerRoute = "/dcos/v1/internal/keys/offer"
	stepRoute  = "/dcos/v1/internal/keys/step"
)

type keyOffer struct{ PEM []byte }

type keyStep struct {
	Step dcos.KeyStep
	CA   string
}

func (s keyStep) reached(c *link.Credentials) bool { return auth.Reached(c, s.Step, s.CA) }

// stepAnswer says why a machine has not taken a step.
type stepAnswer struct{ Problem string }

func (s keyStep) answer(c *link.Credentials, err error) stepAnswer {
	switch {
	case err != nil:
		return stepAnswer{"has failed: " + err.Error()}
	case !s.reached(c):
		return stepAnswer{"is behind the leader"}
	}
	return stepAnswer{}
}

// changeKeys replaces the cluster's keys. They are stored before they are used.
func (m *masterFiles) changeKeys(change func(*auth.ClusterKeys) (*auth.ClusterKeys, error)) error {
	m.changing.Lock()
	defer m.changing.Unlock()
	next, err := change(m.secrets())
	if err != nil || next == m.secrets() {
		return err
	}
	if err := auth.SaveClusterKeys(m.dir, next); err != nil {
		return err
	}
	m.held.Store(next)
	return nil
}

func (m *masterFiles) follow(v state.View) error {
	return m.changeKeys(func(s *auth.ClusterKeys) (*auth.ClusterKeys, error) { return s.Follow(v.Rotation()) })
}

func (m *masterFiles) takeOffer(next *auth.ClusterKeys) error {
	return m.changeKeys(func(s *auth.ClusterKeys) (*auth.ClusterKeys, error) {
		if s.Has(auth.Fingerprint(next.CA.Cert())) {
			return s, nil
		}
		return s.WithOffer(next)
	})
}

// loginWait is how long logins wait for new keys to be stored. Then they go on with the old ones.
const loginWait = 2 * time.Second

// briefly begins a write unless one is under way, and waits until that has ended or is loginWait old.
func (m *masterFiles) briefly(write func()) {
	ctx, cancel := context.WithTimeout(context.Background(), loginWait)
	defer cancel()
	if m.awaited.CompareAndSwap(nil, new(ctx.Done())) {
		go func() { // ends when the disk answers
			write()
			m.awaited.Store(nil)
			cancel()
		}()
	}
	if over := m.awaited.Load(); over != nil {
		<-*over
	}
}

// loginKeys returns the keys that check logins. Whoever begins a rotation gets a login under the
// new key, and may use it before followRotation has looked.
func (m *master) loginKeys() *auth.ClusterKeys {
	v := m.raft.View()
	if r := v.Rotation(); r.Step == dcos.KeysTrust && r.Serial > m.files.secrets().Rotation().Serial {
		m.files.briefly(func() { _ = m.files.follow(v) }) // followRotation reports a failure
	}
	return m.files.secrets()
}

// followRotation keeps this master at the step that the state names. Until all masters have the
// new keys, each passes them on, since the leader may lack them. No master answers a request for
// them: whoever has the old CA could make one.
func (m *master) followRotation(ctx context.Context) error {
	var since time.Time
	var told sync.Map
	for logged := ""; ; {
		v := m.raft.View()
		r, err := v.Rotation(), m.takeStep(ctx)
		if err == nil {
			err = m.updateAdminFile(v)
		}
		if err != nil && err.Error() != logged {
			logged = err.Error()
			m.log.Warn("cannot follow the rotation of the keys", "step", r.Step.String(), "err", err)
		}
		if time.Since(since) > stepTimeout { // another offer may have taken their place
			since = time.Now()
			told.Clear()
		}
		if keys := m.files.secrets(); r.Step == dcos.KeysTrust && keys.Rotation().CA == r.CA {
			m.sendKeys(ctx, keys.Newest(), &told)
		}
		if err == nil && r.Step != dcos.KeysTrust {
			m.awaitRotation(ctx, r.Serial)
		} else {
			sleep.For(ctx, keysInterval)
		}
		if ctx.Err() != nil {
			return nil
		}
	}
}

// awaitRotation waits for another serial. It rests between entries, so that a busy cluster does not wake it for each.
func (m *master) awaitRotation(ctx context.Context, serial uint64) {
	for v := m.raft.View(); v.Rotation().Serial == serial && ctx.Err() == nil; v = m.raft.View() {
		// Its only errors are the ends of ctx and of raft, which ends ctx.
		_, _ = consensus.Await(ctx, m.raft, func(now state.View) bool { return now.Index() != v.Index() })
		if m.raft.View().Rotation().Serial == serial {
			sleep.For(ctx, keysInterval)
		}
	}
}

// takeStep makes this master's keys, certificate and connections match the state.
func (m *master) takeStep(ctx context.Context) error {
	if err := m.files.follow(m.raft.View()); err != nil {
		return err
	}
	had := m.files.renewer.Credentials()
	if err := m.files.renewer.Ensure(ctx, func(c *link.Credentials) bool { return m.files.secrets().Issued(c) }, m.renew); err != nil {
		return err
	}
	m.listener.CloseUntrusted()
	if !had.CA.Equal(m.files.renewer.Credentials().CA) { // forward no more writes over connections that will be cut
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, p := range m.peers {
			p.Close()
		}
		clear(m.peers)
	}
	return nil
}

// updateAdminFile writes the password of a new cluster secret into the first admin's file, if there is one.
func (m *master) updateAdminFile(v state.View) error {
	logins := v.Rotation().Secret
	if u, ok := v.User(adminName); !ok || logins == nil || u.PasswordHash != logins.AdminHash {
		return nil
	}
	password, err := m.files.secrets().Open(auth.ForFirstAdmin, logins.Admin)
	if lines := readLines(m.adminPath()); err != nil || len(lines) != 2 || lines[0] != adminName || lines[1] == string(password) {
		return err
	}
	return writeFile(m.adminPath(), fmt.Appendf(nil, "%s\n%s\n", adminName, password))
}

func (m *master) ownServing() (*auth.Serving, error) {
	return auth.ServeCA(m.files.secrets, func() []string { return hostsOf(m.advertise) }, m.log)
}

// forNewcomers returns link.Config.ForNewcomers. During a rotation, tokens and user data may name either CA.
func (m *master) forNewcomers() func(proto, serverName string) *tls.Certificate {
	forCurl := sync.OnceValues(m.ownServing)
	return func(proto, serverName string) *tls.Certificate {
		switch other := m.files.secrets().OtherJoinCA(); {
		case other == nil:
		case proto == link.ProtoBoot:
			if serving, err := forCurl(); err == nil {
				c, _ := serving.Certificate(nil) // never fails
				return c
			}
		case serverName == link.NameOfCA(link.CAHash(other.Cert())):
			if c, err := other.Issue(dcos.MasterIdentity(m.files.cluster(), m.files.id), nil, time.Now(), rand.Reader); err == nil {
				return &c.Certificate
			}
		}
		return nil
	}
}

func (p *process) keyRoute(pattern string, h func(*http.Request) (stepAnswer, error)) api.Route {
	return api.Route{
		Method: http.MethodPost, Pattern: pattern, Access: api.Permitted, Need: auth.Permission{Path: "/cluster/masters", Action: auth.ActionWrite},
		Handler: api.Handle(p.log, api.WriteProblem, func(w http.ResponseWriter, r *http.Request) error {
			out, err := h(r)
			if err == nil {
				api.WriteJSON(w, http.StatusOK, out)
			}
			return err
		}),
	}
}

func (m *master) keyRoutes() api.Dialect {
	return api.Dialect{Name: "keys", WriteError: api.WriteProblem, Routes: []api.Route{
		m.keyRoute(offerRoute, func(r *http.Request) (none stepAnswer, _ error) {
			var offer keyOffer
			if err := readFromMaster(r, "offer keys", &offer); err != nil {
				return none, err
			}
			next, err := auth.DecodeClusterKeys(offer.PEM)
			if err != nil {
				return none, err
			}
			return none, m.files.takeOffer(next)
		}),
		m.keyRoute(stepRoute, func(r *http.Request) (none stepAnswer, _ error) {
			var s keyStep
			if err := readFromMaster(r, "rotate keys", &s); err != nil {
				return none, err
			}
			return m.answerStep(r.Context(), s), nil
		}),
	}}
}

func (m *master) answerStep(ctx context.Context, s keyStep) stepAnswer {
	err := m.takeStep(ctx)
	return s.answer(m.files.renewer.Credentials(), err)
}

// keyRoutes returns the agent's part in a rotation. The request only makes it renew its
// certificate: what to trust is in the answer of a master that it has dialed itself.
func (a *localAgent) keyRoutes() api.Dialect {
	return api.Dialect{Name: "keys", WriteError: api.WriteProblem, Routes: []api.Route{
		a.keyRoute(stepRoute, func(r *http.Request) (none stepAnswer, _ error) {
			var s keyStep
			if err := api.ReadJSON(r, &s); err != nil {
				return none, err
			}
			err := a.files.renewer.Ensure(r.Context(), s.reached, a.renew)
			a.listener.CloseUntrusted()
			return s.answer(a.files.renewer.Credentials(), err), nil
		}),
	}}
}
