package build

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/client"
)

// workspace is the directory of one build. Its context consists of hard links to the files of
// earlier builds, so builds can run side by side. Nothing is synced: a builder starts without any.
type workspace struct {
	dir   string
	files string   // the directory with those of all builds
	lock  *os.File // held while the build runs
}

// keptBytes bounds the files of earlier builds.
const keptBytes = 1 << 30

func lockDir(dir string, how int) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|how); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// newWorkspace also removes those of builds that were killed.
func newWorkspace(home string) (w *workspace, err error) {
	w = &workspace{files: filepath.Join(home, "files")}
	if err := os.MkdirAll(w.files, 0o700); err != nil {
		return nil, err
	}
	all, err := lockDir(home, 0)
	if err != nil {
		return nil, err
	}
	defer all.Close()
	others, _ := fs.Glob(os.DirFS(home), "build-*") // the pattern is well-formed
	for _, name := range others {
		if lock, err := lockDir(filepath.Join(home, name), unix.LOCK_NB); err == nil {
			(&workspace{dir: lock.Name(), lock: lock}).remove()
		}
	}
	if w.dir, err = os.MkdirTemp(home, "build-"); err == nil {
		w.lock, err = lockDir(w.dir, 0)
	}
	return w, err
}

func (w *workspace) remove() {
	_ = os.RemoveAll(w.dir) // the next build tries again
	w.lock.Close()
}

func (w *workspace) path(parts ...string) string {
	return filepath.Join(w.dir, filepath.Join(parts...))
}

// kept returns where a file stays for later builds. Its path counts, or equal files would be hard
// links of each other in the image.
func (w *workspace) kept(f *client.BuildFile) string {
	return filepath.Join(w.files, fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, *f))))
}

// lay makes the context of files that Check has passed, and returns the indexes of those that it lacks.
func (w *workspace) lay(all []client.BuildFile) (lacks []int, err error) {
	err = os.Mkdir(w.path("context"), 0o755)
	for i := 0; i < len(all) && err == nil; i++ {
		switch f, at := &all[i], w.path("context", all[i].Path); {
		case f.Target != "":
			err = os.Symlink(f.Target, at)
		case f.Digest == "":
			err = cmp.Or(os.Mkdir(at, 0o700), os.Chmod(at, fs.FileMode(f.Mode)))
		case os.Link(w.kept(f), at) != nil:
			lacks = append(lacks, i)
		}
	}
	return lacks, err
}

func (w *workspace) receive(f *client.BuildFile, from io.Reader) error {
	to, err := os.Create(w.path("context", f.Path))
	if err != nil {
		return err
	}
	h := sha256.New()
	_, err = io.CopyN(io.MultiWriter(to, h), from, f.Size)
	if err = cmp.Or(err, to.Chmod(fs.FileMode(f.Mode)), to.Close()); err != nil {
		return fmt.Errorf("receive %s: %w", f.Path, err)
	} else if fmt.Sprintf("sha256:%x", h.Sum(nil)) != f.Digest {
		return changed(f)
	}
	// BuildKit takes a file of the same size and time for unchanged, and the kernel's clock is coarse.
	at := time.Unix(time.Now().Unix()-1, int64(binary.BigEndian.Uint32(h.Sum(nil))%1e9))
	if err = os.Chtimes(to.Name(), at, at); err == nil {
		_ = os.Link(to.Name(), w.kept(f)) // another build may have been faster
	}
	return err
}

// prune keeps, of the files that no build is using, the most recently used ones up to a size.
func (w *workspace) prune(room int64) {
	type file struct {
		name       string
		used, size int64
	}
	var idle []file
	entries, _ := os.ReadDir(w.files) // the next build tries again
	for _, e := range entries {
		var st unix.Stat_t
		if name := filepath.Join(w.files, e.Name()); unix.Lstat(name, &st) == nil && st.Nlink == 1 {
			idle = append(idle, file{name, st.Ctim.Nano(), max(st.Size, keptBytes/MaxFiles)})
		}
	}
	slices.SortFunc(idle, func(a, b file) int { return cmp.Compare(b.used, a.used) })
	for _, f := range idle {
		if room -= f.size; room < 0 {
			_ = os.Remove(f.name)
		}
	}
}
