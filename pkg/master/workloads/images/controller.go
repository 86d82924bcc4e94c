package images

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/state"
)

// The times from one repair to the next, unless images or holders change.
const (
	repairEvery = 5 * time.Minute
	retryAfter  = 15 * time.Second
)

// Controller collects images and the caches of builders, and has the copies of images repaired.
func Controller(repair func(context.Context, state.View, dcos.Time) (r state.ReportImages, complete bool)) control.Controller {
	return control.Controller{Name: "images", Every: 2 * time.Second, Begin: func(dcos.Time) control.Step {
		var seen string
		var due dcos.Time
		return func(t *control.Turn) {
			t.Propose(dropCaches(t.View)...)
			if _, begun := t.View.ImageCopies(); !begun || !t.Idle() {
				return
			}
			if c := Announce(t.View); c != nil {
				t.Propose(c)
				return
			}
			current := outline(t.View)
			if current == seen && t.Now < due {
				return
			}
			if len(t.View.ExpiredImages(t.Now)) > 0 {
				t.Propose(state.CollectImages{})
			}
			v, at := t.View, t.Now // its holders are announced
			t.Order(control.Order{Confirm: true, Do: func(ctx context.Context, _ state.View) control.Step {
				r, complete := repair(ctx, v, at)
				return func(t *control.Turn) {
					if seen, due = current, t.Now.Add(retryAfter); complete {
						due = t.Now.Add(repairEvery)
					}
					if old, _ := t.View.ImageCopies(); len(r.Emptied) > 0 || r.Problem != old.Problem || !slices.Equal(r.Missing, old.Missing) {
						t.Propose(r)
					}
				}
			}})
		}
	}}
}

// outline returns a text that changes with the images and their holders.
func outline(v state.View) string {
	var pushes int64
	for i := range v.Images() {
		pushes += int64(i.PushedAt)
	}
	earlier, gone := former(v)
	return fmt.Sprint(pushes, holders(v, 0), earlier, gone)
}
