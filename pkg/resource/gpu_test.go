package resource_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/dcos-go/dcos/pkg/resource"
)

// The model is a list of devices with what is left of each.
func TestSharesAreCountedForEachGPU(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		left := slices.Repeat([]resource.Scalar{1000}, rapid.IntRange(1, 3).Draw(t, "gpus"))
		total := resource.Set{GPUs: int64(len(left))}
		free, load, held := total, resource.Set{}, []resource.Set{}
		for range 30 {
			on, part := rapid.IntRange(0, len(left)-1).Draw(t, "gpu"), resource.Scalar(100*rapid.IntRange(1, 9).Draw(t, "tenths"))
			if part <= left[on] {
				k := resource.Set{Shares: []resource.Share{{GPU: int32(on + 1), Part: part}}}
				free, load, held, left[on] = free.Minus(k), load.Plus(k), append(held, k), left[on]-part
			} else {
				k := held[0]
				free, load, held = free.Plus(k), load.Minus(k), held[1:]
				left[k.Shares[0].GPU-1] += k.AllGPUs()
			}
			most := slices.Max(left)
			if most == 1000 {
				most *= resource.Scalar(len(slices.DeleteFunc(slices.Clone(left), func(n resource.Scalar) bool { return n < 1000 })))
			}
			if free.MostGPUs() != most || !free.Equal(total.Minus(load)) || !load.FitsIn(total) {
				t.Fatalf("%v is left, but %s is free beside %s", left, free, load)
			}
			for _, n := range []resource.Scalar{part, 1000, 2000} {
				need := resource.Set{}.WithGPUs(n)
				after := free.Minus(need)
				if fits := n <= most; need.FitsIn(free) != fits || need.Excess(free).IsZero() != fits || (after.GPUs >= 0) != fits || after.AllGPUs() != free.AllGPUs()-n {
					t.Fatalf("%v is left, and %s leaves %s of %s", left, need, after, free)
				}
			}
		}
	})
}

func TestAShareOfAnyGPUJoinsTheFullestThatHasRoom(t *testing.T) {
	t.Parallel()
	free := resource.Set{GPUs: 3}
	for _, c := range []struct {
		part resource.Scalar
		want string
	}{{400, "gpus:2+0.6@-1"}, {700, "gpus:1+0.3@-2+0.6@-1"}, {300, "gpus:1+0.6@-1"}} {
		if free = free.Minus(resource.Set{}.WithGPUs(c.part)); free.String() != c.want {
			t.Errorf("%s leaves %s, want %s", c.part, free, c.want)
		}
	}
}
