package dcos

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Limits of the files of an app or pod, besides MaxFiles.
const (
	maxFileCount = 256
	maxFilePath  = MaxName
)

// CheckFiles returns ErrInvalid if the app's Files cannot be written.
func (a *App) CheckFiles() error {
	if len(a.Files) == 0 {
		return nil
	}
	if a.Pod != nil {
		return fmt.Errorf("%w: the files of a pod belong to its containers", ErrInvalid)
	}
	var mounts []string
	if a.Container != nil {
		for i := range a.Container.Volumes {
			mounts = append(mounts, a.Container.Volumes[i].ContainerPath)
		}
	}
	size, err := checkFiles(a.Files, mounts, a.Container != nil && a.Container.Image != "")
	if err != nil {
		return err
	}
	return checkFileTotals(len(a.Files), size)
}

// checkFiles returns an error if the files of the pod's containers cannot be
// written.
func (p *Pod) checkFiles() error {
	size, count := 0, 0
	for i := range p.Containers {
		c := &p.Containers[i]
		mounts := make([]string, len(c.Mounts))
		for j, m := range c.Mounts {
			mounts[j] = m.Path
		}
		n, err := checkFiles(c.Files, mounts, c.Image != "")
		if err != nil {
			return fmt.Errorf("container %s: %w", c.Name, err)
		}
		size, count = size+n, count+len(c.Files)
	}
	return checkFileTotals(count, size)
}

// checkFiles checks the files of one container, and returns their size.
func checkFiles(files []File, mounts []string, image bool) (size int, err error) {
	taken := make(map[string]bool, len(mounts)+len(files))
	for _, m := range mounts {
		taken[pathInContainer(m)] = true
	}
	for i := range files {
		f := &files[i]
		if err := f.check(image); err != nil {
			return 0, fmt.Errorf("file %.128q: %w", f.Path, err)
		}
		at := pathInContainer(f.Path)
		if taken[at] {
			return 0, fmt.Errorf("%w: file %s: another file or a volume has this path", ErrInvalid, f.Path)
		}
		taken[at] = true
		size += f.size()
	}
	return size, nil
}

func checkFileTotals(count, size int) error {
	if size > MaxFiles || count > maxFileCount {
		return fmt.Errorf("%w: %d files with %d bytes, expected at most %d with %d bytes", ErrInvalid, count, size, maxFileCount, MaxFiles)
	}
	return nil
}

// check returns an error if no container can have the file.
func (f *File) check(image bool) error {
	switch {
	case f.Path == "" || len(f.Path) > maxFilePath || path.Clean(f.Path) != f.Path || strings.ContainsRune(f.Path, 0):
		return fmt.Errorf("%w: expected a path without . and .. of at most %d bytes", ErrInvalid, maxFilePath)
	case !path.IsAbs(f.Path) && (!filepath.IsLocal(f.Path) || f.Path == "." || LogPath(f.Path)):
		return fmt.Errorf("%w: expected a path in the sandbox that no log has", ErrInvalid)
	case path.IsAbs(f.Path) && !image:
		return fmt.Errorf("%w: a container without an image sees the machine's own files: give a path relative to its sandbox, or an image", ErrInvalid)
	case f.Path == "/" || PathWithin(f.Path, ReservedPaths()):
		return fmt.Errorf("%w: expected a path below /, not on or below %s", ErrInvalid, strings.Join(ReservedPaths(), ", "))
	case f.Binary && (f.Mode != 0 || len(f.Parts) > 0):
		return fmt.Errorf("%w: the agent's program has neither a mode nor a text", ErrInvalid)
	case f.Mode > 0o777:
		return fmt.Errorf("%w: mode %o, expected at most 777", ErrInvalid, f.Mode)
	}
	for _, p := range f.Parts {
		if p.Fact != "" && !slices.Contains([]string{FactIP, FactHostname, FactNode, FactZone, FactRegion, FactRack, FactRacks, FactKey, FactCertificate, FactAuthority}, p.Fact) {
			return fmt.Errorf("%w: unknown fact %.64q of the machine", ErrInvalid, p.Fact)
		}
	}
	return nil
}

// size returns the bytes that count for MaxFiles.
func (f *File) size() int {
	n := 0
	for _, p := range f.Parts {
		n += len(p.Text) + len(p.Fact) + len(p.Secret)
	}
	return n
}

// pathInContainer returns the path at which a container with an image sees a mount
// or a file.
func pathInContainer(name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return path.Join("/mnt/mesos/sandbox", name)
}
