package state

import (
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// TablePastUse holds what the runs of each role have used.
const TablePastUse Table = 69

var pastUseRows = plain[pastUse]{table: TablePastUse, name: "past-use", key: func(u *pastUse) string { return string(u.Role) }}

var pastUseObject = object{
	rows: pastUseRows.indexedKind(func(_ *tables, u *pastUse) error {
		if slices.ContainsFunc(u.Sums[:], func(n int64) bool { return n < 0 || n > maxPastSum }) {
			return fmt.Errorf("the past use of role %s is out of range", u.Role)
		}
		return nil
	}),
}

const (
	// Past use loses one part in pastHours every hour, and so half of itself in a day. A role that
	// always has the same amounts comes to a past use of just these. Whole numbers keep masters alike.
	pastHours   = 35
	pastSeconds = pastHours * 3600
	// forgottenHours is when the largest sum no longer shows.
	forgottenHours = 1200
	maxPastSum     = 1 << 61
)

// pastUse is what the ended tasks of runs were allocated, in a role and those below it.
type pastUse struct {
	Role dcos.RoleID `cbor:"1,keyasint"`
	Hour int64       `cbor:"2,keyasint"` // since 1970; Sums have faded up to it
	// Sums are thousandths of CPUs, of MiB and of GPUs, times seconds.
	Sums [3]int64 `cbor:"3,keyasint"`
}

func (u pastUse) fadedAt(now dcos.Time) pastUse {
	hour := max(u.Hour, int64(now)/time.Hour.Milliseconds())
	if hour-u.Hour >= forgottenHours {
		return pastUse{Role: u.Role, Hour: hour}
	}
	for ; u.Hour < hour; u.Hour++ {
		for i := range u.Sums {
			u.Sums[i] -= u.Sums[i] / pastHours
		}
	}
	return u
}

// PastUse returns the CPUs, MiB of memory and GPUs that the ended runs of a role and of those below
// it have had: an average over time, in which use counts half after a day.
func (v View) PastUse(id dcos.RoleID) (cpus, mem, gpus resource.Scalar) {
	row, ok := pastUseRows.in(v.t).Get(string(id))
	if !ok {
		return 0, 0, 0
	}
	s := row.fadedAt(v.t.time).Sums
	return resource.Scalar(s[0] / pastSeconds), resource.Scalar(s[1] / pastSeconds), resource.Scalar(s[2] / pastSeconds)
}

// notePastUse adds an ended task of a run to the past use of its role and those above it.
func (x *txn) notePastUse(role dcos.RoleID, k *dcos.Task) {
	seconds := min(int64(k.EndedAt-k.PlacedAt)/1000, pastSeconds)
	if k.Node == "" || seconds <= 0 || x.t.level() < 5 {
		return
	}
	for ; role != ""; role = role.Parent() {
		u := pastUse{Role: role}
		if old, ok := pastUseRows.in(x.t).Get(string(role)); ok {
			u = *old
		} else {
			x.forgetPastUse()
		}
		u = u.fadedAt(x.t.time)
		for i, amount := range []resource.Scalar{k.Need.CPUs, k.Need.Mem, resource.Whole(k.Need.GPUs)} {
			u.Sums[i] = min(u.Sums[i]+min(int64(amount), maxPastSum/pastSeconds)*seconds, maxPastSum)
		}
		pastUseRows.put(x, &u)
	}
}

// forgetPastUse removes the rows that have faded away, such as those of roles that are gone.
func (x *txn) forgetPastUse() {
	for _, u := range slices.Collect(pastUseRows.in(x.t).All()) {
		if int64(x.t.time)/time.Hour.Milliseconds()-u.Hour >= forgottenHours {
			pastUseRows.remove(x, string(u.Role))
		}
	}
}
