package repository

import (
	"bufio"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
)

const copySuffix = ".copy"

// keepStrays is how long a copy without a repository is kept: it may be of one that
// is just being added.
const keepStrays = time.Hour

// diskCopy is a copy that is being written: a line with its origin, then the document
// as the server sent it, compressed with gzip, which has a checksum. A full disk fails
// only the copy.
type diskCopy struct {
	path string
	f    *os.File
	zip  *gzip.Writer
	err  error
}

func (r *Repositories) create(row *dcos.Repository, o origin) *diskCopy {
	d := &diskCopy{path: filepath.Join(r.c.Dir, fileName(row))}
	if d.err = os.MkdirAll(r.c.Dir, 0o700); d.err != nil {
		return d
	}
	if d.f, d.err = os.OpenFile(d.path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600); d.err != nil {
		return d
	}
	d.zip = gzip.NewWriter(d.f)
	line, err := json.Marshal(o)
	d.err = err
	_, _ = d.Write(append(line, '\n')) // the error is kept
	return d
}

// Write never fails; commit returns the error.
func (d *diskCopy) Write(p []byte) (int, error) {
	if d.err == nil {
		_, d.err = d.zip.Write(p)
	}
	return len(p), nil
}

// commit makes the copy durable, in place of the one before.
func (d *diskCopy) commit() error {
	if d.err == nil {
		d.err = errors.Join(d.zip.Close(), d.f.Sync())
	}
	if d.err != nil {
		d.discard()
		return d.err
	}
	if err := errors.Join(d.f.Close(), os.Rename(d.path+".new", d.path)); err != nil {
		return err
	}
	return journal.SyncDir(filepath.Dir(d.path))
}

func (d *diskCopy) discard() {
	if d.f != nil {
		_ = d.f.Close()
		_ = os.Remove(d.path + ".new")
	}
}

// load returns the copy on the disk. A damaged one is ignored, since it can be
// fetched again.
func (r *Repositories) load(row *dcos.Repository) *reading {
	out, err := r.open(row)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			r.c.Log.Warn("the copy of a package repository is damaged", "repository", row.Name, "err", err)
		}
		return &reading{}
	}
	return out
}

func (r *Repositories) open(row *dcos.Repository) (*reading, error) {
	f, err := os.Open(filepath.Join(r.c.Dir, fileName(row)))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	unzipped, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}
	in := bufio.NewReader(unzipped)
	line, err := in.ReadSlice('\n')
	if err != nil {
		return nil, err
	}
	out := &reading{}
	if err := json.Unmarshal(line, &out.origin); err != nil {
		return nil, fmt.Errorf("its first line: %w", err)
	}
	out.packages, out.flaws, err = readDocument(row.URI, in, "")
	return out, err
}

// clean deletes the copies that are not among keep.
func (r *Repositories) clean(keep map[string]bool) error {
	entries, err := os.ReadDir(r.c.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if keep[strings.TrimSuffix(e.Name(), ".new")] {
			continue
		}
		info, infoErr := e.Info()
		if infoErr == nil && r.c.Now().Sub(info.ModTime()) > keepStrays {
			err = errors.Join(err, os.Remove(filepath.Join(r.c.Dir, e.Name())))
		}
	}
	return err
}
