package membership

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/serf/serf"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
)

// Ring identifies a set of gossip keys without revealing them.
type Ring struct {
	Serial uint64 // of the change that brought the keys; 0 for the first keys of the cluster
	Keys   string // fingerprint of all keys in order; "" if unknown
}

func (r Ring) text() string { return strconv.FormatUint(r.Serial, 16) + "." + r.Keys }

func parseRing(s string) Ring {
	serial, keys, ok := strings.Cut(s, ".")
	n, err := strconv.ParseUint(serial, 16, 64)
	if !ok || err != nil || len(keys) != 8 {
		return Ring{}
	}
	return Ring{n, keys}
}

func ringOf(serial uint64, keys [][]byte) Ring {
	return Ring{serial, dcos.KeyFingerprint(bytes.Join(keys, nil))}
}

// ringQuery asks every member for its Ring.
const ringQuery = "dcos-ring"

// Ring returns the Ring of this member's keys.
func (g *Gossip) Ring() Ring {
	g.mu.Lock()
	defer g.mu.Unlock()
	return ringOf(g.serial, g.keys)
}

// SetKeys replaces the keys of this member. The first one encrypts, and all of
// them decrypt. They are stored before they are used. A lower serial than the
// current one is ignored.
func (g *Gossip) SetKeys(serial uint64, keys [][]byte) error {
	if err := checkKeys(keys); err != nil {
		return err
	}
	if changed, err := g.storeKeys(serial, keys); err != nil || !changed || g.cfg.Master == 0 {
		return err
	}
	return g.updateTags(func(tags map[string]string) { tags[tagRing] = g.Ring().text() })
}

func (g *Gossip) storeKeys(serial uint64, keys [][]byte) (changed bool, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	same := slices.EqualFunc(keys, g.keys, bytes.Equal)
	if serial < g.serial || serial == g.serial && same {
		return false, nil
	}
	if g.cfg.KeyringFile != "" && !same {
		if err := WriteKeyring(g.cfg.KeyringFile, keys); err != nil {
			return false, err
		}
		// The second copy must not keep a key that was removed.
		if err := WriteKeyring(g.cfg.KeyringFile+goodSuffix, keys); err != nil {
			return false, err
		}
	}
	g.serial, g.keys = serial, keys
	return true, g.useKeys()
}

// useKeys updates memberlist's keyring to g.keys. g.mu must be held. It is called
// repeatedly, because members can change each other's keyrings with the library's
// own messages.
func (g *Gossip) useKeys() error {
	for _, k := range g.keys {
		if err := g.ring.AddKey(bytes.Clone(k)); err != nil {
			return fmt.Errorf("add a gossip key: %w: %w", dcos.ErrInvalid, err)
		}
	}
	if err := g.ring.UseKey(g.keys[0]); err != nil {
		return fmt.Errorf("use a gossip key: %w: %w", dcos.ErrInvalid, err)
	}
	// Remove the last keys first: memberlist shifts the keys after a removed one
	// while others may be reading them.
	have := g.ring.GetKeys()
	for i := len(have) - 1; i > 0; i-- {
		if k := have[i]; !slices.ContainsFunc(g.keys, func(w []byte) bool { return bytes.Equal(w, k) }) {
			if err := g.ring.RemoveKey(k); err != nil {
				return fmt.Errorf("remove a gossip key: %w: %w", dcos.ErrInvalid, err)
			}
		}
	}
	return nil
}

// updateTags changes this member's tags and announces them. serf blocks up to a
// second until they are sent, so no lock that others need is held. What is not
// sent in time is sent later.
func (g *Gossip) updateTags(change func(tags map[string]string)) error {
	g.tagging <- struct{}{} // serf.SetTags must not run concurrently
	defer func() { <-g.tagging }()
	tags := maps.Clone(g.tags)
	change(tags)
	if maps.Equal(tags, g.tags) {
		return nil
	}
	g.tags = tags
	err := g.serf.SetTags(maps.Clone(tags)) // serf keeps the map
	if err != nil && maps.Equal(g.serf.LocalMember().Tags, tags) {
		return nil // only late, as happens with many members
	}
	return err
}

