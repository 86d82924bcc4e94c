//go:build root

package bench

import (
	"context"
	"io"
)

// MeasureTiny is Main with very small sizes.
func MeasureTiny(ctx context.Context, o Options, out io.Writer) error {
	return o.measure(ctx, tiny(), out)
}
