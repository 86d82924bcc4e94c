// Package endpoint has what the handlers of /dcos/v1 share: their configuration, the router, and the ways to
// answer with a list, a change or metrics.
package endpoint

import (
	"crypto/rand"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/access/signon"
	"github.com/dcos-go/dcos/pkg/master/scheduling/size"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/state"
)

// A Server is what the handlers of all capabilities share.
type Server struct {
	Config
	// Builds counts those that this master has led.
	Builds  struct{ Succeeded, Failed atomic.Uint64 }
	guesses guessMemo
}

// NewServer fills in what c leaves out.
func NewServer(c Config) *Server {
	if c.Random == nil {
		c.Random = rand.Reader
	}
	if c.LowDisk == nil {
		c.LowDisk = func(dcos.MasterID) bool { return false }
	}
	if c.Refuses == nil {
		c.Refuses = func() error { return nil }
	}
	if c.Alive == nil {
		c.Alive = func(dcos.MasterID) bool { return true }
	}
	if c.Usage == nil {
		c.Usage = noUsage
	}
	if c.UseHistory == nil {
		c.UseHistory = noHistory{c.State.Time}
	}
	if c.Sizes == nil {
		c.Sizes = size.New()
	}
	if c.ClosedPorts == nil {
		c.ClosedPorts = func() []dcos.NodeID { return nil }
	}
	if c.ClusterKeys == nil {
		c.ClusterKeys = func() *auth.ClusterKeys { return nil }
	}
	if c.SignOn == nil {
		c.SignOn = signon.New(signon.Config{Proposer: c.State.Proposer, Feed: c.State.Feed, Keys: c.ClusterKeys, Log: c.Log})
	}
	return &Server{Config: c}
}

// MayChangePackage checks the user's grant on an installed package.
func MayChangePackage(r *http.Request, id dcos.AppID) error {
	return auth.Allow(api.PrincipalOf(r.Context()), Need(auth.PackagesPath, auth.ActionWrite).On(id))
}

// CAHash returns the hash of the CA certificate that join tokens contain.
func (s *Server) CAHash() [32]byte { return link.CAHash(s.ClusterKeys().CA.Cert()) }

// ShowOne answers with something of which the cluster has one.
func ShowOne[T any](s *Server, row func(state.View) T) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		v, err := s.State.View(w, r)
		if err == nil {
			api.WriteJSON(w, http.StatusOK, row(v))
		}
		return err
	}
}

type guessMemo struct {
	sync.Mutex
	secret.Guesses
}

// Holds compares a value that a client has sent with a secret's; see secret.Guesses.
func (s *Server) Holds(v state.View, id dcos.SecretID, value []byte) (same, compared bool) {
	s.guesses.Lock()
	defer s.guesses.Unlock()
	return s.guesses.Holds(v, s.ClusterKeys(), id, value)
}

// The intervals of a stream.
const (
	FlushEvery = 250 * time.Millisecond // sends each changed row once per interval
	FlushSoon  = 20 * time.Millisecond  // the same after a quiet time, for changes that come together
	LookEvery  = 2 * time.Second        // for what changes without a commit, such as who leads
	PingEvery  = 15 * time.Second
	UsageEvery = 5 * time.Second // for the measured usage of nodes

	UsagePerNode = 5 * time.Millisecond // the least time between two rows that tell only usage, on average
)

// ReadableApps returns what the request's principal may read of the tree of groups.
func ReadableApps(r *http.Request) dcos.Scope {
	return auth.ScopeOf(api.PrincipalOf(r.Context()), Need(auth.AppsPath, auth.ActionRead))
}

// Need returns the permission for an action on a path.
func Need(path, action string) auth.Permission { return auth.Permission{Path: path, Action: action} }
