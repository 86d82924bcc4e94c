package container

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/opencontainers/cgroups"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// A task without an image sees the host's files, except in some directories that
// are replaced by private ones with only what the task may see.

// restricted are the flags of mounts that allow no programs, devices or
// set-user-ID bits.
const restricted = unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC

// view is a file or directory of the host and the path at which a task sees it.
type view struct{ from, at string }

// cover mounts an empty file system over dir and shows the views in it.
func (p *plan) cover(dir, options string, views ...view) {
	for _, v := range views {
		p.add("hold", v.from)
	}
	p.add("uncover", dir)
	p.mount("tmpfs", dir, "tmpfs", restricted, options)
	for _, v := range views {
		info, err := os.Stat(v.from)
		p.mountPoint(dir, v.at, err != nil || info.IsDir())
		p.add("place", v.at)
	}
}

// mountPoint creates a mount point and its parents below a covered directory.
func (p *plan) mountPoint(dir, at string, isDir bool) {
	above := at
	if !isDir {
		above = filepath.Dir(at)
	}
	for made := dir; made != above; {
		rest, _, _ := strings.Cut(strings.TrimPrefix(above, made+"/"), "/")
		made = filepath.Join(made, rest)
		p.add("mkdir", made, "755")
	}
	if !isDir {
		p.add("file", at)
	}
}

// groupsDir is where programs look up their limits.
const groupsDir = "/sys/fs/cgroup"

// planGroups shows a task its own control groups instead of the machine's: a
// program that sizes itself by its limits reads them from the root of each
// hierarchy. name is the group's path in each hierarchy.
func planGroups(p *plan, name string, group cgroups.Manager) {
	var views []view
	links := make(map[string]string) // controllers that share a hierarchy, and its name
	for kind, path := range group.GetPaths() {
		at, ok := strings.CutSuffix(path, name)
		switch {
		case !ok:
			continue
		case at == groupsDir: // version 2
			p.add("hold", path)
			p.add("uncover", groupsDir)
			p.add("place", groupsDir)
			return
		case filepath.Dir(at) != groupsDir:
			continue
		}
		views = append(views, view{path, at})
		if hierarchy := filepath.Base(at); strings.Contains(hierarchy, ",") {
			links[kind] = hierarchy
		}
	}
	if len(views) == 0 {
		return // control groups are mounted elsewhere
	}
	slices.SortFunc(views, func(a, b view) int { return strings.Compare(a.at, b.at) })
	p.cover(groupsDir, "mode=755", slices.Compact(views)...)
	for _, kind := range slices.Sorted(maps.Keys(links)) {
		p.add("symlink", links[kind], filepath.Join(groupsDir, kind))
	}
}

// planWalls gives a task of a team empty directories in place of those in which other tasks keep
// files: the temporary ones and the host paths. Those that programs need to run stay.
func (r *Runtime) planWalls(p *plan, s dcos.Spec) {
	dirs := append([]string{"/tmp", "/var/tmp"}, r.hostPaths...)
	for i := range dirs {
		dirs[i], _ = filepath.EvalSymlinks(dirs[i]) // "" if it is missing
	}
	slices.Sort(dirs)
	program, _ := os.Executable() // for $DCOS_BINARY
	done := append([]string{"/bin", "/dev", "/etc", "/lib", "/lib64", "/proc", runDir, "/sbin", "/sys", "/usr"}, r.hide...)
	for _, dir := range dirs {
		if info, err := os.Stat(dir); err != nil || !info.IsDir() || dir == "/" || dcos.PathWithin(dir, done) {
			continue
		}
		var kept []view
		if strings.HasPrefix(s.Sandbox, dir+"/") {
			kept = append(kept, view{s.Sandbox, s.Sandbox})
		}
		if strings.HasPrefix(program, dir+"/") && !dcos.PathWithin(program, r.hide) && cgroups.PathExists(program) {
			kept = append(kept, view{program, program})
		}
		p.cover(dir, "mode=1777", kept...) // its files count as the task's memory
		p.mount("tmpfs", dir, "", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_REMOUNT, "")
		for _, b := range s.Binds {
			at := filepath.Clean(b.Target)
			if info, err := os.Stat(at); err == nil && strings.HasPrefix(at, dir+"/") && at != program && !dcos.PathWithin(at, []string{s.Sandbox}) {
				p.mountPoint(dir, at, info.IsDir())
			}
		}
		done = append(done, dir)
	}
}

// runDir is where the machine's daemons keep their control sockets.
const runDir = "/run"

// planRun gives a task a private /run. It has the host's directories without
// their contents, because programs create files in them. It also shows the host
// paths that tasks may see and, unless the task has its own, the files of the DNS
// resolver.
func (r *Runtime) planRun(p *plan, s dcos.Spec) error {
	allowed := r.hostPaths
	if s.Process.Isolated {
		allowed = nil
	}
	if dcos.PathWithin(runDir, allowed) {
		return nil
	}
	entries, err := os.ReadDir(runDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	shown := append([]string{s.Sandbox}, allowed...)
	if p.names == "" {
		shown = append(shown, resolverDir())
	}
	p.cover(runDir, "mode=755,size=65536k", runViews(shown)...)
	for _, e := range entries {
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) || !e.IsDir() {
			continue
		}
		if err != nil {
			return err
		}
		mode := info.Mode().Perm()
		if info.Mode()&fs.ModeSticky != 0 {
			mode |= unix.S_ISVTX
		}
		uid, gid, _ := ownerOf(info)
		at := filepath.Join(runDir, e.Name())
		p.add("mkdir", at, strconv.FormatUint(uint64(mode), 8))
		p.add("chown", at, strconv.Itoa(uid), strconv.Itoa(gid))
	}
	return nil
}

// resolverDir returns the directory of the file that /etc/resolv.conf links to:
// the file is replaced when it changes.
func resolverDir() string {
	file, err := filepath.EvalSymlinks("/etc/resolv.conf")
	if err != nil || filepath.Dir(file) == runDir {
		return file
	}
	return filepath.Dir(file)
}

// runViews returns views of those paths that exist below /run, without
// duplicates.
func runViews(paths []string) []view {
	var views []view
	var shown []string
	slices.Sort(paths)
	for _, path := range paths {
		if !strings.HasPrefix(path, runDir+"/") || dcos.PathWithin(path, shown) || !cgroups.PathExists(path) {
			continue
		}
		shown = append(shown, path)
		views = append(views, view{path, path})
	}
	return views
}
