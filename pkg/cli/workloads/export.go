package workloads

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/manifest"
)

// ExportCommand returns `dcos export`.
func ExportCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "export [GROUP|APP]", Short: "Export the cluster's definitions as files for dcos apply", GroupID: "use", Args: cmdline.RangeArgs(0, 1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames),
		Long:    "Write the apps, pods, jobs and packages at or below a path as YAML, without defaults and without the values of secrets.",
		Example: "  dcos export /shop -o shop/\n  dcos export /shop/web > web.yaml",
	}
	dir := c.Flags().StringP("output", "o", "", "write one file for each into this `folder`")
	force := c.Flags().Bool("force", false, "overwrite files that have other contents")
	asJSON := cmdline.JSONFlag(c)
	c.MarkFlagsMutuallyExclusive("output", "json")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		out, err := api.Export(ctx, strings.Join(args, ""))
		switch {
		case err != nil:
			return err
		case *asJSON:
			return cmdline.PrintJSON(e, out)
		case len(out.Documents) == 0:
			fmt.Fprintln(e.Err, "There is nothing to export")
		case *dir != "":
			err = writeFolder(e, *dir, out.Documents, *force)
		default:
			err = printDocuments(e, out.Documents)
		}
		for _, note := range out.Notes {
			if err == nil {
				fmt.Fprintf(e.Err, "Note: %s\n", cmdline.Printable(note))
			}
		}
		return err
	})
	return cmdline.WithAtFlag(c)
}

func printDocuments(e *cmdline.Env, docs []client.Document) error {
	for i, doc := range docs {
		text, err := manifest.YAML(manifest.Kind(doc.Kind), doc.Definition)
		if err != nil {
			return err
		}
		if i > 0 {
			text = append([]byte("---\n"), text...)
		}
		if _, err := e.Out.Write(text); err != nil {
			return err
		}
	}
	return nil
}

// schemaFolder is where writeFolder puts the schemas. It is hidden, so apply does not read it.
const schemaFolder = ".schemas"

// writeFolder writes a file in YAML for each document; see AddDocuments and WriteFiles.
func writeFolder(e *cmdline.Env, dir string, docs []client.Document, overwrite bool) error {
	files := map[string][]byte{}
	if err := AddDocuments(files, "", docs); err != nil {
		return err
	}
	if err := WriteFiles(dir, files, overwrite); err != nil {
		return err
	}
	fmt.Fprintf(e.Err, "Wrote %s to %s\n", english.Count(len(docs), "file"), dir)
	return nil
}

// AddDocuments adds a file for each document, below a folder in others like their groups, and the
// schemas that editors need for them.
func AddDocuments(files map[string][]byte, below string, docs []client.Document) error {
	names := fileNames(docs)
	for i, doc := range docs {
		text, err := manifest.YAML(manifest.Kind(doc.Kind), doc.Definition)
		if err != nil {
			return err
		}
		name, schema := path.Join(below, names[i]), path.Join(schemaFolder, doc.Kind+".json")
		files[name] = fmt.Appendf(nil, "# yaml-language-server: $schema=%s%s\n%s", strings.Repeat("../", strings.Count(name, "/")), schema, text)
		if files[schema] == nil {
			if files[schema], err = schemaText(doc.Kind); err != nil {
				return err
			}
		}
	}
	return nil
}

// WriteFiles writes files into a folder. Unless overwrite is set, it writes nothing if one that is no
// schema has other contents.
func WriteFiles(dir string, files map[string][]byte, overwrite bool) error {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(files)), func(name string) bool { return path.Dir(name) == schemaFolder })
	if err := checkFree(dir, names, files); err != nil && !overwrite {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := cmdline.ReplaceFile(filepath.Join(dir, filepath.FromSlash(name)), files[name]); err != nil {
			return cmdline.FileError(err)
		}
	}
	return nil
}

// checkFree returns an error if one of the named files exists with other contents.
func checkFree(dir string, names []string, files map[string][]byte) error {
	var taken []string
	for _, name := range names {
		at := filepath.Join(dir, filepath.FromSlash(name))
		if old, err := os.ReadFile(at); !errors.Is(err, fs.ErrNotExist) && !bytes.Equal(old, files[name]) {
			taken = append(taken, at)
		}
	}
	if len(taken) == 0 {
		return nil
	}
	return cmdline.Explanation{
		What: fmt.Sprintf("%s would be overwritten; nothing was written", english.Count(len(taken), "file")), Why: cmdline.Truncate(strings.Join(taken, ", "), MaxShownValue),
		Next: "another folder, or --force", Err: cmdline.Conflict("files exist"),
	}
}

// fileNames returns a path for each document: its id from the group that contains all of them. Each
// is one that apply reads, and differs from the others even where case does not count.
func fileNames(docs []client.Document) []string {
	ids := make([]string, len(docs))
	var top string
	for i, doc := range docs {
		var named struct{ ID string }
		_ = json.Unmarshal(doc.Definition, &named) // without an id, the kind is the name
		if ids[i] = path.Join("/", named.ID); doc.Kind == string(manifest.Group) || ids[i] == "/" {
			ids[i] = path.Join(ids[i], doc.Kind)
		}
		if i == 0 {
			top = path.Dir(ids[i])
		}
		for top != "/" && !strings.HasPrefix(ids[i], top+"/") {
			top = path.Dir(top)
		}
	}
	taken := map[string]bool{}
	for i, id := range ids {
		parts := strings.Split(strings.TrimPrefix(id[len(top):], "/"), "/")
		for j, part := range parts {
			if part = strings.NewReplacer(`\`, "_", ":", "_").Replace(part); isLitter(part) || manifest.HasComposeName(part+".yaml") {
				part = "_" + part
			}
			parts[j] = part
		}
		ids[i] = path.Join(parts...)
		for taken[strings.ToLower(ids[i])] {
			ids[i] += "-" + docs[i].Kind
		}
		taken[strings.ToLower(ids[i])] = true
		ids[i] += ".yaml"
	}
	return ids
}

func schemaText(name string) ([]byte, error) {
	schema, err := manifest.Schema(name)
	if err != nil {
		return nil, err
	}
	text, err := json.MarshalIndent(schema, "", "  ")
	return append(text, '\n'), err
}

// SchemaCommand returns `dcos schema`.
func SchemaCommand(e *cmdline.Env) *cobra.Command {
	kinds := []string{manifest.AllKinds, string(manifest.Pool)}
	for _, kind := range manifest.Kinds() {
		kinds = append(kinds, string(kind))
	}
	return &cobra.Command{
		Use: "schema [KIND]", Short: "Print the JSON Schema of files for dcos apply, for editors", GroupID: "use", Args: cmdline.RangeArgs(0, 1), ValidArgs: kinds,
		Long:    "Print the JSON Schema of an app, pod, group, job, package or secret. Without a kind, the schema accepts all of them.\nThe kind pool is for the files of `dcos pool add`.",
		Example: "  dcos schema > shop/dcos.schema.json",
		RunE: func(_ *cobra.Command, args []string) error {
			text, err := schemaText(append(args, manifest.AllKinds)[0])
			if err == nil {
				_, err = e.Out.Write(text)
			}
			return err
		},
	}
}
