package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// An image has one major version, and a conversion needs two. So the other image lends its programs:
// it copies them to the volume before the instance starts. PostgreSQL finds its libraries and
// shared files relative to its programs.

// major returns the version of a data directory, or 0.
func (c *config) major(dir string) int {
	text, _ := c.root.ReadFile(filepath.Join(dir, "PG_VERSION"))
	n, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return n
}

func imageMajor(ctx context.Context) (major int, _ error) {
	out, err := run(ctx, "postgres", "-V")
	if err == nil {
		_, err = fmt.Sscanf(out, "postgres (PostgreSQL) %d", &major)
	}
	return major, err
}

// program returns the lent program of a major version, or else the name of the image's.
func (c *config) program(major int, name string) string {
	if c.lent != "" {
		if bin, err := filepath.EvalSymlinks(filepath.Join(c.lent, strconv.Itoa(major), "lent")); err == nil {
			return filepath.Join(bin, name)
		}
	}
	return name
}

// tool returns the program for the data.
func (c *config) tool(name string) string { return c.program(c.major(dataDir), name) }

// systemRelease names the image's operating system, whose library decides how text sorts.
func systemRelease() string {
	text, _ := os.ReadFile("/etc/os-release") // not every image has one
	return releaseIn(string(text))
}

func releaseIn(text string) (name string) {
	for line := range strings.Lines(text) {
		if key, value, _ := strings.Cut(line, "="); key == "ID" || key == "VERSION_ID" {
			parts := strings.Split(strings.Trim(value, "\"\n"), ".")
			name += " " + strings.Join(parts[:min(2, len(parts))], ".") // Alpine adds a patch level
		}
	}
	return strings.TrimSpace(name)
}

// checkPrograms fails unless there are programs that can run the data. It removes those that nobody needs.
func (c *config) checkPrograms(ctx context.Context) error {
	own, err := imageMajor(ctx)
	if err != nil {
		return err
	}
	unused := programsDir
	if c.Borrows {
		unused = filepath.Join(programsDir, strconv.Itoa(own))
	}
	had := c.major(dataDir)
	if err := cmp.Or(c.root.RemoveAll(unused), c.pickLibraries(own)); err != nil || had == 0 || had == own {
		return err
	}
	switch release, err := c.root.ReadFile(filepath.Join(programsDir, strconv.Itoa(had), "release")); {
	case err != nil:
		return fmt.Errorf("the data is of PostgreSQL %d, and the image has %d: go back to the old image, or name it as upgrade.from_image", had, own)
	case string(release) != systemRelease():
		return fmt.Errorf("upgrade.from_image is built on %q, and service.image on %q, which may sort text differently: choose an image on the same system", release, systemRelease())
	}
	libraries, err := run(ctx, c.tool("pg_config"), "--pkglibdir")
	if at, _ := filepath.EvalSymlinks(strings.TrimSpace(libraries)); err != nil || !strings.HasPrefix(at, c.lent) {
		return cmp.Or(err, errors.New("the PostgreSQL of upgrade.from_image does not work from another directory: go back to that image, and move in to a new service"))
	}
	if _, err := run(ctx, c.tool("postgres"), "-C", "port", "-D", c.path(runDir)); err != nil {
		return fmt.Errorf("try PostgreSQL %d in the new image, with the settings; correct the options with dcos package update: %w", had, err)
	}
	return nil
}

// lend copies this image's PostgreSQL to the volume. It runs before each start, so nothing needs to be synced.
func lend(ctx context.Context, c *config) error {
	if err := cmp.Or(c.root.RemoveAll(programsDir), c.resumeRestore(ctx)); err != nil {
		return err
	}
	major, err := imageMajor(ctx)
	if err != nil {
		return err
	}
	postgres, err := exec.LookPath("postgres")
	if err == nil {
		postgres, err = filepath.EvalSymlinks(postgres)
	}
	if err != nil {
		return err
	}
	bin, to := filepath.Dir(postgres), filepath.Join(programsDir, strconv.Itoa(major))
	dirs, err := run(ctx, filepath.Join(bin, "pg_config"), "--bindir", "--pkglibdir", "--sharedir")
	if err != nil {
		return err
	}
	for dir := range strings.FieldsSeq(dirs) {
		if err := c.copyIn(dir, filepath.Join(to, dir)); err != nil {
			return fmt.Errorf("copy the programs of upgrade.from_image to the volume: %w", err)
		}
	}
	return errors.Join(c.lendLibraries(ctx, bin, to), c.root.Symlink("."+bin, filepath.Join(to, "lent")), c.root.WriteFile(filepath.Join(to, "release"), []byte(systemRelease()), 0o600))
}

// lendLibraries copies the shared libraries of the programs, each under its escaped path.
func (c *config) lendLibraries(ctx context.Context, bin, to string) error {
	err := c.root.MkdirAll(filepath.Join(to, "needs"), 0o700)
	for _, name := range []string{"postgres", "psql"} {
		list, _ := run(ctx, "ldd", filepath.Join(bin, name)) // without ldd, the other image must have them all
		for path := range strings.FieldsSeq(list) {
			if file, missing := filepath.EvalSymlinks(path); missing == nil && filepath.IsAbs(path) {
				err = cmp.Or(err, c.copyIn(file, filepath.Join(to, "needs", url.PathEscape(path))))
			}
		}
	}
	return err
}

// pickLibraries fills librariesDir with the lent libraries that this image lacks, as the official one
// of 17 lacks the liburing of 18, and with the libpq of a later version. It removes the others.
func (c *config) pickLibraries(own int) error {
	files, err := fs.Glob(c.root.FS(), programsDir+"/*/needs/*")
	for _, file := range files {
		major, _ := strconv.Atoi(strings.Split(file, "/")[1])
		path, _ := url.PathUnescape(filepath.Base(file))
		if _, missing := os.Stat(path); missing != nil || major > own && strings.Contains(path, "/libpq.so") {
			err = cmp.Or(err, c.root.MkdirAll(librariesDir, 0o700), c.root.Rename(file, filepath.Join(librariesDir, filepath.Base(path))))
		} else {
			err = cmp.Or(err, c.root.Remove(file))
		}
	}
	return err
}

// useLentLibraries applies to all programs that this process starts, since pg_upgrade runs both versions.
func (c *config) useLentLibraries() error {
	if !c.Borrows {
		return nil
	}
	return os.Setenv("LD_LIBRARY_PATH", strings.TrimSuffix(c.path(librariesDir)+":"+os.Getenv("LD_LIBRARY_PATH"), ":"))
}

// copyIn copies a tree of the image to the volume. Links to other directories would lead nowhere
// there, so their targets are copied.
func (c *config) copyIn(from, to string) error {
	if link, err := os.Readlink(from); err == nil && !strings.Contains(link, "/") {
		return c.root.Symlink(link, to)
	}
	in, err := os.Open(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer in.Close()
	if names, err := in.Readdirnames(0); !errors.Is(err, syscall.ENOTDIR) {
		err = cmp.Or(err, c.root.MkdirAll(to, 0o700))
		for _, name := range names {
			if err == nil {
				err = c.copyIn(filepath.Join(from, name), filepath.Join(to, name))
			}
		}
		return err
	}
	out, err := c.root.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o700)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}
