package images

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Bundle is an archive of `dcos bundle` that matches its checksums.
type Bundle struct {
	file  *os.File
	open  opener
	sums  []byte
	index v1.IndexManifest
}

// OpenBundle reads all of a bundle, and refuses it if anything is damaged or missing.
func OpenBundle(ctx context.Context, path string) (*Bundle, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, cmdline.Usagef("%s is no plain file: name the archive that `dcos bundle` wrote", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, cmdline.FileError(err)
	}
	b := &Bundle{file: f}
	if err := b.read(stoppable{f, ctx.Err}); err != nil {
		b.Close()
		return nil, cmp.Or(ctx.Err(), cmdline.Usagef("%s is no intact bundle: %v: copy it again as `dcos bundle` wrote it; nothing was changed", path, err))
	}
	return b, nil
}

func (b *Bundle) read(file io.ReaderAt) error {
	files, err := readContents(file)
	if len(files) == 0 {
		return errors.New("expected an uncompressed tar archive")
	}
	b.open = files.open
	if err == nil {
		b.sums, err = b.open.document(sumsFile)
	}
	if err != nil {
		return fmt.Errorf("it ends before its checksums (%w)", err)
	}
	delete(files, sumsFile)
	rest := string(b.sums)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		line, err := checksum(io.Discard, name, b.open)
		if err != nil || !strings.HasPrefix(rest, line) {
			return cmp.Or(err, fmt.Errorf("%.100q does not match its checksum", name))
		}
		rest = rest[len(line):]
	}
	doc, err := b.open.document(indexFile)
	if err != nil || rest != "" || files[binaryFile] == nil {
		return errors.New("a file is missing")
	}
	err = json.Unmarshal(doc, &b.index)
	for _, image := range b.Images() {
		err = cmp.Or(err, dcos.BundledName(image).Check())
	}
	return err
}

// Close closes the archive.
func (b *Bundle) Close() { b.file.Close() }

// Images returns the original names of the images.
func (b *Bundle) Images() (all []string) {
	for _, m := range b.index.Manifests {
		all = append(all, m.Annotations[nameKey])
	}
	return all
}

// ExtractBinary writes the binary to a temporary file, which the caller removes even after an error.
func (b *Bundle) ExtractBinary() (path string, _ error) {
	f, err := os.CreateTemp("", "dcos-of-bundle-")
	if err != nil {
		return "", err
	}
	_, err = checksum(f, binaryFile, b.open)
	return f.Name(), cmp.Or(err, f.Close())
}

// CheckProgram returns an error unless the running program is the bundle's binary.
func (b *Bundle) CheckProgram() error {
	self, _ := os.Executable() // opening fails too
	line, err := checksum(io.Discard, binaryFile, func(string) (io.ReadCloser, error) { return os.Open(self) })
	if err == nil && !bytes.Contains(b.sums, []byte(line)) {
		return cmdline.Usagef("the bundle has another dcos than this one: unpack it with `tar -xf %s dcos`, and install with ./dcos", b.file.Name())
	}
	return err
}

// Loaded is an image of a bundle in a cluster.
type Loaded struct {
	Image    string `json:"image"`
	Copy     string `json:"copy"`
	Sent     int64  `json:"sentBytes"`
	Replaces string `json:"replaces,omitempty"` // the digest that its tag had
}

// Load gives a cluster what it lacks of the images, and tells of each on standard error.
func (b *Bundle) Load(ctx context.Context, e *cmdline.Env, api *client.Client, dry bool) ([]Loaded, error) {
	before, err := client.All(ctx, api.Images, client.Query{})
	if err != nil {
		return nil, err
	}
	all, words := []Loaded{}, "Loaded %s (%s sent)%s\n"
	if dry {
		words = "Would load %s (%s to send)%s\n"
	}
	for _, m := range b.index.Manifests {
		image, note := m.Annotations[nameKey], ""
		name := dcos.BundledName(image)
		if name.Digest != "" { // without any tag it would be collected, and the one beside a digest may be outdated
			name.Tag = "digest-" + m.Digest.Hex
		}
		name.Digest = m.Digest.String()
		p := &pushing{e: e, api: api, DryRun: dry, seen: map[string]bool{}, from: &source{blob: b.open.blob}}
		if err := p.manifest(ctx, name, string(m.MediaType)); err != nil {
			return nil, fmt.Errorf("load %s: %w", image, err)
		}
		l := Loaded{Image: image, Copy: name.String(), Sent: p.Sent}
		for _, old := range before {
			if old.Repository == name.Repository && old.Digest != name.Digest && slices.Contains(old.Tags, name.Tag) {
				l.Replaces, note = old.Digest, fmt.Sprintf(" in place of %.*s", shortDigest, old.Digest)
			}
		}
		fmt.Fprintf(e.Err, words, image, cmdline.Mebibytes(p.Sent), note)
		all = append(all, l)
	}
	return all, nil
}

func loadCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "load FILE", Short: "Give a running cluster the images of a bundle", Args: cmdline.ExactArgs(1),
		Long: "Give a running cluster the images of a bundle. Only missing layers are sent, and no task restarts.\n" +
			"Every user may then run them by their original names, and their registries are no longer asked.",
		Example: "  dcos bundle load dcos-bundle.tar",
	}
	dry, asJSON := cmdline.DryRunFlag(c), cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		b, err := OpenBundle(ctx, args[0])
		if err != nil {
			return err
		}
		defer b.Close()
		all, err := b.Load(ctx, e, api, *dry)
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, all, err)
		} else if len(all) == 0 {
			fmt.Fprintln(e.Err, "The bundle has no images.")
		}
		return nil
	})
	return c
}
