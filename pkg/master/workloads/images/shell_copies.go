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

// maxStandIns is how many other agents a push tries.
const maxStandIns = 3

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
func (c *Copies) gather(ctx context.Context, v state.View, o blob.Order, more ...Holder) (missing []string, err error) {
	missing, err = c.Own.Keep(ctx, o)
	earlier, _ := former(v)
	for _, h := range slices.Concat(holders(v, c.Self), earlier, more) {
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
// If the agent with the second copy is full or silent, another takes its place by way of commit.
func (c *Copies) Secure(ctx context.Context, v state.View, digests []string, commit func(state.Command) error) error {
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
	tried := second(v)
	others := slices.DeleteFunc(candidates(v), func(n *dcos.Node) bool { return n == tried })
	for _, n := range others[:min(len(others), maxStandIns)] {
		if commit(state.AnnounceHolder{Node: n.ID}) == nil && c.supply(ctx, holderOf(n), o, nil) == nil {
			return nil
		}
	}
	if len(others) > 0 {
		_ = commit(state.AnnounceHolder{Node: tried.ID}) // it has the older blobs; if this fails, they are copied
	}
	return failed
}

// has reports whether a holder answers that it has one of some blobs.
func (c *Copies) has(ctx context.Context, h Holder, digests []string) bool {
	if len(digests) == 0 {
		return false
	}
	missing, err := c.Reach(h).Keep(ctx, blob.Order{Digests: digests})
	return err == nil && len(missing) < len(digests)
}

// MayLeave returns dcos.ErrUnavailable while another master has blobs that this one lacks.
func (c *Copies) MayLeave(ctx context.Context, v state.View, id dcos.MasterID) error {
	missing, err := c.Own.Keep(ctx, blob.Order{Digests: blobs(v)})
	if id != c.Self && c.has(ctx, Holder{Master: id}, missing) {
		return fmt.Errorf("%w: the leader is yet to copy images from this master: try again later, and see `dcos status` if it lasts", dcos.ErrUnavailable)
	}
	return err
}

// Repair gives every holder all blobs, and removes those that have expired. A former holder is
// emptied only when two others have everything.
func (c *Copies) Repair(ctx context.Context, v state.View, now dcos.Time) (r state.ReportImages, complete bool) {
	o := blob.Order{Digests: blobs(v), Expire: Grace}
	if now < v.ImagesSpared() {
		o.Expire = 0
	}
	lost, err := c.gather(ctx, v, o)
	for n := range v.Nodes() { // the second copy may have moved since the snapshot of restored masters
		if err == nil && o.Expire == 0 && n.State == dcos.NodeActive && c.has(ctx, holderOf(n), lost) {
			lost, err = c.gather(ctx, v, o, holderOf(n))
		}
	}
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
