package mesos

import (
	"bufio"
	"io"
	"iter"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/mesos"
)

// maxKept is the size of the largest list that is encoded only once.
const maxKept = 8 << 20

// outline is a message with lists that may be too long to hold. Clients need its length
// first, so it is measured and then written. A list is kept in between if it is short, and
// otherwise encoded again.
type outline struct {
	// name and number are those of its field in the message around it.
	name   string
	number protowire.Number

	// A message has the fields of head, which may be nil, and those of inner.
	head  proto.Message
	inner []*outline
	// A list has rows instead. They must be the same each time.
	rows iter.Seq[proto.Message]

	size int    // without its own tag or name
	kept []byte // the head, or all rows if they are short
}

// measure returns the length of what write writes.
func (o *outline) measure(e mesos.Encoding) int {
	if o.rows != nil {
		o.eachRow(e, func(row []byte) bool {
			if o.size += len(row); o.size <= maxKept {
				o.kept = append(o.kept, row...)
			} else {
				o.kept = nil
			}
			return true
		})
		return o.size
	}
	if o.head != nil {
		if o.kept = e.Marshal(o.head); e == mesos.JSON {
			o.kept = o.kept[1 : len(o.kept)-1]
		}
	}
	o.size = len(o.kept)
	for _, in := range o.inner {
		if in.measure(e) > 0 || in.rows == nil {
			before, after := in.frame(e, o.size == 0)
			o.size += len(before) + in.size + len(after)
		}
	}
	if e == mesos.JSON {
		o.size += len("{}")
	}
	return o.size
}

// frame returns what surrounds a measured outline in its message.
func (o *outline) frame(e mesos.Encoding, first bool) (before, after string) {
	switch {
	case e == mesos.Protobuf && o.rows != nil: // each row has its own
		return "", ""
	case e == mesos.Protobuf:
		return string(protowire.AppendVarint(protowire.AppendTag(nil, o.number, protowire.BytesType), uint64(o.size))), ""
	case !first:
		before = ","
	}
	if before += strconv.Quote(o.name) + ":"; o.rows != nil {
		return before + "[", "]"
	}
	return before, ""
}

// eachRow passes each row with its tag or comma to take, until that returns false.
func (o *outline) eachRow(e mesos.Encoding, take func([]byte) bool) {
	var body, row []byte
	for m := range o.rows {
		switch {
		case e == mesos.Protobuf:
			body = e.Append(body[:0], m)
			row = protowire.AppendBytes(protowire.AppendTag(row[:0], o.number, protowire.BytesType), body)
		case row == nil:
			row = e.Append(nil, m)
		default:
			row = e.Append(append(row[:0], ','), m)
		}
		if !take(row) {
			return
		}
	}
}

// write writes a measured outline.
func (o *outline) write(to io.Writer, e mesos.Encoding) error {
	w := bufio.NewWriterSize(to, min(o.size+1, 64<<10))
	o.writeTo(w, e)
	return w.Flush()
}

// writeTo leaves errors to Flush, which repeats the first.
func (o *outline) writeTo(w *bufio.Writer, e mesos.Encoding) {
	if o.rows != nil && o.size > maxKept {
		o.eachRow(e, func(row []byte) bool {
			_, err := w.Write(row)
			return err == nil
		})
		return
	}
	braces := e == mesos.JSON && o.rows == nil
	if braces {
		_ = w.WriteByte('{')
	}
	_, _ = w.Write(o.kept)
	first := len(o.kept) == 0
	for _, in := range o.inner {
		if in.size > 0 || in.rows == nil {
			before, after := in.frame(e, first)
			_, _ = w.WriteString(before)
			in.writeTo(w, e)
			_, _ = w.WriteString(after)
			first = false
		}
	}
	if braces {
		_ = w.WriteByte('}')
	}
}
