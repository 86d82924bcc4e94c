package repository

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// replica is this master's copy of one repository.
type replica struct {
	row  *dcos.Repository
	busy chan struct{} // holds an element while somebody reads the repository
	last atomic.Pointer[reading]
}

// reading is the outcome of reading a repository. It does not change.
type reading struct {
	origin
	packages *catalog.Catalog // of the last good copy; nil if there is none
	flaws    []catalog.Flaw
	at       time.Time // when it was tried; zero for a copy from the disk
	err      error     // of the last try
	slow     bool      // the last try was given up because a request did not want to wait
}

// origin describes the document of a copy. It is stored with the copy.
type origin struct {
	ETag     string    `json:"etag,omitempty"`
	Modified string    `json:"modified,omitempty"`
	Fetched  time.Time `json:"fetched"`
}

func newReplica(row *dcos.Repository) *replica {
	return &replica{row: row, busy: make(chan struct{}, 1)}
}

// holds reports whether the copy is of this repository as it is now.
func (c *replica) holds(row *dcos.Repository) bool {
	return c.row.URI == row.URI && bytes.Equal(c.row.Sealed, row.Sealed) && bytes.Equal(c.row.Content, row.Content)
}

// fileName returns the name of a repository's copy on the disk.
func fileName(row *dcos.Repository) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", row.Name, row.URI, row.Sealed))
	return hex.EncodeToString(sum[:16]) + copySuffix
}

// renew returns the newest copy after fetching it again if it is older than maxAge.
// It gives up after a while, and returns what there is then.
func (r *Repositories) renew(ctx context.Context, c *replica, maxAge, wait time.Duration) *reading {
	last := c.last.Load()
	if r.isFresh(c, maxAge) {
		return last
	}
	asked := ctx
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	select {
	case c.busy <- struct{}{}:
		defer func() { <-c.busy }()
	case <-ctx.Done(): // somebody else is reading it
		if last = c.last.Load(); last == nil {
			last = &reading{err: errSlow(wait)}
		}
		return last
	}
	if r.isFresh(c, maxAge) {
		return c.last.Load()
	}
	next := r.read(ctx, c)
	if asked.Err() != nil { // the client has gone, which says nothing about the repository
		return next
	}
	if next.err != nil && ctx.Err() != nil {
		next.slow, next.err = wait < fetchTime, errSlow(wait)
	}
	if next.err != nil {
		r.c.Log.Warn("cannot read a package repository", "repository", c.row.Name, "err", next.err)
	}
	c.last.Store(next)
	return next
}

func errSlow(wait time.Duration) error {
	return fmt.Errorf("%w: it was not read within %s", dcos.ErrUnavailable, wait)
}

func (r *Repositories) isFresh(c *replica, maxAge time.Duration) bool {
	last := c.last.Load()
	return last != nil && (c.row.Content != nil || r.c.Now().Sub(last.at) < maxAge)
}

// read reads a repository. If that fails, the result has the packages of the last
// good copy.
func (r *Repositories) read(ctx context.Context, c *replica) *reading {
	now := r.c.Now()
	if c.row.Content != nil {
		packages, flaws, err := readDocument(c.row.URI, bytes.NewReader(c.row.Content), "")
		return &reading{packages: packages, flaws: flaws, err: err, at: now, origin: origin{Fetched: now}}
	}
	last := c.last.Load()
	if last == nil || last.packages == nil {
		last = r.load(c.row)
	}
	next, err := r.fetch(ctx, c.row, last)
	if errors.Is(err, errUnchanged) {
		next, err = *last, nil
	}
	if err != nil {
		next = *last
	}
	next.at, next.err, next.slow = now, err, false
	return &next
}
