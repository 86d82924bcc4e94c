package guard

import (
	"math/rand/v2"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sim/seedtest"
)

func TestATaskBeyondItsReservationLooksLargerThanAnyWithinItsOwn(t *testing.T) {
	t.Parallel()
	const machine = 64 << 30
	for seed := range seedtest.Seeds(t, 1000) {
		random := rand.New(rand.NewPCG(seed, 2))
		var all []Reservation
		free := int64(machine) * 9 / 10
		for i, id := range []dcos.TaskID{"fixed", "a", "b"} {
			all = append(all, Reservation{Task: id, Mem: random.Int64N(free), Elastic: i > 0})
			free -= all[i].Mem
		}
		ranks := Ranks(all)
		for i, grower := range ranks {
			other, grown := ranks[1-i], grower.Mem+machine/500
			bystander := max(all[0].Mem, other.Mem+other.Score(other.Mem, machine)*machine/1000)
			unseen, smallProcess := grown+grower.Score(0, machine)*machine/1000, machine/500+grower.Score(grown, machine)*machine/1000
			if min(unseen, smallProcess) <= bystander {
				t.Fatalf("of %+v, %s looks like %d or %d, and a bystander like %d", all, grower.Task, unseen, smallProcess, bystander)
			}
		}
	}
}