// Lagging asks every living member for its Ring. It returns the names of those
// that do not have this member's keys or do not answer.
func (g *Gossip) Lagging(ctx context.Context) ([]string, error) {
	want := g.Ring().Keys
	waiting := map[string]bool{}
	for _, m := range g.Members() {
		if m.State == Alive {
			waiting[m.Name] = true
		}
	}
	params := g.serf.DefaultQueryParams()
	params.Timeout = max(params.Timeout, queryTimeout)
	answers, err := g.serf.Query(ringQuery, nil, params)
	if err != nil {
		return nil, fmt.Errorf("ask members for their gossip keys: %w: %w", dcos.ErrUnavailable, err)
	}
	defer answers.Close()
	for len(waiting) > 0 {
		select {
		case a, ok := <-answers.ResponseCh():
			if !ok {
				return slices.Sorted(maps.Keys(waiting)), nil
			}
			if parseRing(string(a.Payload)).Keys == want {
				delete(waiting, a.From)
			}
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nil, nil
}

// answer answers a ringQuery.
func (g *Gossip) answer(q *serf.Query) {
	if q.Name != ringQuery {
		return
	}
	if err := q.Respond([]byte(g.Ring().text())); err != nil {
		g.log.Debug("could not answer gossip query", "from", q.SourceNode(), "error", err)
	}
}

// Intervals and timeouts for keys.
const (
	queryTimeout   = 3 * time.Second
	keysEvery      = time.Second
	minFetchPause  = 5 * time.Second // between two fetches
	maxFetchPause  = time.Minute
	fetchSpread    = 5 * time.Millisecond // per member, to spread the load on the masters
	maxFetchSpread = 30 * time.Second
	fetchTimeout   = 20 * time.Second
)

// keepKeys keeps this member's keys up to date until ctx ends.
func (g *Gossip) keepKeys(ctx context.Context) {
	tick := time.NewTicker(keysEvery)
	defer tick.Stop()
	var at time.Time // of the next fetch; zero if none is planned
	failures, last := 0, time.Time{}
	for {
		select {
		case <-tick.C:
			tick.Reset(coarse.Round(keysEvery))
		case <-ctx.Done():
			return
		case <-g.serf.ShutdownCh():
			return
		}
		g.restoreKeys()
		if g.cfg.FetchKeys == nil {
			continue
		}
		n, outdated := g.outdated()
		now := time.Now()
		switch {
		case !outdated:
			at, failures = time.Time{}, 0
			continue
		case at.IsZero():
			at = now.Add(rand.N(min(max(time.Duration(n)*fetchSpread, 1), maxFetchSpread))) //nolint:gosec // spreads load, keeps no secret
			if pause := backoff.Delay(minFetchPause, maxFetchPause, failures); !last.IsZero() && at.Before(last.Add(pause)) {
				at = last.Add(pause)
			}
		}
		if now.Before(at) {
			continue
		}
		if last, at = now, (time.Time{}); g.fetch(ctx) {
			failures = 0
		} else {
			failures++
		}
	}
}

// restoreKeys undoes changes that other members made to the keyring with the
// library's own messages.
func (g *Gossip) restoreKeys() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if slices.EqualFunc(g.ring.GetKeys(), g.keys, bytes.Equal) {
		return
	}
	if err := g.useKeys(); err != nil {
		g.log.Warn("gossip keys not restored", "error", err)
	}
}

// outdated reports whether this member may lack the cluster's current keys: a
// master announces other keys, or none can be reached. n is the number of
// members.
func (g *Gossip) outdated() (n int, yes bool) {
	var newest Ring
	ms := g.known()
	for _, m := range ms {
		if m.State != Alive || m.Name == g.cfg.name() {
			continue
		}
		if m.IsMaster() && m.Ring.Keys != "" && m.Ring.Serial >= newest.Serial {
			newest = m.Ring
		}
	}
	if !slices.ContainsFunc(ms, livingMaster) {
		return len(ms), g.cfg.Seeds != nil && len(g.seeds()) > 0
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if newest.Keys == "" || newest.Serial <= g.serial && g.serial != 0 || newest == ringOf(g.serial, g.keys) {
		return len(ms), false
	}
	if newest.Keys == ringOf(0, g.keys).Keys {
		g.serial = newest.Serial // the same keys, read from the file at the start
		return len(ms), false
	}
	return len(ms), true
}

func livingMaster(m Member) bool { return m.State == Alive && m.IsMaster() }

// fetch fetches the keys from a master. It reports whether they changed.
func (g *Gossip) fetch(ctx context.Context) bool {
	fctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	keys, serial, err := g.cfg.FetchKeys(fctx)
	if err != nil {
		if ctx.Err() == nil && !errors.Is(err, dcos.ErrUnavailable) {
			g.log.Warn("gossip keys not fetched", "error", err)
		}
		return false
	}
	before := g.Ring()
	if !slices.ContainsFunc(g.Members(), livingMaster) { // masters that were restored from a snapshot count lower
		g.mu.Lock()
		g.serial = min(g.serial, serial)
		g.mu.Unlock()
	}
	if err := g.SetKeys(serial, keys); err != nil {
		g.log.Warn("gossip keys not stored", "error", err)
		return false
	}
	after := g.Ring()
	if after.Keys == before.Keys {
		return false
	}
	g.log.Info("gossip keys changed", "serial", after.Serial, "keys", len(keys))
	return true
}
