package workloads

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// findTask returns the one task that want selects, ended or not. Among several,
// the one that has not ended is chosen.
func findTask(ctx context.Context, e *cmdline.Env, api *client.Client, want string) (client.Task, error) {
	found, err := new(LogFlags).findLogged(ctx, e, api, want, false)
	if err != nil {
		return client.Task{}, err
	}
	if len(found) != 1 {
		return client.Task{}, cmdline.Usagef("%q matches %d tasks; use the id of one of them (dcos task list)", want, len(found))
	}
	return found[0], nil
}

func taskLs(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "ls TASK [PATH]", Short: "List the files in a task's sandbox", Args: cmdline.RangeArgs(1, 2), ValidArgsFunction: cmdline.Complete(e, cmdline.TaskNames),
		Example: "  dcos task ls clock\n  dcos task ls clock data --long",
	}
	asJSON := cmdline.JSONFlag(c)
	long := c.Flags().BoolP("long", "l", false, "show mode, owner, size and modification time")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		k, err := findTask(ctx, e, api, args[0])
		if err != nil {
			return err
		}
		dir := strings.Trim(strings.Join(args[1:], ""), "/")
		files, err := api.Files(ctx, k.Node, k.ID, dir)
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, files, err)
		}
		t := cmdline.NewTable("MODE", "LINKS", "UID", "GID", "SIZE", "MODIFIED", "NAME")
		for _, f := range files {
			name := cmdline.Printable(path.Base(f.Path))
			if f.Mode != "" && f.Mode[0] == 'd' {
				name += "/"
			}
			if !*long {
				fmt.Fprintln(e.Out, name)
				continue
			}
			t.Add(f.Mode, strconv.FormatUint(f.Links, 10), f.UID, f.GID, strconv.FormatInt(f.Size, 10),
				time.UnixMilli(int64(f.Modified*1000)).UTC().Format(time.RFC3339), name)
		}
		if !*long {
			return nil
		}
		return t.Write(e, "the directory is empty")
	})
	return c
}

func taskDownload(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "download TASK [PATTERN]", Short: "Download files from a task's sandbox", Args: cmdline.RangeArgs(1, 2), ValidArgsFunction: cmdline.Complete(e, cmdline.TaskNames),
		Long: "Download files from a task's sandbox: all of them, or those whose path matches PATTERN. stdout and stderr are\n" +
			"each downloaded as one file, even if the node stores them in segments. Links are skipped.",
		Example: "  dcos task download clock --target-dir /tmp/clock\n  dcos task download clock 'data/*.csv'",
	}
	target := c.Flags().String("target-dir", ".", "directory to write the files to")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		k, err := findTask(ctx, e, api, args[0])
		if err != nil {
			return err
		}
		pattern := strings.Trim(strings.Join(args[1:], ""), "/")
		if _, err := path.Match(pattern, ""); err != nil {
			return cmdline.Usagef("pattern %q: %v", pattern, err)
		}
		d := download{e: e, api: api, task: k, patterns: []string{cmp.Or(pattern, "*")}, matched: map[string]bool{}, target: *target}
		if err := d.all(ctx); err != nil {
			return err
		}
		if d.count == 0 {
			return cmdline.NotFound(fmt.Sprintf("no file of %s matches %q", k.ID, pattern), "dcos task ls "+k.ID)
		}
		return nil
	})
	return c
}

// download copies files of a task's sandbox.
type download struct {
	e        *cmdline.Env
	api      *client.Client
	task     client.Task
	patterns []string
	matched  map[string]bool // the patterns that a file has matched
	target   string          // the directory here, which the first file makes
	shown    string          // what comes before the names in the list
	skip     string          // a directory that is left out
	keep     bool            // files that exist are not replaced
	root     *os.Root
	count    int // files copied
	failed   int // files and directories that could not be copied
}

// all copies every file that matches.
func (d *download) all(ctx context.Context) error {
	err := d.dir(ctx, "", 0)
	if d.root != nil {
		d.root.Close()
	}
	if err == nil && d.failed > 0 {
		err = fmt.Errorf("%d files could not be copied, %d were copied", d.failed, d.count)
	}
	return err
}

// open makes the target. The task chose the names: none may lead out of it.
func (d *download) open() (err error) {
	if d.root != nil {
		return nil
	}
	if err = os.MkdirAll(d.target, 0o755); err == nil {
		d.root, err = os.OpenRoot(d.target)
	}
	if err != nil {
		return cmdline.FileError(err)
	}
	return nil
}

