package build

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"
	"golang.org/x/sync/errgroup"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/input"
)

// Folder is a context on the user's computer, with the request that builds it.
type Folder struct {
	client.NewBuild
	Dir      string
	Warnings []string
}

// Read fills in the files and, unless the request has its text, the Dockerfile. Its path starts at
// the context, and may be "". Links are never followed.
func (f *Folder) Read(ctx context.Context, dockerfile string) error {
	if info, err := os.Stat(f.Dir); err != nil || !info.IsDir() {
		return fmt.Errorf("the context %s is no folder on this computer", f.Dir)
	}
	if !filepath.IsAbs(dockerfile) {
		dockerfile = filepath.Join(f.Dir, cmp.Or(dockerfile, UsualFile(f.Dir), "Dockerfile"))
	}
	if f.Dockerfile == "" {
		text, err := ReadText(dockerfile)
		if f.Dockerfile = string(text); err != nil {
			return err
		}
	}
	ignored, err := readIgnored(dockerfile+".dockerignore", filepath.Join(f.Dir, ".dockerignore"))
	if err != nil {
		return err
	}
	l := lister{Folder: f, ignored: ignored}
	if err := l.list(ctx, "", patternmatcher.MatchInfo{}); err != nil {
		return err
	}
	if err := f.sum(ctx, l.plain); err != nil {
		return err
	}
	return Check(&f.NewBuild)
}

// UsualFile returns the name of a folder's Dockerfile, or "".
func UsualFile(dir string) string {
	for _, name := range []string{"Dockerfile", "dockerfile", "Containerfile"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return name
		}
	}
	return ""
}

func readUpTo(name string, limit int64) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, limit+1)) // which Check refuses
}

// ReadText returns a Dockerfile in UTF-8.
func ReadText(name string) ([]byte, error) {
	text, err := readUpTo(name, maxDockerfile)
	if err != nil {
		return nil, err
	}
	if text, err = input.Text(text); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// ReadSecret returns the value of a secret in a file.
func ReadSecret(name string) ([]byte, error) { return readUpTo(name, maxSecret) }

// readIgnored reads the first of some lists that exists.
func readIgnored(names ...string) (*patternmatcher.PatternMatcher, error) {
	for _, name := range names {
		if _, err := os.Lstat(name); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		text, err := ReadText(name)
		if err != nil {
			return nil, err
		}
		patterns, err := ignorefile.ReadAll(bytes.NewReader(text))
		m, malformed := patternmatcher.New(patterns)
		if err = cmp.Or(err, malformed); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		return m, nil
	}
	return patternmatcher.New(nil)
}

// lister lists a context without reading its files, so one that is too large is refused at once.
type lister struct {
	*Folder
	ignored *patternmatcher.PatternMatcher
	plain   []int // the indexes of regular files
	bytes   int64
}

func (l *lister) list(ctx context.Context, dir string, parent patternmatcher.MatchInfo) error {
	entries, err := os.ReadDir(filepath.Join(l.Dir, dir))
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	for _, e := range entries {
		name, before := path.Join(dir, e.Name()), len(l.Files)
		ignored, match, err := l.ignored.MatchesUsingParentResults(filepath.FromSlash(name), parent)
		if err != nil {
			return fmt.Errorf(".dockerignore: %w", err)
		} else if ignored && (!e.IsDir() || !l.hasExceptions(name)) {
			continue
		}
		if err = l.add(name, e); err == nil && e.IsDir() {
			err = l.list(ctx, name, match)
		}
		if ignored && len(l.Files) == before+1 && (err == nil || errors.Is(err, fs.ErrPermission)) {
			l.Files = l.Files[:before]
		} else if err != nil {
			return err
		}
	}
	return nil
}

// hasExceptions reports whether a pattern with ! may match something in an ignored directory.
func (l *lister) hasExceptions(dir string) bool {
	return slices.ContainsFunc(l.ignored.Patterns(), func(p *patternmatcher.Pattern) bool {
		text := filepath.ToSlash(p.String())
		return p.Exclusion() && (strings.ContainsAny(text, `*?[\`) || strings.HasPrefix(text, dir+"/"))
	})
}

func (l *lister) add(name string, e fs.DirEntry) error {
	info, err := e.Info()
	if err != nil {
		return err
	}
	f := client.BuildFile{Path: name, Mode: uint32(info.Mode().Perm())}
	if runtime.GOOS == "windows" { // it has no modes, and scripts must run
		f.Mode = 0o755
	}
	switch {
	case e.Type().IsRegular():
		f.Size, l.plain = info.Size(), append(l.plain, len(l.Files))
	case e.Type()&fs.ModeSymlink != 0:
		f.Target, err = os.Readlink(filepath.Join(l.Dir, name))
		f.Mode, f.Target = 0, filepath.ToSlash(f.Target)
		if (path.IsAbs(f.Target) || !fs.ValidPath(path.Join(path.Dir(name), f.Target))) && len(l.Warnings) < 3 {
			l.Warnings = append(l.Warnings, fmt.Sprintf("%s is a link that leaves the context: the build gets the link, and not %s", name, f.Target))
		}
	case !e.IsDir():
		return nil // a socket, a pipe or a device
	}
	if l.Files, l.bytes = append(l.Files, f), l.bytes+f.Size; l.bytes > MaxContext || len(l.Files) > MaxFiles {
		return fmt.Errorf("with %s, %w", name, errTooLarge)
	}
	return err
}

func (f *Folder) sum(ctx context.Context, files []int) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(runtime.GOMAXPROCS(0))
	for _, i := range files {
		g.Go(func() (err error) {
			if h := sha256.New(); ctx.Err() == nil {
				err = f.copy(h, &f.Files[i])
				f.Files[i].Digest = fmt.Sprintf("sha256:%x", h.Sum(nil))
			}
			return cmp.Or(err, ctx.Err())
		})
	}
	return g.Wait()
}

// Send writes the contents of some files.
func (f *Folder) Send(to io.Writer, files []int) error {
	for _, i := range files {
		if i < 0 || i >= len(f.Files) || f.Files[i].Digest == "" {
			return errors.New("the builder asks for a file that is not in the context")
		}
		if err := f.copy(to, &f.Files[i]); err != nil {
			return err
		}
	}
	return nil
}

func (f *Folder) copy(to io.Writer, file *client.BuildFile) error {
	from, err := os.OpenInRoot(f.Dir, filepath.FromSlash(file.Path))
	if err != nil {
		return err
	}
	defer from.Close()
	if _, err = io.CopyN(to, from, file.Size); errors.Is(err, io.EOF) {
		return changed(file)
	}
	return err
}

func changed(f *client.BuildFile) error {
	return fmt.Errorf("%s has changed while it was read: try again, or name it in .dockerignore", f.Path)
}
