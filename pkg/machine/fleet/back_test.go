package fleet

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sim/seedtest"
)

// Upgrades and returns may stop after any machine. The return still leads to the version
// before the last upgrade, however often it is repeated.
func TestAReturnLeadsToTheVersionBeforeTheLastUpgrade(t *testing.T) {
	t.Parallel()
	for seed := range seedtest.Seeds(t, 200) {
		random := rand.New(rand.NewPCG(seed, 2))
		hosts := make([]*host, 1+random.IntN(6))
		for i := range hosts {
			hosts[i] = &host{versions: versions{since: 1, now: "v1", before: none}}
		}
		clock, now := int64(1), "v1" // the version of all machines
		for n := range 4 {
			want, next := now, fmt.Sprintf("v%d", n+2)
			reached := 1 + random.IntN(len(hosts))
			for _, h := range hosts[:reached] {
				clock++
				h.versions = versions{since: clock, now: next, before: h.versions.now}
			}
			if reached == len(hosts) && random.IntN(2) == 0 {
				now = next
				continue
			}
			for left := len(hosts); left > 0; left-- { // each time, one machine more returns before an interruption
				to := destination(hosts)
				if to != want {
					t.Fatalf("returns to %s, want %s", to, want)
				}
				for _, h := range hosts {
					returns, err := h.versions.returns(to)
					if err != nil {
						t.Fatal(err)
					}
					if returns {
						clock++
						h.versions.since, h.versions.now = clock, h.versions.before
						break
					}
				}
			}
			for _, h := range hosts {
				if h.versions.now != want {
					t.Fatalf("a machine has %s, want %s", h.versions.now, want)
				}
			}
		}
	}
}

func TestAMachineWithoutTheCommonPreviousVersionIsNamed(t *testing.T) {
	t.Parallel()
	for before, want := range map[string]error{none: dcos.ErrNotFound, "other": dcos.ErrConflict} {
		if _, err := (versions{now: "new", before: before}).returns("old"); !errors.Is(err, want) {
			t.Errorf("before %s: %v, want %v", before, err, want)
		}
	}
}
