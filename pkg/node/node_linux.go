// Package node assembles the other packages into a running master, agent or
// both, as the configuration says.
//
// It owns the order in which parts start and stop, and the wiring between packages that know each
// other only by interfaces. A data directory is used by one process at a time. Parts stop in the
// reverse order of their start, and the first part that fails ends the process with its error.
// Decisions and protocols belong to the parts.
package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/machine/systemd"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
)

// Ready describes a running dev cluster to its user.
type Ready struct {
	ClusterID   string
	ClusterName string
	URL         string // of the API and the web page
	Token       string // a bearer token of the first admin
	LoginURL    string // opens the web page logged in; works once
	DataDir     string
	NotEnforced []string // what the runtime cannot enforce on this machine
	// Mesos, Marathon and MesosAgent are the addresses for old clients, if those are open.
	Mesos, Marathon, MesosAgent string
}

// part is one long-running piece of a process. Its run function returns nil
// only after its context has ended.
type part struct {
	name string
	run  func(ctx context.Context) error
}

// stopTimeout is how long a part may take to stop before the next one is
// stopped.
const stopTimeout = 10 * time.Second

// runParts starts the parts in order. When ctx ends or a part fails, it stops
// them in reverse order and returns the first error.
func runParts(ctx context.Context, log *slog.Logger, parts []part) error {
	type running struct {
		part
		cancel context.CancelFunc
		done   chan struct{}
		err    error // set before done is closed
	}
	failed := make(chan *running, len(parts))
	var all []*running
	for _, p := range parts {
		// Parts stop one by one, so their contexts do not end with ctx.
		pctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
		r := &running{part: p, cancel: cancel, done: make(chan struct{})}
		all = append(all, r)
		go func() { // ends with the part
			defer close(r.done)
			r.err = r.run(pctx)
			if pctx.Err() == nil {
				if r.err == nil {
					r.err = errors.New("ended unexpectedly")
				}
				failed <- r
			}
		}()
	}
	var first error
	select {
	case <-ctx.Done():
	case r := <-failed:
		first = fmt.Errorf("%s: %w", r.name, r.err)
		log.Error("a part failed, stopping the process", "part", r.name, "err", r.err)
	}
	patience := stopTimeout
	for i := len(all) - 1; i >= 0; i-- {
		r := all[i]
		r.cancel()
		select {
		case <-r.done:
			if r.err != nil && first == nil {
				first = fmt.Errorf("stop %s: %w", r.name, r.err)
			}
		case <-time.After(patience):
			log.Error("part does not stop", "part", r.name, "after", patience)
			if first != nil { // a disk that hangs blocks many parts, and the restart should not wait for each
				patience = time.Second
			}
		}
	}
	return first
}

// NeedsOperator reports whether a process failed for a reason that only an
// operator can fix, so that starting it again is pointless.
func NeedsOperator(err error) bool {
	return systemd.IsPermanent(err) || errors.Is(err, consensus.ErrRemoved) || errors.Is(err, consensus.ErrRolledBack) || errors.Is(err, journal.ErrDamaged)
}
