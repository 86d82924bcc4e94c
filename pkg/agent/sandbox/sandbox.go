// Package sandbox manages the task directories and persistent volumes of a node, and
// defines how logs are stored.
//
// Tasks write to their directories, so their contents are untrusted: this package never
// follows a link out of one. A removal stays on one file system. The package does not
// know what runs in a directory. The shim in package container writes the log segments
// described in layout.go, and the agent decides when a directory is removed.
package sandbox

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Sandboxes is the directory that holds one directory per task.
type Sandboxes struct {
	dir string
	// Volumes returns the directories that are mounted in a task's sandbox, by their
	// clean paths there, so that readers of the sandbox see them too. It may be nil,
	// and is set before the first use.
	Volumes func(dcos.TaskID) map[string]string
}

// idSuffix ends the name of the file that holds the id of a task whose directory is not
// named after it. The file is beside the directory, because the task can write inside.
const idSuffix = ".id"

// New opens dir, creates it if necessary, and finishes interrupted removals.
func New(dir string) (*Sandboxes, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("sandboxes: %w", err)
	}
	if err := Sweep(dir, 0o711); err != nil {
		return nil, fmt.Errorf("sandboxes: %w", err)
	}
	return &Sandboxes{dir: dir}, nil
}

func (s *Sandboxes) names() ([]string, error) {
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return nil, fmt.Errorf("list sandboxes: %w", err)
	}
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, nil
}

// DirName returns a safe name for a task's directory or cgroup. Ids of at most 200
// letters, digits, dots, dashes and underscores are returned as they are. Others are
// shortened and get a hash, behind a character that no plain name contains.
func DirName(id dcos.TaskID) string {
	const longest, kept = 200, 100
	safe := func(c byte) bool {
		return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '-' || c == '_'
	}
	plain := id != "" && id[0] != '.' && len(id) <= longest && !strings.HasSuffix(string(id), idSuffix)
	var b strings.Builder
	for i := range len(id) {
		if !safe(id[i]) {
			plain = false
		} else if b.Len() < kept && (b.Len() > 0 || id[i] != '.') {
			b.WriteByte(id[i])
		}
	}
	if plain {
		return string(id)
	}
	return fmt.Sprintf("%s~%x", b.String(), sha256.Sum256([]byte(id)))
}

// containerMark is the prefix of the directories of a pod's containers.
const containerMark = "@"

// RelPath returns the path of a task's directory, relative to the directory of all tasks.
// The directory of a pod's container is inside that of the pod.
func RelPath(id dcos.TaskID) string {
	row := id.Row()
	if row == id {
		return DirName(id)
	}
	_, name, _, _ := id.Parts()
	return filepath.Join(DirName(row), containerMark+DirName(dcos.TaskID(name)))
}

// Containers returns the directories of a pod's containers, given the pod's own.
func Containers(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, e := range entries {
		if e.IsDir() && strings.HasPrefix(e.Name(), containerMark) {
			out = append(out, filepath.Join(dir, e.Name()))
		}
	}
	return out, nil
}

// Dir returns the directory of a task, whether or not it exists.
func (s *Sandboxes) Dir(id dcos.TaskID) string { return filepath.Join(s.dir, RelPath(id)) }

// sharedDir is the directory in a pod's sandbox that holds what its containers share.
// Containers see the directories in it by mounts only. Nobody else can reach them, so
// they can be writable for everybody.
const sharedDir = ".shared"

// Share creates a directory that all containers of a pod can write to, unless it
// exists. The id is that of any of the containers.
func (s *Sandboxes) Share(id dcos.TaskID, name string) (string, error) {
	top := filepath.Join(s.Dir(id.Row()), sharedDir)
	dir := filepath.Join(top, DirName(dcos.TaskID(name)))
	for _, d := range []string{top, dir} {
		if err := os.Mkdir(d, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return "", fmt.Errorf("volume %s of %s: %w", name, id, err)
		}
	}
	if err := os.Chmod(dir, 0o777); err != nil { //nolint:gosec // only the pod's containers can reach it
		return "", fmt.Errorf("volume %s of %s: %w", name, id, err)
	}
	return dir, nil
}

