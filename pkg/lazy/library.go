package lazy

import (
	"runtime"
	"strings"
	"sync"
	"unsafe"
)

// These libraries compile schemas and expressions when they are initialized, which takes longer
// than the rest of a start. In a program that links this package they stay uninitialized until
// their function is called. So call it before any use of the library, even of its variables.
// docs/design/dependencies.md has the alternatives.
var (
	// InitJSONSchema initializes santhosh-tekuri/jsonschema.
	InitJSONSchema = jsonSchemaTask.postpone("github.com/santhosh-tekuri/jsonschema/v6")
	// InitReference initializes distribution/reference.
	InitReference = referenceTask.postpone("github.com/distribution/reference")
)

//go:linkname jsonSchemaTask github.com/santhosh-tekuri/jsonschema/v6..inittask
var jsonSchemaTask initTask

//go:linkname referenceTask github.com/distribution/reference..inittask
var referenceTask initTask

// initTask mirrors runtime.initTask, the record from which a package is initialized. It is
// followed by the addresses of count functions. It is zero if the package is not linked.
type initTask struct{ state, count uint32 }

// The states of an initTask.
const (
	taskWaiting = 0
	taskDone    = 2
)

// postpone makes the runtime skip a package, and returns a function that initializes it once.
// A record that does not look as expected is left to the runtime.
//
// It runs in time because Go initializes packages in the order of their paths, as far as imports
// allow. This package must therefore import nothing that the libraries do not need too.
//
//nolint:gosec // Go has no safe way to do this
func (t *initTask) postpone(path string) func() {
	if t.state != taskWaiting || t.count == 0 {
		return func() {}
	}
	addresses := unsafe.Slice((*uintptr)(unsafe.Add(unsafe.Pointer(t), unsafe.Sizeof(*t))), t.count)
	for _, address := range addresses {
		if !strings.HasPrefix(runtime.FuncForPC(address).Name(), path+".init") {
			return func() {}
		}
	}
	t.state = taskDone
	return sync.OnceFunc(func() {
		for i := range addresses {
			value := &addresses[i] // a function value points to the address of its code
			(*(*func())(unsafe.Pointer(&value)))()
		}
	})
}
