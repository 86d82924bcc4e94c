package workloads

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/english"
)

func packageRepos(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List package repositories, in the order in which packages are looked for", Args: cmdline.NoArgs}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		all, err := api.Repositories(ctx)
		if err != nil {
			return err
		}
		if *asJSON {
			return cmdline.PrintJSON(e, client.RepositoryList{Repositories: all})
		}
		t := cmdline.NewTable("NAME", "URI")
		for _, r := range all {
			t.Add(r.Name, r.URI)
		}
		if err := t.Write(e, "no repositories"); err != nil {
			return err
		}
		warnOfRepos(e, all, "")
		return nil
	})
	return c
}

// warnOfRepos prints what is wrong with the repository of that name, or with all for
// "".
func warnOfRepos(e *cmdline.Env, all []client.Repository, name string) {
	for _, r := range all {
		if r.Problem != "" && (name == "" || r.Name == name) {
			fmt.Fprintf(e.Err, "Repository %s: %s\n", cmdline.Printable(r.Name), cmdline.Printable(r.Problem))
		}
	}
}

func repoAdd(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "add NAME SOURCE", Short: "Add a package repository", Args: cmdline.ExactArgs(2),
		Long: "Add a package repository. SOURCE is the address of a document in Universe's format, which masters fetch and keep up to\n" +
			"date, or a document or a folder of packages on this machine, which is uploaded. Adding such a folder again replaces\n" +
			"its packages.\n\n" +
			"If several repositories have a package, the first one counts.",
		Example: "  dcos package repo add universe https://universe.example/repo\n" +
			"  dcos package repo add --index 0 mine ./packages",
	}
	index := c.Flags().Int("index", 0, "position among the repositories, from 0; the default is the last")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		req := client.PackageRequest{Name: args[0]}
		if c.Flags().Changed("index") {
			req.Index = index
		}
		if strings.Contains(args[1], "://") {
			req.URI = args[1]
		} else {
			doc, err := repoDocument(e, args[1])
			if err != nil {
				return err
			}
			if req.Content, err = gzipped(doc); err != nil {
				return err
			}
		}
		all, err := api.AddRepository(ctx, req)
		if err != nil {
			return err
		}
		for _, r := range all {
			if r.Name == args[0] {
				fmt.Fprintln(e.Out, "Added repository "+cmdline.Printable(r.Name)+" with "+english.Count(r.Packages, "package"))
			}
		}
		warnOfRepos(e, all, args[0])
		return nil
	})
	return c
}

func repoMove(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "move NAME INDEX", Short: "Move a package repository to another position, counted from 0", Args: cmdline.ExactArgs(2),
		Example: "  dcos package repo move mine 0",
	}
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		to, err := strconv.Atoi(args[1])
		if err != nil {
			return cmdline.Usagef("INDEX %.40q: expected a number, such as 0 for the first position", args[1])
		}
		if err := api.MoveRepository(ctx, args[0], to); err != nil {
			return err
		}
		_, err = fmt.Fprintf(e.Out, "Moved repository %s\n", cmdline.Printable(args[0]))
		return err
	})
	return c
}

func repoRemove(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "remove NAME", Short: "Remove a package repository; what was installed from it stays", Args: cmdline.ExactArgs(1)}
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if err := api.RemoveRepository(ctx, args[0]); err != nil {
			return err
		}
		_, err := fmt.Fprintf(e.Out, "Removed repository %s\n", args[0])
		return err
	})
	return c
}

func repoPack(e *cmdline.Env) *cobra.Command {
	return &cobra.Command{
		Use: "pack DIR", Short: "Print the packages of a folder as a document that any web server can serve", Args: cmdline.ExactArgs(1),
		Example: "  dcos package repo pack ./packages > /srv/www/repo.json",
		RunE: func(_ *cobra.Command, args []string) error {
			doc, err := repoDocument(e, args[0])
			if err == nil {
				_, err = e.Out.Write(doc)
			}
			return err
		},
	}
}

func gzipped(doc []byte) ([]byte, error) {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, err := w.Write(doc)
	err = errors.Join(err, w.Close())
	return b.Bytes(), err
}

// isFolder reports whether a user means a folder and not the name of a package.
func isFolder(name string) bool {
	return name == "." || name == ".." || strings.ContainsRune(name, '/') || strings.ContainsRune(name, filepath.Separator)
}

// repoDocument returns the repository in a file, or the packages in a folder.
func repoDocument(e *cmdline.Env, path string) ([]byte, error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, cmdline.Usagef("there is no file or folder %s; the address of a web server begins with https:// or http://", path)
	}
	if err != nil {
		return nil, cmdline.FileError(err)
	}
	if !info.IsDir() {
		return cmdline.ReadFileOrStdin(e, path)
	}
	packages, err := readPackages(e, path)
	if err != nil {
		return nil, err
	}
	if len(packages) == 0 {
		return nil, cmdline.Usagef("there is no package in %s: no folder there has a package.json", path)
	}
	return catalog.Document(packages), nil
}

// Limits of a folder with packages: how deep it is searched, and for how many files.
const (
	maxPackageDepth = 6
	maxPackageFiles = 100_000
)

// readPackages reads every package in a folder: each folder with a package.json is
// one. If such a folder is called by a number, as in Universe, it is the release.
func readPackages(e *cmdline.Env, root string) ([]*catalog.Package, error) {
	var out []*catalog.Package
	files := 0
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return cmdline.FileError(err)
		}
		if files++; files > maxPackageFiles {
			return cmdline.Usagef("%s has more than %d files: name the folder that holds the packages", root, maxPackageFiles)
		}
		below, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		if entry.IsDir() && (strings.Count(below, string(filepath.Separator)) >= maxPackageDepth || len(below) > 1 && entry.Name()[0] == '.') {
			return filepath.SkipDir
		}
		if entry.IsDir() || entry.Name() != "package.json" {
			return nil
		}
		dir := filepath.Dir(path)
		p, err := readPackageDir(e, dir)
		if err == nil {
			err = warnOfPackage(e, dir, p, false)
		}
		if err != nil {
			return err
		}
		if release, err := strconv.ParseInt(filepath.Base(dir), 10, 64); err == nil {
			p.Release = release
		}
		out = append(out, p)
		return nil
	})
	return out, err
}
