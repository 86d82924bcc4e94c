package size

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
)

// header begins every copy of the histories, in files and between masters. After it comes a
// frame of package usage for each app, and an empty one.
const header = "dcos sizes 1\n"

const (
	// maxApps bounds the apps that copies can add.
	maxApps = 200_000
	maxID   = 2048
	// longest is the longest history that a copy may claim.
	longest = 200 * 365 * day
)

// Record is the history of one app, read from a copy.
type Record struct {
	id  dcos.AppID
	app *app
}

// Serial returns a number that grows with every change of the histories.
func (s *Sizer) Serial() uint64 { return s.serial }

// Copy returns the histories that have changed since Serial returned after, or all of them if
// that is 0. Of the CPU use within an hour, only that of an app's first hour counts as a change.
func (s *Sizer) Copy(after uint64) []byte {
	out := []byte(header)
	var body []byte
	for id, a := range s.apps {
		if a.serial > after && len(id) <= maxID {
			body = a.appendTo(body[:0], id)
			out = usage.AppendFrame(out, body)
		}
	}
	return usage.AppendEnd(out)
}

func (a *app) appendTo(b []byte, id dcos.AppID) []byte {
	var heir uint64
	if a.heir {
		heir = 1
	}
	for _, n := range [...]uint64{a.program, uint64(a.born), heir, uint64(a.measured), uint64(a.sum), uint64(a.recent), uint64(len(a.hours))} {
		b = binary.AppendUvarint(b, n)
	}
	for _, cpu := range a.hours {
		b = binary.AppendUvarint(b, uint64(cpu))
	}
	for _, peak := range a.peaks {
		b = binary.AppendUvarint(b, uint64(peak))
	}
	return append(b, id...)
}

// Read calls merge for each record of a copy. It never trusts the bytes. It returns
// dcos.ErrInvalid for a copy that is damaged or cut off; the records before are good.
func Read(r io.Reader, merge func(Record)) error {
	if err := usage.ReadHeader(r, header); err != nil {
		return err
	}
	for range maxApps + 1 {
		body, err := usage.ReadFrame(r)
		if err != nil || len(body) == 0 {
			return err
		}
		rec, ok := parse(body)
		if !ok {
			break
		}
		merge(rec)
	}
	return fmt.Errorf("%w: the history of sizes is damaged: it holds what no real one does", dcos.ErrInvalid)
}

func parse(b []byte) (rec Record, ok bool) {
	ok = true
	next := func(most uint64) uint64 {
		n, size := binary.Uvarint(b)
		if size <= 0 || n > most {
			ok = false
			return 0
		}
		b = b[size:]
		return n
	}
	a := &app{program: next(math.MaxUint64), born: dcos.Version(next(math.MaxInt64)), heir: next(1) == 1}
	a.measured = time.Duration(next(uint64(longest)))
	a.sum, a.recent = float64(next(mostCPU*3600)), float64(next(mostCPU))
	a.hours = make([]uint32, next(Days*24))
	for i := range a.hours {
		a.hours[i] = uint32(next(mostCPU))
	}
	for i := range a.peaks {
		a.peaks[i] = int64(next(mostMem))
	}
	a.findBusy()
	return Record{dcos.AppID(b), a}, ok && len(b) > 0 && len(b) <= maxID && len(a.hours) == int(min(a.measured/time.Hour, Days*24))
}

// Merge adopts a record if it is of a later program than the history that the Sizer has, or a
// longer one of the same. So copies may arrive in any order. No recent peak of memory is lost.
func (s *Sizer) Merge(r Record) {
	have, next := s.apps[r.id], r.app
	switch {
	case have == nil && len(s.apps) >= maxApps:
		return
	case have == nil:
	case have.program != next.program:
		if have.born >= next.born {
			return
		}
	case have.measured >= next.measured:
		return
	case have.measured/day == next.measured/day || have.measured < time.Hour:
		next.peaks[0] = max(next.peaks[0], have.peaks[0])
	}
	s.serial++
	next.serial = s.serial
	s.apps[r.id] = next
}
