package backup

import (
	"bytes"
	"context"
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Folder holds plain files, for data that has checksums of its own and is fetched without dcos.
type Folder struct{ objects objects }

// OpenFolder returns the folder at a place, without touching it.
func OpenFolder(p Place) (Folder, error) {
	s, err := Open(p)
	if err != nil {
		return Folder{}, err
	}
	return Folder{s.objects}, nil
}

// Put writes a file whole and durably. Unless it is very large, it is read back too.
func (f Folder) Put(ctx context.Context, name string, data []byte) error {
	if err := f.objects.put(ctx, name, data); err != nil || len(data) >= maxObject {
		return err
	}
	got, err := f.objects.get(ctx, name)
	if err == nil && !bytes.Equal(got, data) {
		err = fmt.Errorf("%w: %s differs from what was written: check the target's disks", dcos.ErrUnavailable, name)
	}
	if err != nil {
		_ = f.objects.remove(ctx, name) // or it would count among the good ones
	}
	return err
}

// List returns the sorted names of the files.
func (f Folder) List(ctx context.Context) ([]string, error) { return list(ctx, f.objects, "") }

// Remove removes a file, if it exists.
func (f Folder) Remove(ctx context.Context, name string) error { return f.objects.remove(ctx, name) }
