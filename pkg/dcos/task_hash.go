package dcos

import (
	"encoding/binary"

	"github.com/dcos-go/dcos/pkg/resource"
)

// AppendTaskHash appends all fields of a task, in a form that differs for any
// two different tasks. It is meant as the input of a hash function.
func AppendTaskHash(b []byte, t *Task) []byte {
	b = AppendText(b, string(t.ID))
	b = AppendText(b, string(t.App))
	b = AppendText(b, string(t.Node))
	b = AppendText(b, string(t.Reason))
	b = AppendText(b, t.Message)
	b = append(b, byte(t.Goal), byte(t.State), hashBit(t.Final))
	for _, n := range [...]int64{
		int64(t.Version), int64(t.Ordinal), int64(t.Attempt), int64(t.Epoch), int64(t.StatusSeq),
		int64(t.CreatedAt), int64(t.PlacedAt), int64(t.StartedAt), int64(t.EndedAt),
		int64(t.Need.CPUs), int64(t.Need.Mem), int64(t.Need.Disk), t.Need.GPUs, int64(len(t.Need.Ports)), int64(len(t.Ports)),
	} {
		b = binary.LittleEndian.AppendUint64(b, uint64(n))
	}
	for _, r := range t.Need.Ports {
		b = binary.LittleEndian.AppendUint32(b, uint32(r.First)<<16|uint32(r.Last))
	}
	for _, p := range t.Ports {
		b = binary.LittleEndian.AppendUint16(b, p)
	}
	if e := t.Exit; e != nil {
		b = append(b, 1, hashBit(e.OOM), hashBit(e.Unknown))
		for _, n := range [...]int64{int64(e.Code), int64(e.Signal), int64(e.At)} {
			b = binary.LittleEndian.AppendUint64(b, uint64(n))
		}
	}
	// Fields added since the first release are left out if unset, so that all
	// releases agree on the hash of a task without them.
	if h := t.Hold; h != nil {
		b = append(b, 2)
		b = AppendText(b, string(h.Reservation))
		b = binary.AppendUvarint(b, uint64(len(h.Volumes)))
		for _, v := range h.Volumes {
			b = AppendText(b, string(v))
		}
		if h.IP != "" {
			b = AppendText(append(b, 100), h.IP)
		}
		if h.Overlay {
			b = append(b, 160)
		}
		for _, c := range h.Containers {
			b = append(b, 61, byte(c.State), hashBit(c.OOM), c.Signal)
			b = binary.LittleEndian.AppendUint32(b, uint32(c.Code))
			b = binary.LittleEndian.AppendUint64(b, uint64(c.Since))
		}
		b = h.Claim.appendHash(h.appendFrameworkHash(b))
		if h.Asked != (Size{}) || h.BestEffort {
			b = binary.LittleEndian.AppendUint64(append(b, 245, hashBit(h.BestEffort)), uint64(h.Asked.CPUs))
			b = binary.LittleEndian.AppendUint64(b, uint64(h.Asked.Mem))
		}
	}
	if t.Unreachable != 0 {
		b = append(b, 3)
		b = binary.LittleEndian.AppendUint64(b, uint64(t.Unreachable))
	}
	if t.Health != 0 {
		b = append(b, 4)
		b = binary.LittleEndian.AppendUint32(b, uint32(t.Health))
	}
	return appendShares(b, t.Need)
}

// appendShares appends the shares of GPUs in a set, if it has any.
func appendShares(b []byte, s resource.Set) []byte {
	for _, h := range s.Shares {
		b = binary.LittleEndian.AppendUint32(append(b, 5), uint32(h.GPU))
		b = binary.LittleEndian.AppendUint64(b, uint64(h.Part))
	}
	return b
}

// appendFrameworkHash appends the fields that only the containers of frameworks have.
func (h *TaskHold) appendFrameworkHash(b []byte) []byte {
	for _, d := range h.Draws {
		b = AppendText(append(b, 213), string(d.Reservation))
		for _, n := range [...]int64{int64(d.Resources.CPUs), int64(d.Resources.Mem), int64(d.Resources.Disk), d.Resources.GPUs} {
			b = binary.LittleEndian.AppendUint64(b, uint64(n))
		}
		b = appendShares(b, d.Resources)
	}
	if h.KillGraceMillis != nil {
		b = binary.LittleEndian.AppendUint64(append(b, 214), uint64(*h.KillGraceMillis))
	}
	if h.Guest {
		b = append(b, 215)
	}
	return b
}

// AppendText appends a text after its length, so that a sequence of texts is
// unambiguous.
func AppendText(b []byte, s string) []byte {
	b = binary.AppendUvarint(b, uint64(len(s)))
	return append(b, s...)
}

func hashBit(on bool) byte {
	if on {
		return 1
	}
	return 0
}
