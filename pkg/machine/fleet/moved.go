package fleet

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// peer returns where other machines reach a master.
func (h *host) peer() string {
	port, given := h.Settings["peer_port"]
	if !given {
		port = config.Defaults().PeerPort
	}
	return net.JoinHostPort(cmp.Or(h.advertised, h.Address), fmt.Sprint(port))
}

// movedMasters returns the addresses of the other masters, unless a member knows them all.
// Members learn new addresses from each other, but not if all have moved at once.
func movedMasters(hosts []*host, h *host) []string {
	var out []string
	for _, m := range hosts {
		if h.joined && m != h && m.joined && m.Role != roleAgent {
			out = append(out, m.peer())
		}
	}
	if !slices.ContainsFunc(out, func(peer string) bool { return !slices.Contains(h.disk.masters, peer) }) {
		return nil
	}
	return out
}

// dcos replaces the file with what it learns from these masters.
const writeMasters = `set -e; umask 077; cd /var/lib/dcos; cat >masters.new; sync masters.new; mv masters.new masters; sync .`

// introduce adds the moved masters to those that a master knows. An agent gets them as its
// setting join: until it restarts, gossip may put the old addresses back into its file.
func (h *host) introduce(ctx context.Context) error {
	if len(h.moved) == 0 || h.Role == roleAgent {
		return nil
	}
	text := strings.Join(slices.Concat(h.moved, h.disk.masters), "\n") + "\n"
	if err := h.conn.Run(ctx, strings.NewReader(text), nil, nil, "sh", "-c", writeMasters); err != nil {
		return fmt.Errorf("tell it the addresses of the masters: %w", err)
	}
	return nil
}

// unlisted returns the cluster's masters if the file lists none of them. New masters must
// join those, or they would found a second, empty cluster with the same identity, whose
// agents then stop all tasks.
func (f *Fleet) unlisted(ctx context.Context, hosts []*host) ([]string, error) {
	if slices.ContainsFunc(hosts, func(h *host) bool { return h.joined && h.Role != roleAgent }) {
		return nil, nil
	}
	if f.Masters != nil {
		if peers, err := f.Masters(ctx); err != nil || len(peers) > 0 {
			return peers, err
		}
	}
	if i := slices.IndexFunc(hosts, func(h *host) bool { return h.joined }); i >= 0 {
		return nil, fmt.Errorf("%w: %s belongs to the cluster, but no listed master has the cluster's data, so a second, empty cluster would arise; nothing was changed: "+
			"list a master that has it, mount its disk, or restore a snapshot (docs/ops/restore.md)", dcos.ErrConflict, hosts[i].Address)
	}
	return nil, nil
}