// skippable reports whether an error concerns only this one file: the task may
// have deleted it since it was listed, or its name may not be valid here.
func skippable(name string, err error) bool {
	return errors.Is(err, dcos.ErrNotFound) || errors.Is(err, dcos.ErrDenied) || errors.Is(err, dcos.ErrInvalid) || !utf8.ValidString(name)
}

// maxDepth is the maximum depth of directories that are copied.
const maxDepth = 100

func (d *download) dir(ctx context.Context, dir string, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("%w: %s is nested more than %d directories deep", dcos.ErrExhausted, cmdline.Printable(dir), maxDepth)
	}
	files, err := d.api.Files(ctx, d.task.Node, d.task.ID, dir)
	if err != nil {
		return err
	}
	for _, f := range files {
		base := path.Base(f.Path)
		name := path.Join(dir, base)
		var err error
		switch {
		case f.Mode == "" || !filepath.IsLocal(name) || name == d.skip:
		case f.Mode[0] == 'd':
			err = d.dir(ctx, name, depth+1)
		case f.Mode[0] != '-' || dir == "" && isLogSegment(base) || !d.matches(name):
		default:
			err = d.file(ctx, name, permissions(f.Mode))
		}
		if err != nil && (ctx.Err() != nil || !skippable(name, err)) {
			return err
		}
		if err != nil {
			d.failed++
			fmt.Fprintln(d.e.Err, cmdline.Printable(cmdline.Explain(err).What))
		}
	}
	return nil
}

// matches reports whether the path, or a directory above it, matches a pattern.
func (d *download) matches(name string) (some bool) {
	for ; name != "."; name = path.Dir(name) {
		for _, p := range d.patterns {
			if ok, err := path.Match(p, name); ok && err == nil {
				d.matched[p], some = true, true
			}
		}
	}
	return some
}

// isLogSegment reports whether a file is one of the segments that stdout and
// stderr are stored in. They are copied as one file.
func isLogSegment(name string) bool {
	for _, stream := range []string{"stdout", "stderr"} {
		if strings.HasPrefix(name, "."+stream+".") {
			return true
		}
		if number, ok := strings.CutPrefix(name, stream+"."); ok {
			_, err := strconv.ParseUint(number, 10, 32)
			return err == nil
		}
	}
	return false
}

// permissions reads a mode as ls shows it. The owner of a copy may always read and write it.
func permissions(mode string) os.FileMode {
	var bits os.FileMode
	for _, c := range mode[1:] {
		if bits <<= 1; strings.ContainsRune("rwxst", c) {
			bits |= 1
		}
	}
	return bits&0o755 | 0o600
}

func (d *download) file(ctx context.Context, name string, perm os.FileMode) error {
	if err := d.open(); err != nil {
		return err
	}
	shown := cmdline.Printable(path.Join(filepath.ToSlash(d.shown), name))
	if _, err := d.root.Lstat(filepath.FromSlash(name)); d.keep && err == nil {
		d.failed++
		fmt.Fprintf(d.e.Err, "%s exists and is kept: add --overwrite, or choose another --target-dir\n", shown)
		return nil
	}
	if dir := path.Dir(name); dir != "." {
		if err := d.root.MkdirAll(filepath.FromSlash(dir), 0o755); err != nil {
			return fmt.Errorf("make %s: %w", cmdline.Printable(dir), err)
		}
	}
	// A file that is there already stays until its successor is complete.
	part := filepath.FromSlash(path.Join(path.Dir(name), ".dcos-"+rand.Text()))
	f, err := d.root.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_EXCL, perm)
	if err != nil {
		return fmt.Errorf("write %s: %w", cmdline.Printable(name), err)
	}
	n, err := d.api.Download(ctx, d.task.Node, d.task.ID, name, f)
	if err = errors.Join(err, f.Close()); err == nil {
		err = d.root.Rename(part, filepath.FromSlash(name))
	}
	if err != nil {
		_ = d.root.Remove(part) // the first error counts
		return fmt.Errorf("copy %s: %w", cmdline.Printable(name), err)
	}
	d.count++
	fmt.Fprintf(d.e.Out, "%s  %d\n", shown, n)
	return nil
}
