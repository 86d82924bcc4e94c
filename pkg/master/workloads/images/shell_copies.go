package images

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Grace is how long a blob stays that no image lists. A push sends its manifest last.
const Grace = time.Hour

// afterRestore is how long restored masters remove no blobs, since a newer snapshot may turn up.
const afterRestore = 7 * 24 * time.Hour

// maxMissing bounds the digests of a report.
const maxMissing = 2000

// Disk has the blobs of one machine. *blob.Store and blob.Remote implement it.
type Disk interface {
	Keep(context.Context, blob.Order) (missing []string, _ error)
	Get(ctx context.Context, digest string) (io.ReadCloser, error)
	Put(ctx context.Context, digest string, from io.Reader) error
}

// Copies moves blobs between a master and the other holders.
type Copies struct {
	Self  dcos.MasterID
	Own   *blob.Store
	Reach func(Holder) Disk
}

func transfer(ctx context.Context, digest string, from, to Disk) error {
	r, err := from.Get(ctx, digest)
	if err != nil {
		return err
	}
	defer r.Close()
	return to.Put(ctx, digest, r)
}

// Open reads a blob, which it first fetches from another holder if this master lacks it.
func (c *Copies) Open(ctx context.Context, v state.View, digest string) (*blob.Reader, error) {
	if r, err := c.Own.Open(digest); !errors.Is(err, dcos.ErrNotFound) {
		return r, err
	}
	if _, err := c.gather(ctx, v, blob.Order{Digests: []string{digest}}); err != nil {
		return nil, err
	}
	return c.Own.Open(digest)
}

// gather carries out an order on this master, and returns the blobs that nobody could give it.
func (c *Copies) gather(ctx context.Context, v state.View, o blob.Order) (missing []string, err error) {
	missing, err = c.Own.Keep(ctx, o)
	earlier, _ := former(v)
	for _, h := range append(holders(v, c.Self), earlier...) {
		var last error
		missing = slices.DeleteFunc(missing, func(digest string) bool {
			if err != nil || errors.Is(last, blob.ErrSilent) {
				return false
			}
			if last = transfer(ctx, digest, c.Reach(h), c.Own); errors.Is(last, dcos.ErrExhausted) {
				err = last
			}
			return last == nil
		})
	}
	return missing, err
}

// supply carries out an order on a holder, and sends what it lacks, except for the lost blobs.
func (c *Copies) supply(ctx context.Context, h Holder, o blob.Order, lost []string) error {
	missing, err := c.Reach(h).Keep(ctx, o)
	for _, digest := range missing {
		if _, skip := slices.BinarySearch(lost, digest); err == nil && !skip {
			err = transfer(ctx, digest, c.Own, c.Reach(h))
		}
	}
	if errors.Is(err, blob.ErrSilent) { // its details differ each time, and the state would take them for news
		return fmt.Errorf("%s does not answer", h.Name)
	} else if err != nil {
		return fmt.Errorf("%s: %s", h.Name, err.Error())
	}
	return nil
}

// Secure returns when blobs of this master are on a second machine too, if the cluster has one.
func (c *Copies) Secure(ctx context.Context, v state.View, digests []string) error {
	o := blob.Order{Digests: digests}
	if missing, err := c.Own.Keep(ctx, o); err != nil || len(missing) > 0 {
		return cmp.Or(err, fmt.Errorf("%w: a layer has just expired: push again", dcos.ErrUnavailable))
	}
	var failed error
	for _, h := range holders(v, c.Self) {
		err := c.supply(ctx, h, o, nil)
		if err == nil {
			return nil
		}
		failed = fmt.Errorf("%w: the image got no second copy: %w", dcos.ErrUnavailable, err)
	}
	return failed
}

// Repair gives every holder all blobs, and removes those that have expired. A former holder is
// emptied only when two others have everything.
func (c *Copies) Repair(ctx context.Context, v state.View, now dcos.Time) (r state.ReportImages, complete bool) {
	o := blob.Order{Digests: blobs(v), Expire: Grace}
	if copies, _ := v.ImageCopies(); copies.Restored != 0 && now.Sub(copies.RestoredAt) < afterRestore {
		o.Expire = 0
	}
	lost, err := c.gather(ctx, v, o)
	if err != nil {
		return state.ReportImages{Problem: "the leading master: " + err.Error()}, false
	}
	var failed error
	twice := false
	for _, h := range holders(v, c.Self) {
		err := c.supply(ctx, h, o, lost)
		failed, twice = cmp.Or(failed, err), twice || err == nil
	}
	if failed != nil && !twice && len(o.Digests) > 0 {
		r.Problem = failed.Error()
	}
	earlier, gone := former(v)
	r.Emptied, r.Missing = gone, lost[:min(len(lost), maxMissing)]
	if twice && len(lost) == 0 && o.Expire != 0 {
		for _, h := range earlier {
			if c.supply(ctx, h, blob.Order{Expire: time.Nanosecond}, nil) == nil {
				r.Emptied = append(r.Emptied, h.Node)
			}
		}
	}
	return r, failed == nil && len(lost) == 0
}
