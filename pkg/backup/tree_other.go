//go:build !linux

package backup

import "io/fs"

// Only tasks pack and unpack trees, and they need Linux.

func identity(fs.FileInfo) (id [2]uint64, several bool) { return id, false }

func syncTree(dir string) error { return syncDir(dir) }
