package history

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
)

const (
	// beyondPrefix begins the names of the directories that SetAside creates.
	beyondPrefix = "beyond-"
	// beyondNote is written first. A directory that contains it is not used again.
	beyondNote = "README.txt"
)

// Newest returns the index and time of the newest entry in the files, or zeros if there
// is none.
func (h *History) Newest() (dcos.Index, dcos.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var index dcos.Index
	var at dcos.Time
	for _, c := range h.chapters {
		if c.last > index {
			index, at = c.last, c.lastTime
		}
	}
	return index, at
}

// SetAside removes everything after an index from the history. It is for a master whose
// raft log ends there, so that new entries will reuse the later indexes. It moves the
// files to a directory of their own, with a note that explains them, and returns its
// path. Call it before Run. After a crash during SetAside, call it again.
func (h *History) SetAside(last dcos.Index, note string) (string, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	dir, err := h.beyondDir(last)
	if err != nil {
		return "", fmt.Errorf("history: set aside: %w", err)
	}
	err = writeSynced(filepath.Join(dir, beyondNote), strings.NewReader(note))
	if err = errors.Join(err, journal.SyncDir(dir), journal.SyncDir(h.cfg.Dir)); err != nil {
		return "", fmt.Errorf("history: set aside: %w", err)
	}
	var kept []chapter
	for _, c := range h.chapters {
		switch {
		case c.last <= last:
		case c.base > last:
			err = h.moveChapter(dir, c.base)
		default:
			c, err = h.cutChapter(dir, c, last)
		}
		if err != nil {
			return "", fmt.Errorf("history: set aside: %w", err)
		}
		if c.base <= last {
			kept = append(kept, c)
		}
	}
	h.chapters = kept
	return dir, nil
}

// Notes returns the notes in the directories that SetAside created and that still exist,
// oldest first.
func (h *History) Notes() []string {
	dir := os.DirFS(h.cfg.Dir)                             // so that the directory's path is not part of the pattern
	files, _ := fs.Glob(dir, beyondPrefix+"*/"+beyondNote) // fails only for a malformed pattern
	slices.Sort(files)
	var notes []string
	for _, name := range files {
		if b, err := fs.ReadFile(dir, name); err == nil {
			notes = append(notes, strings.TrimSpace(string(b)))
		}
	}
	return notes
}

// beyondDir creates and returns a directory that has no note yet.
func (h *History) beyondDir(last dcos.Index) (string, error) {
	for n := 1; ; n++ {
		dir := filepath.Join(h.cfg.Dir, fmt.Sprintf("%s%016x-%03d", beyondPrefix, uint64(last), n))
		if _, err := os.Stat(filepath.Join(dir, beyondNote)); err == nil {
			continue
		}
		return dir, os.MkdirAll(dir, 0o700)
	}
}

// moveChapter moves the log last. A crash in between leaves a log without a snapshot,
// which the next start reports. A snapshot without a log would be removed.
func (h *History) moveChapter(dir string, base dcos.Index) error {
	for _, suffix := range []string{stateSuffix, logSuffix} {
		name := chapterName(base, suffix)
		if err := os.Rename(filepath.Join(h.cfg.Dir, name), filepath.Join(dir, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

// cutChapter copies a chapter to dir and then removes its entries after an index.
func (h *History) cutChapter(dir string, c chapter, last dcos.Index) (chapter, error) {
	for _, suffix := range []string{stateSuffix, logSuffix} {
		name := chapterName(c.base, suffix)
		if err := copySynced(filepath.Join(h.cfg.Dir, name), filepath.Join(dir, name)); err != nil {
			return c, err
		}
	}
	path := filepath.Join(h.cfg.Dir, chapterName(c.base, logSuffix))
	f, err := os.OpenFile(path, os.O_RDWR, 0o600)
	if err != nil {
		return c, err
	}
	defer f.Close()
	cut, err := scanLog(f, func(e entry) bool { return e.index <= last })
	if err != nil {
		return c, err
	}
	cut.state = c.state
	return cut, errors.Join(f.Truncate(cut.log), f.Sync())
}

func copySynced(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	return writeSynced(to, in)
}

// writeSynced writes a file that, after a crash, exists completely or not at all.
func writeSynced(path string, from io.Reader) error {
	f, err := os.OpenFile(path+tmpSuffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, from)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(path+tmpSuffix, path)
}
