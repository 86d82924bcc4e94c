package container

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// filesDir holds the files of a task (dcos.Spec.Files), named by their index: the plain
// ones in its run directory, the others in its memory directory. On the host, only the
// agent's user can enter either; the task sees each file by a mount. They must never be
// written to the sandbox, which others may read.
const filesDir = "files"

// writeFiles writes the files of a task. It returns the spec with mounts of the files in
// their place. A plain process gets links in its sandbox.
func (r *Runtime) writeFiles(dir string, s dcos.Spec) (dcos.Spec, error) {
	if len(s.Files) == 0 {
		return s, nil
	}
	files := s.Files
	s.Files, s.Binds = nil, slices.Clone(s.Binds)
	for i, f := range files {
		if err := r.addFile(dir, &s, strconv.Itoa(i), f); err != nil {
			return s, fmt.Errorf("file %s: %w", f.Path, err)
		}
	}
	if slices.ContainsFunc(s.Binds, func(b dcos.Bind) bool { return b.Link }) {
		s.Binds = append(s.Binds, dcos.Bind{Target: liveDir, Dir: filepath.Join(dir, memoryLink, filesDir), ReadOnly: true})
	}
	if s.Kind == dcos.KindImage {
		return s, nil // the helper knows the user, and gives them to it
	}
	who, err := hostUser(s.User)
	if err != nil {
		return s, err
	}
	if s.Kind == dcos.KindProcess && who.uid != os.Geteuid() {
		return s, fmt.Errorf("%w: this agent runs plain processes, and user %s could not read the files of the task: leave the user out, or place it on a node that runs containers", dcos.ErrInvalid, s.User)
	}
	return s, giveFiles(dir, who)
}

// addFile writes one file, and shows it to the task.
func (r *Runtime) addFile(dir string, s *dcos.Spec, name string, f dcos.LaunchFile) (err error) {
	if f.Binary {
		return r.addBinary(s, f.Path)
	}
	base := dir
	if !f.Plain {
		if base, err = r.makeMemory(dir); err != nil {
			return err
		}
	}
	at, err := pathOfFile(base, name)
	if err == nil {
		err = writeFile(at, f)
	}
	if err == nil && len(f.Secrets) > 0 && !f.Plain && !f.InPlace {
		err = os.WriteFile(secretsOfFile(base, filesDir, name), f.Secrets, 0o600)
	}
	if err != nil {
		return err
	}
	if s.Kind == dcos.KindProcess {
		return linkFile(s.Sandbox, f.Path, at)
	}
	b := dcos.Bind{Target: f.Path, Dir: at, ReadOnly: true, Link: f.InPlace && !f.Plain}
	if b.Link {
		if b.Dir, err = pathOfFile(dir, name); err == nil {
			err = os.Symlink(path.Join(liveDir, name), b.Dir)
		}
	}
	s.Binds = append(s.Binds, b)
	return err
}

// pathOfFile returns the path of a file in the filesDir of base, which it creates.
func pathOfFile(base, name string) (string, error) {
	dir := filepath.Join(base, filesDir)
	err := os.Mkdir(dir, 0o700)
	if err == nil {
		err = os.Chmod(dir, 0o755) //nolint:gosec // a directory, which the task may see at liveDir
	} else if errors.Is(err, fs.ErrExist) {
		err = nil
	}
	return filepath.Join(dir, name), err
}

// writeFile writes a file with its mode, whatever the umask.
func writeFile(at string, f dcos.LaunchFile) error {
	if err := os.WriteFile(at, f.Text, 0o600); err != nil {
		return err
	}
	return os.Chmod(at, fs.FileMode(f.Mode)&fs.ModePerm)
}

// linkFile links to a file from a sandbox.
func linkFile(sandbox, name, to string) error {
	if !filepath.IsLocal(name) {
		return fmt.Errorf("%w: this agent runs plain processes: give the file a relative path, or place the task on a node that runs containers", dcos.ErrInvalid)
	}
	root, err := os.OpenRoot(sandbox)
	if err != nil {
		return err
	}
	defer root.Close()
	if above := path.Dir(name); above != "." {
		if err := mkdirOwned(root, above); err != nil {
			return err
		}
	}
	if err := root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) { // an artifact of this name
		return err
	}
	return root.Symlink(to, name)
}

// giveFiles makes a task's user the owner of its files: some programs refuse secrets
// that others own.
func giveFiles(dir string, who identity) error {
	if os.Geteuid() != 0 {
		return nil
	}
	for _, files := range []string{filepath.Join(dir, filesDir), filepath.Join(dir, memoryLink, filesDir)} {
		entries, err := os.ReadDir(files)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for _, e := range entries {
			if err := os.Lchown(filepath.Join(files, e.Name()), who.uid, who.gid); err != nil {
				return err
			}
		}
	}
	return nil
}
