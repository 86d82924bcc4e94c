package container

import (
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// tracerName is the name under which this binary acts as a tracer.
const tracerName = "tracer"

// runTracer prints its pid and waits to be traced if it has an argument.
// Otherwise it traces the process whose pid it reads.
func runTracer() {
	runtime.LockOSThread()
	if pid := 0; len(os.Args) > 1 {
		_ = unix.Prctl(unix.PR_SET_PTRACER, ^uintptr(0), 0, 0, 0) // allow any tracer, if the kernel restricts them
		fmt.Fprintln(os.Stdout, os.Getpid())
	} else if _, err := fmt.Scan(&pid); err == nil {
		fmt.Fprintln(os.Stdout, "traces", unix.PtraceSeize(pid))
	}
	for {
		_ = unix.Pause()
	}
}
