//go:build !linux

package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"
)

// Only tasks pack and unpack trees, and they need Linux.

func identity(fs.FileInfo) (id [2]uint64, several bool) { return id, false }

func syncTree(dir string) error { return syncDir(dir) }

func startFlush(*os.File, int64, int64) {}

func setAttribute(*os.File, string, string) error { return nil }

func (*copying) intoPacks(context.Context) error { return errors.ErrUnsupported }