// podMode is the mode of a pod's directory. The users of its containers pass through
// it, but cannot list it.
const podMode = 0o711

// Create creates the task's directory with mode 0700, owned by the user (a name or a
// number; "" means the user of this process). If the directory exists, its contents
// stay.
func (s *Sandboxes) Create(id dcos.TaskID, userName string) (string, error) {
	uid, gid, err := owner(userName)
	if err != nil {
		return "", fmt.Errorf("sandbox of %s: %w", id, err)
	}
	dir := s.Dir(id)
	if row := id.Row(); row != id {
		if err := os.Chmod(s.Dir(row), podMode); err != nil { //nolint:gosec // see podMode
			return "", fmt.Errorf("sandbox of %s: %w", id, err)
		}
	} else if filepath.Base(dir) != string(id) {
		// The id comes first, because a directory without it would belong to no task.
		if err := os.WriteFile(dir+idSuffix, []byte(id), 0o600); err != nil {
			return "", fmt.Errorf("sandbox of %s: %w", id, err)
		}
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", fmt.Errorf("sandbox of %s: %w", id, err)
	}
	if uid != os.Getuid() || gid != os.Getgid() {
		if err := os.Lchown(dir, uid, gid); err != nil {
			return "", fmt.Errorf("sandbox of %s: change its owner to %s: %w", id, userName, err)
		}
	}
	return dir, nil
}

// maxID is the highest accepted user and group id.
const maxID = 1<<31 - 1

// owner returns the ids of a user on this node. Without root, the user of an image is this
// process's on the node, and the runtime refuses commands of other users.
func owner(name string) (uid, gid int, err error) {
	if name == "" || os.Geteuid() != 0 {
		return os.Getuid(), os.Getgid(), nil
	}
	first, group, _ := strings.Cut(name, ":")
	if n, err := strconv.ParseUint(first, 10, 64); err == nil {
		g, gerr := strconv.ParseUint(group, 10, 64)
		if n > maxID || g > maxID {
			return 0, 0, fmt.Errorf("%w: user %q, want a name or a number up to %d", dcos.ErrInvalid, name, maxID)
		}
		if gerr != nil { // no group, or a name that perhaps only the image knows: use the user's own group
			if u, err := user.LookupId(first); err == nil {
				g, _ = strconv.ParseUint(u.Gid, 10, 31)
			}
		}
		return int(n), int(g), nil
	}
	u, err := user.Lookup(first)
	if err != nil {
		return 0, 0, fmt.Errorf("%w: user %q does not exist on this node: create it there or name another", dcos.ErrInvalid, first)
	}
	uid, err = strconv.Atoi(u.Uid)
	if err == nil {
		gid, err = strconv.Atoi(u.Gid)
	}
	return uid, gid, err
}

// Remove removes a task's directory and its contents. It succeeds if there is none. If
// something is mounted in the directory, it fails and removes nothing.
func (s *Sandboxes) Remove(id dcos.TaskID) error {
	dir := s.Dir(id)
	err := checkMounts(dir)
	if err == nil {
		err = Discard(dir)
	}
	if err == nil { // last, because a directory without its id would belong to no task
		err = os.Remove(dir + idSuffix)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove sandbox of %s: %w", id, err)
	}
	return nil
}

// List returns the tasks that have a directory, sorted.
func (s *Sandboxes) List() ([]dcos.TaskID, error) {
	names, err := s.names()
	if err != nil {
		return nil, err
	}
	var ids []dcos.TaskID
	for _, name := range names {
		if DirName(dcos.TaskID(name)) == name {
			ids = append(ids, dcos.TaskID(name))
		}
		if !strings.HasSuffix(name, idSuffix) {
			continue
		}
		id, err := os.ReadFile(filepath.Join(s.dir, name))
		if err != nil {
			return nil, fmt.Errorf("list sandboxes: %w", err)
		}
		if DirName(dcos.TaskID(id))+idSuffix == name {
			ids = append(ids, dcos.TaskID(id))
		} else if err := os.Remove(filepath.Join(s.dir, name)); err != nil { // its writing was interrupted
			return nil, fmt.Errorf("list sandboxes: %w", err)
		}
	}
	slices.Sort(ids)
	return ids, nil
}

