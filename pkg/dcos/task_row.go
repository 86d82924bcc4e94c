package dcos

import (
	"bytes"
	"math"

	"github.com/dcos-go/dcos/pkg/plaincbor"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Snapshots consist mostly of tasks, so their encoding is written by hand for
// speed. The encoder produces the same bytes as the CBOR codec with the tags of
// Task (deterministic encoding of RFC 8949). The decoder only reads that form
// and leaves everything else to the codec.

// AppendTask appends a task as CBOR. It reports false, with b unchanged, if the
// task has fields that only the codec can encode.
func AppendTask(b []byte, k *Task) (out []byte, ok bool) {
	if k.Exit != nil || len(k.Need.Shares) > 0 || k.Hold != nil && (k.Hold.Asked == Size{} || !k.Hold.onlyBooks()) {
		return b, false
	}
	head := len(b)
	b = append(b, 0) // the number of fields, which is below 24
	n := byte(0)
	field := func(key byte) { b, n = append(b, key), n+1 }
	text := func(key byte, s string) {
		field(key)
		b = append(plaincbor.AppendHead(b, plaincbor.Text, uint64(len(s))), s...)
	}
	number := func(key byte, v int64) {
		field(key)
		b = appendInt(b, v)
	}
	unsigned := func(key byte, v uint64) {
		field(key)
		b = plaincbor.AppendHead(b, plaincbor.Uint, v)
	}
	text(1, string(k.ID))
	text(2, string(k.App))
	number(3, int64(k.Version))
	unsigned(4, uint64(k.Ordinal))
	unsigned(5, uint64(k.Attempt))
	unsigned(6, uint64(k.Goal))
	unsigned(7, uint64(k.State))
	if k.Node != "" {
		text(8, string(k.Node))
	}
	if k.Epoch != 0 {
		unsigned(9, uint64(k.Epoch))
	}
	field(10)
	b = appendSet(b, &k.Need)
	if len(k.Ports) > 0 {
		field(11)
		b = plaincbor.AppendHead(b, plaincbor.Array, uint64(len(k.Ports)))
		for _, p := range k.Ports {
			b = plaincbor.AppendHead(b, plaincbor.Uint, uint64(p))
		}
	}
	if k.Reason != "" {
		text(12, string(k.Reason))
	}
	if k.Message != "" {
		text(13, k.Message)
	}
	if k.StatusSeq != 0 {
		unsigned(15, k.StatusSeq)
	}
	number(16, int64(k.CreatedAt))
	for i, at := range [...]Time{k.PlacedAt, k.StartedAt, k.EndedAt} {
		if at != 0 {
			number(17+byte(i), int64(at))
		}
	}
	if k.Final {
		field(20)
		b = append(b, cborTrue)
	}
	if k.Unreachable != 0 {
		number(21, int64(k.Unreachable))
	}
	if k.Hold != nil {
		field(22)
		b = appendAllocation(b, k.Hold)
	}
	if k.Health != 0 {
		unsigned(23, uint64(k.Health))
	}
	b[head] = plaincbor.Map<<5 | n
	return b, true
}

const cborTrue = 0xf5

// A hold that only books is a map with an empty reservation, then Asked, then perhaps BestEffort.
const (
	allocationBegin      = "\x01\x60\x18\xf5"
	allocationBestEffort = "\x18\xf6\xf5"
)

func appendAllocation(b []byte, h *TaskHold) []byte {
	b = append(append(b, plaincbor.Map<<5|(2+hashBit(h.BestEffort))), allocationBegin...)
	if b = appendSet(b, new(h.Asked.Set())); h.BestEffort {
		b = append(b, allocationBestEffort...)
	}
	return b
}

func appendInt(b []byte, v int64) []byte {
	if v < 0 {
		return plaincbor.AppendHead(b, plaincbor.Negative, uint64(^v))
	}
	return plaincbor.AppendHead(b, plaincbor.Uint, uint64(v))
}

func appendSet(b []byte, s *resource.Set) []byte {
	head := len(b)
	b = append(b, 0)
	n := byte(0)
	for i, v := range [...]int64{int64(s.CPUs), int64(s.Mem), int64(s.Disk), s.GPUs} {
		if v != 0 {
			b, n = appendInt(append(b, byte(i+1)), v), n+1
		}
	}
	if len(s.Ports) > 0 {
		b, n = plaincbor.AppendHead(append(b, 5), plaincbor.Array, uint64(len(s.Ports))), n+1
		for _, r := range s.Ports {
			b = plaincbor.AppendHead(append(b, plaincbor.Map<<5|2, 1), plaincbor.Uint, uint64(r.First))
			b = plaincbor.AppendHead(append(b, 2), plaincbor.Uint, uint64(r.Last))
		}
	}
	b[head] = plaincbor.Map<<5 | n
	return b
}

// Interner shares the memory of texts that many rows contain.
type Interner map[string]string

func (t Interner) share(b []byte) string {
	s, ok := t[string(b)]
	if !ok {
		s = string(b)
		if len(t) < maxTextsKept {
			t[s] = s
		}
	}
	return s
}

const maxTextsKept = 1 << 16

// taskReader reads what AppendTask writes.
type taskReader struct{ plaincbor.Reader }

// ReadTask decodes a task that AppendTask has written. It reports false if the
// task may be valid but has another form; the codec must then decode it.
func ReadTask(body []byte, shared Interner) (k *Task, ok bool) {
	r := &taskReader{plaincbor.Reader{In: body}}
	k = new(Task)
	r.Fields(func(key byte) { r.taskField(k, key, shared) })
	return k, r.Done()
}

func (r *taskReader) taskField(k *Task, key byte, shared Interner) {
	switch key {
	case 1:
		k.ID = TaskID(r.Text())
	case 2:
		k.App = AppID(shared.share(r.Text()))
	case 3:
		k.Version = Version(r.Number())
	case 4:
		k.Ordinal = uint32(r.UpTo(math.MaxUint32))
	case 5:
		k.Attempt = uint32(r.UpTo(math.MaxUint32))
	case 6:
		k.Goal = Goal(r.UpTo(math.MaxUint8))
	case 7:
		k.State = TaskState(r.UpTo(math.MaxUint8))
	case 8:
		k.Node = NodeID(shared.share(r.Text()))
	case 9:
		k.Epoch = Epoch(r.Head(plaincbor.Uint))
	case 10:
		r.Fields(func(key byte) { r.setField(&k.Need, key) })
	case 11:
		k.Ports = make([]uint16, r.Array())
		for i := range k.Ports {
			k.Ports[i] = uint16(r.UpTo(math.MaxUint16))
		}
	case 12:
		k.Reason = Reason(shared.share(r.Text()))
	case 13:
		k.Message = string(r.Text())
	case 15:
		k.StatusSeq = r.Head(plaincbor.Uint)
	case 16:
		k.CreatedAt = Time(r.Number())
	case 17:
		k.PlacedAt = Time(r.Number())
	case 18:
		k.StartedAt = Time(r.Number())
	case 19:
		k.EndedAt = Time(r.Number())
	case 20:
		if len(r.In) == 0 || r.In[0] != cborTrue {
			r.Fail()
			return
		}
		k.Final, r.In = true, r.In[1:]
	case 21:
		k.Unreachable = Time(r.Number())
	case 22:
		k.Hold = r.allocation()
	case 23:
		k.Health = Health(r.UpTo(math.MaxUint32))
	default: // Exit is rare
		r.Fail()
	}
}

// allocation reads what appendAllocation writes.
func (r *taskReader) allocation() *TaskHold {
	fields := r.Head(plaincbor.Map)
	h := &TaskHold{BestEffort: fields == 3}
	r.expect(allocationBegin)
	var asked resource.Set
	r.Fields(func(key byte) {
		if r.setField(&asked, key); key > 2 {
			r.Fail()
		}
	})
	if h.Asked = SizeOf(asked); h.BestEffort {
		r.expect(allocationBestEffort)
	} else if fields != 2 {
		r.Fail()
	}
	return h
}

func (r *taskReader) expect(text string) {
	var ok bool
	if r.In, ok = bytes.CutPrefix(r.In, []byte(text)); !ok {
		r.Fail()
	}
}

func (r *taskReader) setField(s *resource.Set, key byte) {
	switch key {
	case 1:
		s.CPUs = resource.Scalar(r.Number())
	case 2:
		s.Mem = resource.Scalar(r.Number())
	case 3:
		s.Disk = resource.Scalar(r.Number())
	case 4:
		s.GPUs = r.Number()
	case 5:
		s.Ports = make(resource.Ranges, r.Array())
		for i := range s.Ports {
			r.Fields(func(key byte) {
				switch key {
				case 1:
					s.Ports[i].First = uint16(r.UpTo(math.MaxUint16))
				case 2:
					s.Ports[i].Last = uint16(r.UpTo(math.MaxUint16))
				default:
					r.Fail()
				}
			})
		}
	default:
		r.Fail()
	}
}
