package vip

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/dcos-go/dcos/pkg/machine/nft"
)

// contents is what the kernel's table holds.
type contents struct {
	named   netip.Prefix
	entries map[netip.Addr]entry
	counts  map[element]int // how many entries have each element
	sets    int             // how many of the sets exist
	picks   map[int]bool    // the chains that pick, by their number of backends
}

// talk calls f with the connection to nftables, which it opens if need be.
func (h *Host) talk(f func(*nftables.Conn) error) (err error) {
	if h.conn == nil {
		if h.conn, err = nft.Open(); err != nil {
			return err
		}
	}
	if err = f(h.conn); err != nil {
		h.hangUp()
	}
	return err
}

func (h *Host) hangUp() {
	if h.conn != nil {
		_ = h.conn.CloseLasting() // nothing is buffered
		h.conn = nil
	}
}

// write makes the table hold some entries, in one transaction. It changes only what differs,
// unless it does not know what the table holds.
func (h *Host) write(named netip.Prefix, entries map[netip.Addr]entry) error {
	if h.held != nil && h.held.named == named && h.talk(func(c *nftables.Conn) error { return h.change(c, entries) }) == nil {
		return nil
	}
	h.held = &contents{named: named, counts: make(map[element]int), picks: make(map[int]bool)}
	err := h.talk(func(c *nftables.Conn) error {
		h.dropTable(c)
		c.AddTable(h.table)
		if err := h.addSets(c, backendMaps); err != nil {
			return err
		}
		for _, ch := range h.chains(named) {
			ch.Add(c, h.table)
		}
		return h.change(c, entries)
	})
	if err != nil {
		h.held = nil
		return fmt.Errorf("write the nftables table %s: %w", h.table.Name, err)
	}
	return nil
}

// addSets makes sure that the first n sets exist.
func (h *Host) addSets(c *nftables.Conn, n int) error {
	for ; h.held.sets < n; h.held.sets++ {
		if err := nft.AddSet(c, h.sets[h.held.sets]); err != nil {
			return err
		}
	}
	return nil
}

// dropTable removes the table in the next transaction, whether or not it exists.
func (h *Host) dropTable(c *nftables.Conn) { c.DelTable(c.AddTable(h.table)) }

// change completes a transaction with the elements by which some entries differ from those
// that the table holds. After an error, h.held is worthless.
func (h *Host) change(c *nftables.Conn, entries map[netip.Addr]entry) error {
	by := make(map[element]int)
	for addr, old := range h.held.entries {
		if now, ok := entries[addr]; !ok || now != old {
			h.elements(addr, old, func(e element) { by[e]-- })
		}
	}
	for addr, now := range entries {
		if old, ok := h.held.entries[addr]; ok && now == old {
			continue
		}
		h.elements(addr, now, func(e element) { by[e]++ })
		for _, port := range now.ports() {
			if n := len(h.choose(port.Targets)); n > 0 && !h.held.picks[n] {
				if err := h.addSets(c, backendMaps+n); err != nil {
					return err
				}
				h.held.picks[n] = true
				h.pick(n).Add(c, h.table)
			}
		}
	}
	h.held.entries = entries
	gone, come := h.held.count(by)
	for set := range h.held.sets {
		for some := range slices.Chunk(gone[set], nft.Batch) {
			if err := c.SetDeleteElements(h.sets[set], some); err != nil {
				return err
			}
		}
		for some := range slices.Chunk(come[set], nft.Batch) {
			if err := c.SetAddElements(h.sets[set], some); err != nil {
				return err
			}
		}
	}
	return c.Flush()
}

// count adds to the counts of elements, and returns those that go and come, by set.
func (t *contents) count(by map[element]int) (gone, come [allSets][]nftables.SetElement) {
	for e, n := range by {
		before := t.counts[e]
		t.counts[e] += n
		switch out := (nftables.SetElement{Key: []byte(e.key)}); {
		case before+n == 0:
			delete(t.counts, e)
			gone[e.set] = append(gone[e.set], out)
		case before > 0:
		case e.set == portMap:
			out.VerdictData = &expr.Verdict{Kind: expr.VerdictGoto, Chain: e.value}
			come[e.set] = append(come[e.set], out)
		default:
			out.Val = []byte(e.value)
			come[e.set] = append(come[e.set], out)
		}
	}
	return gone, come
}

// addresses returns the addresses in a set that packets fill.
func (h *Host) addresses(set int) (out []netip.Addr, err error) {
	err = h.talk(func(c *nftables.Conn) error {
		all, err := c.GetSetElements(h.sets[set])
		for _, e := range all {
			if addr, ok := netip.AddrFromSlice(e.Key); ok {
				out = append(out, addr)
			}
		}
		return err
	})
	return out, err
}

// hasRules reports whether chains have as many rules as they should.
func (h *Host) hasRules(chains ...nft.Chain) bool {
	for _, ch := range chains {
		var rules []*nftables.Rule
		err := h.talk(func(c *nftables.Conn) (err error) {
			rules, err = c.GetRules(h.table, &ch.Chain)
			return err
		})
		if err != nil || len(rules) != len(ch.Rules) {
			return false
		}
	}
	return true
}

// intact reports whether the kernel's table is as it was written.
func (h *Host) intact() bool {
	chains := h.chains(h.held.named)
	for n := range h.held.picks {
		chains = append(chains, h.pick(n))
	}
	missing := make(map[element]bool, len(h.held.counts))
	for e := range h.held.counts {
		if e.set == portMap { // the library does not read verdicts
			e.value = ""
		}
		missing[e] = true
	}
	for set := addressSet; set < h.held.sets; set++ {
		var all []nftables.SetElement
		err := h.talk(func(c *nftables.Conn) (err error) {
			all, err = c.GetSetElements(h.sets[set])
			return err
		})
		if err != nil {
			return false
		}
		for _, got := range all {
			e := element{set, string(got.Key), string(got.Val)}
			if set == portMap {
				e.value = ""
			}
			if _, ours := missing[e]; !ours {
				return false
			}
			missing[e] = false
		}
	}
	for _, is := range missing {
		if is {
			return false
		}
	}
	return h.hasRules(chains...)
}
