package hunt

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// useHugePages asks for huge pages for the next bytes of the heap. Runs mostly wait for
// memory, and many kernels give such pages only on request. The memory is not touched.
func useHugePages(bytes int) {
	_ = unix.Madvise(make([]byte, bytes), unix.MADV_HUGEPAGE) // without them, runs are only slower
	runtime.GC()
}
