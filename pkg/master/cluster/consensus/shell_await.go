package consensus

import (
	"context"
	"errors"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Await waits until ok returns true for a view of f and returns that view. It
// returns an error if ctx or f ends. Feeds that no longer keep the changes are
// read again, as happens while a starting master replays a log that is older than
// what its feed keeps.
func Await(ctx context.Context, f state.Feed, ok func(state.View) bool) (state.View, error) {
	for ctx.Err() == nil {
		v := f.View()
		if ok(v) {
			return v, nil
		}
		changes, err := f.Watch(ctx, v.Index())
		if err == nil {
			for _, err = range changes {
				break
			}
		}
		if err != nil && !errors.Is(err, dcos.ErrReset) {
			return state.View{}, err
		}
	}
	return state.View{}, ctx.Err()
}
