package auth

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/peer/link"
)

// Renewer holds a machine's certificate for one role and renews it in time. It
// is safe for concurrent use.
type Renewer struct {
	dir string
	log *slog.Logger
	now atomic.Pointer[link.Credentials]
	// failed is why the last renewal did.
	failed atomic.Pointer[error]
	// renewing is held from the request to the use of a certificate, so that no older answer wins.
	renewing sync.Mutex
}

// The renewer checks the clock often, because a timer does not notice that the machine
// was suspended or that its clock was set.
const (
	renewerInterval = 10 * time.Second
	renewerRetry    = time.Minute
)

// NewRenewer returns a renewer for credentials that are already stored in dir.
func NewRenewer(c *link.Credentials, dir string, log *slog.Logger) *Renewer {
	k := &Renewer{dir: dir, log: log}
	k.now.Store(c)
	return k
}

// Credentials returns the current credentials. It has the signature that
// link.Config needs.
func (k *Renewer) Credentials() *link.Credentials { return k.now.Load() }

// Trouble returns why the certificate is neither valid nor replaced, or nil.
func (k *Renewer) Trouble() error {
	if err := k.failed.Load(); err != nil && CheckCredentials(k.Credentials(), time.Now()) != nil {
		return *err
	}
	return nil
}

// Run renews the certificate until ctx ends, and then returns nil. renew
// requests a new certificate for the same identity, and is called every minute
// until it succeeds, more often while the certificate is not valid. A new certificate is used after it has been stored.
func (k *Renewer) Run(ctx context.Context, renew func(ctx context.Context) (*link.Credentials, error)) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-timer.C:
		}
		timer.Reset(k.renewIfDue(ctx, renew))
	}
}

// renewIfDue renews the certificate if necessary and returns when to check
// again.
func (k *Renewer) renewIfDue(ctx context.Context, renew func(ctx context.Context) (*link.Credentials, error)) time.Duration {
	err := k.Ensure(ctx, func(c *link.Credentials) bool { return !due(c.Certificate.Leaf, time.Now()) }, renew)
	if err == nil {
		return renewerInterval
	}
	old := k.Credentials()
	if ctx.Err() == nil {
		k.log.Warn("cannot renew the certificate", "machine", old.Self.String(), "expires", old.Certificate.Leaf.NotAfter, "error", err)
	}
	if CheckCredentials(old, time.Now()) != nil {
		return renewerInterval
	}
	return renewerRetry
}

// Ensure renews the certificate now, unless the credentials are good.
func (k *Renewer) Ensure(ctx context.Context, good func(*link.Credentials) bool, renew func(ctx context.Context) (*link.Credentials, error)) error {
	k.renewing.Lock()
	defer k.renewing.Unlock()
	if good(k.Credentials()) {
		return nil
	}
	c, err := renew(ctx)
	if err == nil {
		err = CheckCredentials(c, time.Now())
	}
	if err == nil {
		err = SaveCredentials(k.dir, c)
	}
	if err != nil {
		k.failed.Store(&err)
		return err
	}
	k.now.Store(c)
	k.failed.Store(nil)
	k.log.Info("certificate renewed", "machine", c.Self.String(), "expires", c.Certificate.Leaf.NotAfter)
	return nil
}
