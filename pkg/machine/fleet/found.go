package fleet

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
)

// Founder gives a master the files of a cluster that none of the machines has yet. set are the master's
// settings, and run runs dcos there.
type Founder func(set []string, dry bool, run func(in []byte, args ...string) ([]byte, error)) error

// found calls Found for the master whose address sorts first, unless the cluster exists.
func (f *Fleet) found(ctx context.Context, hosts []*host, dry bool) error {
	masters := slices.DeleteFunc(slices.Clone(hosts), func(h *host) bool { return h.Role == roleAgent })
	if f.Found == nil || slices.ContainsFunc(masters, func(h *host) bool { return h.joined }) {
		return nil
	}
	h := slices.MinFunc(masters, func(a, b *host) int { return strings.Compare(a.Address, b.Address) })
	f.Say(h.Address, "reading the backups")
	err := f.Found(h.settings(), dry, func(in []byte, args ...string) ([]byte, error) {
		var out bytes.Buffer
		err := h.conn.Run(ctx, bytes.NewReader(in), &out, nil, append([]string{h.binary}, args...)...)
		return out.Bytes(), reason(err)
	})
	if err != nil {
		return fmt.Errorf("%w: nothing was installed: %s: %w", Kind(err), h.Address, err)
	}
	h.joined, h.broken = !dry, true
	return nil
}
