// Package mesos serves Mesos' HTTP APIs: the master's for schedulers and for
// operators, its older JSON endpoints, and the agent's calls that give people
// access to running tasks.
//
// It keeps Mesos' names, units and formats. It makes no decisions.
package mesos

import (
	"context"
	"log/slog"
	"sync"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/framework"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
)

// Frameworks is what only the leader knows about frameworks. *framework.Server implements it.
type Frameworks interface {
	Snapshot(ctx context.Context) (framework.Snapshot, error)
	Inspect(ctx context.Context, f func(*offer.Core)) error
}

// Config holds what the master's part of the API needs.
type Config struct {
	State api.State
	// Leader returns the leading master, 0 if there is none.
	Leader func() dcos.MasterID
	// Leads reports whether that is this master. Frameworks is asked only then. Both may be nil.
	Leads      func() bool
	Frameworks Frameworks
	// Settings are those of this master.
	Settings config.Config
	Log      *slog.Logger
}

type server struct {
	Config
	started dcos.Time
	tally   tally

	mu     sync.Mutex
	last   *summary // guarded by mu; never modified
	offers *offers  // guarded by mu; the last ones, if they were many
}

// Routes returns the master's API for operators.
func Routes(c Config) api.Dialect {
	s := &server{Config: c, started: c.State.Time()}
	return api.Dialect{Name: "mesos", WriteError: writeMasterError, Routes: s.routes()}
}

func (s *server) leads() bool { return s.Leads != nil && s.Leads() }
