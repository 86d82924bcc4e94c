// Package repository gives masters the packages of all repositories: those that come
// with dcos, those that operators have uploaded, and those that are fetched from web
// servers.
//
// Each master keeps its own copy of what it fetches, in memory and on disk. A server
// that is down, slow or answers nonsense therefore takes no package away: the last
// good copy stays in use. Documents are limited in size, and are read package by
// package.
package repository

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/outbound"
	"github.com/dcos-go/dcos/pkg/state"
)

// Config holds what Repositories need.
type Config struct {
	// Bundled are the packages that come with dcos.
	Bundled *catalog.Catalog
	// Dir holds the copies. It is created if necessary.
	Dir string
	// Open opens sealed addresses.
	Open func(sealed []byte) ([]byte, error)
	// Refuse returns the addresses and ports to which no repository may lead.
	Refuse func() []netip.AddrPort
	// Now is the clock; nil means time.Now.
	Now func() time.Time
	Log *slog.Logger
}

// How long copies are used, and how long somebody waits for a new one.
const (
	fresh       = time.Minute      // on use, an older copy is renewed first
	renewAfter  = 10 * time.Minute // without use
	checkEvery  = 15 * time.Second // whether a copy must be renewed without use
	patience    = 3 * time.Second  // of a request, if there is a copy; three times as long if there is none
	addPatience = 45 * time.Second // of the request that adds a repository
	fetchTime   = 5 * time.Minute  // without a request that waits
	redirects   = 5
)

// Repositories are the package repositories of a cluster.
type Repositories struct {
	c           Config
	client      *http.Client
	patience    time.Duration // see patience; tests have less
	addPatience time.Duration // see addPatience; tests have more

	mu     sync.Mutex
	copies map[string]*replica // guarded by mu; by the repository's name
}

// New returns the repositories. Nothing is fetched yet.
func New(c Config) *Repositories {
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Refuse == nil {
		c.Refuse = func() []netip.AddrPort { return nil }
	}
	return &Repositories{c: c, client: outbound.Client(redirects, c.Refuse), patience: patience, addPatience: addPatience, copies: map[string]*replica{}}
}

// Packages returns the packages of all repositories in the state, in their order.
// Copies older than a minute are renewed first, unless that takes more than a few
// seconds.
func (r *Repositories) Packages(ctx context.Context, v state.View) *catalog.Catalog {
	rows := v.Repositories()
	found := make([]*catalog.Catalog, len(rows))
	r.each(rows, func(i int, c *replica) {
		wait := r.patience
		if last := c.last.Load(); last == nil || last.packages == nil {
			wait *= 3
		}
		found[i] = r.renew(ctx, c, fresh, wait).packages
	})
	bundled, _ := slices.BinarySearchFunc(rows, 0, func(row *dcos.Repository, at int) int { return int(row.Place) - at })
	found = slices.Insert(found, bundled, r.c.Bundled)
	return catalog.Merge(slices.DeleteFunc(found, func(c *catalog.Catalog) bool { return c == nil })...)
}

// each calls f for each repository, side by side.
func (r *Repositories) each(rows []*dcos.Repository, f func(i int, c *replica)) {
	var running sync.WaitGroup
	for i, row := range rows {
		c := r.replica(row)
		running.Go(func() { f(i, c) })
	}
	running.Wait()
}

func (r *Repositories) replica(row *dcos.Repository) *replica {
	r.mu.Lock()
	defer r.mu.Unlock()
	c, ok := r.copies[row.Name]
	if !ok || !c.holds(row) {
		c = newReplica(row)
		r.copies[row.Name] = c
	}
	return c
}

// Try reads a repository that is not in the state yet. It returns an error if it
// cannot be used.
func (r *Repositories) Try(ctx context.Context, row *dcos.Repository) error {
	c := newReplica(row)
	got := r.renew(ctx, c, 0, r.addPatience)
	switch {
	case got.err != nil:
		return got.err
	case got.packages.Len() == 0 && len(got.flaws) > 0:
		return fmt.Errorf("%w: no package is valid: %w", ErrFormat, got.flaws[0])
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.copies[row.Name] = c
	return nil
}

// Status is what a master knows about a repository.
type Status struct {
	Packages int
	Problem  string // what is wrong with it, or ""
}

// Status returns what was found when a repository was last read.
func (r *Repositories) Status(row *dcos.Repository) Status {
	last := r.replica(row).last.Load()
	if last == nil {
		return Status{Problem: "not read yet"}
	}
	var s Status
	if last.packages != nil {
		s.Packages = last.packages.Len()
	}
	var problems []string
	if last.err != nil {
		words := last.err.Error()
		if last.packages != nil {
			words += "; the copy of " + last.Fetched.UTC().Format(time.RFC3339) + " is in use"
		}
		problems = append(problems, words)
	}
	if n := len(last.flaws); n > 0 {
		words := fmt.Sprintf("%d packages are left out: ", n)
		if n == 1 {
			words = "left out: "
		}
		for i, f := range last.flaws {
			if i == maxFlaws {
				words += "; ..."
				break
			}
			if i > 0 {
				words += "; "
			}
			words += f.Error()
		}
		problems = append(problems, words)
	}
	s.Problem = strings.Join(problems, "; ")
	return s
}

// maxFlaws is how many broken packages a status names.
const maxFlaws = 5

// Run renews copies that nobody uses, so that every master has one when a server
// fails, and deletes those of repositories that were removed.
func (r *Repositories) Run(ctx context.Context, feed state.Feed) error {
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for {
		rows := feed.View().Repositories()
		r.each(rows, func(_ int, c *replica) {
			age := renewAfter
			if last := c.last.Load(); last != nil && last.slow {
				age = 0
			}
			r.renew(ctx, c, age, fetchTime)
		})
		r.forget(rows)
		select {
		case <-tick.C:
			tick.Reset(coarse.Round(checkEvery))
		case <-ctx.Done():
			return nil
		}
	}
}

// forget drops the copies of repositories that are not among rows.
func (r *Repositories) forget(rows []*dcos.Repository) {
	keep := map[string]bool{}
	names := map[string]bool{}
	for _, row := range rows {
		names[row.Name], keep[fileName(row)] = true, true
	}
	r.mu.Lock()
	for name := range r.copies {
		if !names[name] {
			delete(r.copies, name)
		}
	}
	r.mu.Unlock()
	if err := r.clean(keep); err != nil {
		r.c.Log.Warn("cannot delete old copies of package repositories", "err", err)
	}
}