// ListWithContainers returns the tasks that may have logs here: those of List and the containers
// of pods.
func (s *Sandboxes) ListWithContainers() ([]dcos.TaskID, error) {
	ids, err := s.List()
	for _, pod := range ids {
		info, err := os.Lstat(s.Dir(pod))
		if err != nil || info.Mode().Perm() != podMode || info.Size() > 64<<10 {
			continue // not a pod's; a task may give its directory any mode and very many files
		}
		dirs, _ := Containers(s.Dir(pod)) // the pod may have been removed
		for _, dir := range dirs {
			id := dcos.ContainerTaskID(pod, strings.TrimPrefix(filepath.Base(dir), containerMark))
			if s.Dir(id) == dir {
				ids = append(ids, id)
			}
		}
	}
	return ids, err
}

// root opens a task's directory. No name in it leads out of the returned root.
func (s *Sandboxes) root(id dcos.TaskID) (*os.Root, error) {
	r, err := os.OpenRoot(s.Dir(id.Row()))
	if err == nil && id.Row() != id {
		// Readers name the id. If its row is no pod, a task may have put a link here.
		pod := r
		defer pod.Close()
		name := filepath.Base(s.Dir(id))
		if r, err = pod.OpenRoot(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, s.pathError(id, name, err)
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("sandbox of %s: %w: it was removed or the task never ran on this node", id, dcos.ErrNotFound)
	}
	if err != nil {
		return nil, fmt.Errorf("sandbox of %s: %w", id, err)
	}
	return r, nil
}

func (s *Sandboxes) volumes(id dcos.TaskID) map[string]string {
	if s.Volumes == nil {
		return nil
	}
	return s.Volumes(id)
}

// rootOf opens the directory that holds a clean path of a sandbox: the sandbox itself
// or one of its volumes. It returns the path relative to that root, which no name in it
// leaves.
func (s *Sandboxes) rootOf(id dcos.TaskID, name string, volumes map[string]string) (*os.Root, string, error) {
	for at := name; at != "."; at = path.Dir(at) { // the innermost volume hides the others
		if dir := volumes[at]; dir != "" {
			r, err := os.OpenRoot(dir)
			if err != nil {
				return nil, "", s.pathError(id, at, err)
			}
			return r, path.Clean("." + strings.TrimPrefix(name, at)), nil
		}
	}
	r, err := s.root(id)
	return r, name, err
}

// Usage returns the bytes on disk of a task's directory. A file with several names
// counts once for each.
func (s *Sandboxes) Usage(ctx context.Context, id dcos.TaskID) (int64, error) {
	r, err := s.root(id)
	if err != nil {
		return 0, err
	}
	defer r.Close()
	total, _, err := Weigh(ctx, r)
	if err != nil {
		return 0, fmt.Errorf("usage of sandbox of %s: %w", id, err)
	}
	return total, nil
}

// hidden is added to the size of a tree that is too deep to be measured, so that a task
// gains nothing by hiding files there.
const hidden = 1 << 40

// Weigh returns the number of bytes and files in a directory, which may change at the
// same time. Anything mounted in it counts as one file.
func Weigh(ctx context.Context, r *os.Root) (bytes, files int64, err error) {
	top, err := r.Stat(".")
	if err != nil {
		return 0, 0, err
	}
	bytes, files = allocated(top), 1
	deep, err := walk(ctx, r, func(info fs.FileInfo) error {
		files++
		if info.IsDir() && device(info) != device(top) {
			return fs.SkipDir
		}
		bytes += allocated(info)
		return nil
	})
	if deep {
		bytes += hidden
	}
	return bytes, files, err
}
