package accept

import (
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// checkText refuses a message with text that is not UTF-8. An agent would get other, longer text
// in its place, and refuses its whole assignment if that is over a limit.
func checkText(m proto.Message) error {
	if at := badText(m.ProtoReflect()); at != "" {
		return invalid("%s: expected text in UTF-8", at)
	}
	return nil
}

// badText returns the path of a field that is not UTF-8, or "". Maps hold only limits, whose
// names are checked.
func badText(m protoreflect.Message) (path string) {
	bad := func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		if f.Kind() == protoreflect.StringKind && !utf8.ValidString(v.String()) {
			path = string(f.Name())
		} else if f.Message() != nil {
			if inner := badText(v.Message()); inner != "" {
				path = string(f.Name()) + "." + inner
			}
		}
		return path != ""
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		if !f.IsList() {
			return f.IsMap() || !bad(f, v)
		}
		for list, i := v.List(), 0; i < list.Len(); i++ {
			if bad(f, list.Get(i)) {
				return false
			}
		}
		return true
	})
	return path
}
