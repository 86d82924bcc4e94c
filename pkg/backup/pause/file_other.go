//go:build !linux

package pause

import "os"

// fileIn returns nil: agents run only on Linux.
func fileIn([]byte) *os.File { return nil }
