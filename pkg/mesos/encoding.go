// Package mesos has the encodings of Mesos' v1 API: Mesos' own JSON, protobuf, and the
// records in which both are streamed. The packages below it have the messages.
//
// Decoding never panics, and its memory is bounded by MaxValues and the size of the input.
package mesos

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Encoding is the way in which a message is written.
type Encoding uint8

// The encodings.
const (
	JSON Encoding = iota
	Protobuf
)

// Limits of one decoded message. An empty message takes two bytes on the wire and a few
// hundred in memory, so a limit on the input alone would not do.
const (
	// MaxValues bounds the nested messages and the elements of lists.
	MaxValues = 250_000
	// MaxDepth bounds the nesting of messages.
	MaxDepth = 32
)

var (
	errTooMany = fmt.Errorf("more than %d values: split the call", MaxValues)
	errTooDeep = fmt.Errorf("more than %d levels of nesting", MaxDepth)
)

// MediaType returns the value of Content-Type. Clients compare it exactly.
func (e Encoding) MediaType() string {
	if e == Protobuf {
		return "application/x-protobuf"
	}
	return "application/json"
}

// EncodingOf returns the encoding that a Content-Type names. Parameters such as charset are
// ignored.
func EncodingOf(contentType string) (Encoding, bool) {
	name, _, _ := strings.Cut(contentType, ";")
	for _, e := range [...]Encoding{JSON, Protobuf} {
		if strings.EqualFold(strings.TrimSpace(name), e.MediaType()) {
			return e, true
		}
	}
	return JSON, false
}

// Accepted returns the encoding for an answer, given all Accept headers of the request. Like
// Mesos, it prefers JSON whenever that is acceptable.
func Accepted(accept []string) (Encoding, bool) {
	for _, e := range [...]Encoding{JSON, Protobuf} {
		if Accepts(accept, e.MediaType()) {
			return e, true
		}
	}
	return JSON, false
}

// Accepts reports whether Accept headers allow a media type. The most specific entry decides,
// and no entry at all allows everything.
func Accepts(accept []string, mediaType string) bool {
	list := strings.ToLower(strings.ReplaceAll(strings.Join(accept, ","), " ", ""))
	if strings.Trim(list, ",") == "" {
		return true
	}
	group, _, _ := strings.Cut(mediaType, "/")
	for _, pattern := range [...]string{mediaType, group + "/*", "*/*"} {
		for entry := range strings.SplitSeq(list, ",") {
			if name, parameters, _ := strings.Cut(entry, ";"); name == pattern {
				_, quality, given := strings.Cut(";"+parameters, ";q=")
				quality, _, _ = strings.Cut(quality, ";")
				return !given || strings.Trim(quality, "0.") != ""
			}
		}
	}
	return false
}

// Marshal encodes a message. See Append.
func (e Encoding) Marshal(m proto.Message) []byte { return e.Append(nil, m) }

// Append appends a message. Equal messages give equal bytes within one build. JSON is one line
// of ASCII. Append does not check that required fields are set.
func (e Encoding) Append(b []byte, m proto.Message) []byte {
	if e == JSON {
		return appendObject(b, m.ProtoReflect())
	}
	b, _ = proto.MarshalOptions{AllowPartial: true, Deterministic: true}.MarshalAppend(b, m) // proto2 has no other error
	return b
}

// Unmarshal replaces the contents of m. It drops unknown fields and refuses a message without
// its required ones. Its errors are dcos.ErrInvalid, and never quote a value. An enumeration
// may come out with a number that has no name.
func (e Encoding) Unmarshal(b []byte, m proto.Message) error {
	proto.Reset(m)
	var err error
	if e == JSON {
		err = readJSON(b, m.ProtoReflect())
	} else {
		err = readProtobuf(b, m)
	}
	if err == nil && proto.CheckInitialized(m) != nil {
		err = fmt.Errorf("the required field %s is missing", missingField(m.ProtoReflect()))
	}
	if err != nil {
		return fmt.Errorf("%w: %s: %w", dcos.ErrInvalid, m.ProtoReflect().Descriptor().Name(), err)
	}
	return nil
}

func readProtobuf(b []byte, m proto.Message) error {
	if left := MaxValues; len(b) > MaxValues && !countValues(b, m.ProtoReflect().Descriptor(), MaxDepth, &left) {
		return errTooMany
	}
	if (proto.UnmarshalOptions{AllowPartial: true, DiscardUnknown: true, RecursionLimit: MaxDepth}).Unmarshal(b, m) != nil {
		return fmt.Errorf("not protobuf, or %w", errTooDeep) // the library varies its wording on purpose
	}
	return nil
}

// countValues subtracts the values of an encoded message from left, and reports whether any
// are left. It stops at malformed input, which the decoder refuses at the same place.
func countValues(b []byte, message protoreflect.MessageDescriptor, depth int, left *int) bool {
	for len(b) > 0 && *left >= 0 && depth > 0 {
		number, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			break
		}
		f := message.Fields().ByNumber(number)
		switch {
		case f == nil:
		case f.Message() != nil && kind == protowire.BytesType:
			*left--
			_, _, tag := protowire.ConsumeTag(b)
			inner, _ := protowire.ConsumeBytes(b[tag:])
			countValues(inner, f.Message(), depth-1, left)
		case f.IsList():
			*left--
		}
		b = b[size:]
	}
	return *left >= 0
}

// missingField returns the path of the first required field that is not set, or "".
func missingField(m protoreflect.Message) string {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		if f.Cardinality() == protoreflect.Required && !m.Has(f) {
			return string(f.Name())
		}
		for _, inner := range messagesIn(m, f) {
			if path := missingField(inner); path != "" {
				return string(f.Name()) + "." + path
			}
		}
	}
	return ""
}

func messagesIn(m protoreflect.Message, f protoreflect.FieldDescriptor) (out []protoreflect.Message) {
	switch {
	case f.Message() == nil || !m.Has(f) || f.IsMap() && f.MapValue().Message() == nil:
	case f.IsMap():
		for _, key := range sortedKeys(m.Get(f).Map()) {
			out = append(out, m.Get(f).Map().Get(key).Message())
		}
	case f.IsList():
		for list, i := m.Get(f).List(), 0; i < list.Len(); i++ {
			out = append(out, list.Get(i).Message())
		}
	default:
		out = append(out, m.Get(f).Message())
	}
	return out
}
