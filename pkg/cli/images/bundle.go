package images

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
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

	"github.com/dcos-go/dcos/packages"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/machine/fleet"
)

// A bundle is a tar archive of an OCI image layout, the binary, and last the checksums of all
// these, sorted by name and as sha256sum prints them.
const (
	binaryFile, indexFile, sumsFile = "dcos", "index.json", "SHA256SUMS"
	nameKey                         = "org.opencontainers.image.ref.name" // the annotation with an image's original name
)

// bundling is one use of `dcos bundle`. Its exported fields are what --json prints.
type bundling struct {
	File   string   `json:"file"`
	Archs  []string `json:"architectures"`
	Images []string `json:"images"`
	Bytes  int64    `json:"bytes"`
	DryRun bool     `json:"dryRun"`

	e              *cmdline.Env
	binary, mirror string
	packages       []string
	files          map[string]entry
}

// entry is a file that is still to be written.
type entry struct {
	size int64
	open func() (io.ReadCloser, error)
	of   string // the image, if it comes from a registry
}

func (b *bundling) add(name string, content []byte) {
	b.files[name] = entry{size: int64(len(content)), open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil }}
}

// BundleCommand returns `dcos bundle`.
func BundleCommand(e *cmdline.Env) *cobra.Command {
	b := &bundling{e: e, files: map[string]entry{}}
	c := &cobra.Command{
		Use: "bundle", Short: "Pack dcos, packages and images for a cluster without internet", GroupID: "run", Args: cmdline.NoArgs,
		Long: "Write the binary, the images of packages and further images into one archive with checksums.\n" +
			"This needs no cluster. Registries get the logins of `docker login` or `podman login`.",
		Example: "  dcos bundle --package postgres,redis --image ruby:3.3\n  dcos install --hosts cluster.yaml --bundle dcos-bundle.tar",
	}
	f := c.Flags()
	f.StringSliceVar(&b.packages, "package", nil, "packages that come with dcos, as NAME or NAME@VERSION")
	f.StringSliceVar(&b.Images, "image", []string{}, "further images, named as in definitions and Dockerfiles")
	f.StringVar(&b.File, "output", "dcos-bundle.tar", "the file to write, which must not exist")
	f.StringVar(&b.binary, "binary", "", "the dcos for Linux that the machines get; the default is this program")
	f.StringSliceVar(&b.Archs, "arch", nil, "architectures of the images: amd64, arm64 or both; the default is that of the binary")
	f.StringVar(&b.mirror, "mirror", "", "registry to ask in place of the images' own, written as in image_mirrors")
	dry, asJSON := cmdline.DryRunFlag(c), cmdline.JSONFlag(c)
	c.RunE = func(cmd *cobra.Command, _ []string) error {
		ctx, did := cmd.Context(), "Would write"
		if _, err := os.Lstat(b.File); err == nil {
			return cmdline.Usagef("%s exists: remove it, or name another file with --output", b.File)
		}
		err := b.plan(ctx)
		if b.DryRun = *dry; err == nil && !*dry {
			did, err = "Wrote", b.write(ctx)
		}
		if err != nil {
			return cmp.Or(ctx.Err(), err)
		} else if *asJSON {
			return cmdline.PrintJSON(e, b)
		}
		fmt.Fprintf(e.Out, "%s %s (%s) for %s, with\n  %s\n", did, b.File, cmdline.Mebibytes(b.Bytes), strings.Join(b.Archs, " and "),
			strings.Join(append([]string{binaryFile}, b.Images...), "\n  "))
		return nil
	}
	c.AddCommand(loadCommand(e))
	return c
}

// plan finds all files of the bundle, and fetches no layer.
func (b *bundling) plan(ctx context.Context) error {
	program, err := b.readBinary()
	if err == nil {
		err = b.addPackages(program)
	}
	if err != nil {
		return err
	}
	slices.Sort(b.Images)
	b.Images = slices.Compact(b.Images)
	index := v1.IndexManifest{SchemaVersion: 2}
	if index.Manifests, err = b.addImages(ctx); err != nil {
		return err
	}
	doc, err := json.Marshal(index)
	b.add(indexFile, doc)
	b.add("oci-layout", []byte(`{"imageLayoutVersion":"1.0.0"}`))
	b.add(binaryFile, program)
	if len(b.files) >= maxEntries {
		return cmdline.Usagef("these images have too many layers for one bundle: make several")
	}
	for _, f := range b.files {
		b.Bytes += f.size
	}
	return err
}

// readBinary also settles the architectures.
func (b *bundling) readBinary() ([]byte, error) {
	self, _ := os.Executable() // reading fails too
	b.binary = cmp.Or(b.binary, self)
	program, err := os.ReadFile(b.binary)
	if err != nil {
		return nil, cmdline.Usagef("read the binary: %w", err)
	}
	machine, err := fleet.ArchOf(bytes.NewReader(program), b.binary)
	if err != nil {
		return nil, cmdline.Usagef("%w with --binary", err)
	}
	if len(b.Archs) == 0 {
		b.Archs = []string{map[string]string{"x86_64": "amd64", "aarch64": "arm64"}[machine]}
	}
	for _, arch := range b.Archs {
		if arch != "amd64" && arch != "arm64" {
			return nil, cmdline.Usagef("--arch %s: expected amd64 or arm64", arch)
		}
	}
	return program, nil
}

// addPackages notes the images of the packages. All their files are in the program.
func (b *bundling) addPackages(program []byte) error {
	all, err := catalog.Load(packages.Source, packages.Files())
	if err != nil {
		return err
	}
	for _, wanted := range b.packages {
		name, version, _ := strings.Cut(wanted, "@")
		p, err := all.Get(name, version)
		if known := all.Versions(name); err != nil && len(known) > 0 {
			return cmdline.Usagef("package %s has no version %s: its newest is %s", name, version, known[0].Version)
		} else if err != nil {
			return cmdline.Usagef("package %s does not come with dcos: for one of another repository, name its images with --image, and bring its folder for `dcos package repo add`", name)
		}
		for _, image := range p.Images() {
			if !bytes.Contains(program, []byte(`"`+image+`"`)) { // it embeds its catalog as text, and may not run here
				return cmdline.Usagef("%s has another version of the package %s than this program: make the bundle with the command line of its release", b.binary, name)
			}
			b.Images = append(b.Images, image)
		}
	}
	return nil
}

// write leaves no file if it fails. What kill -9 leaves has no checksums, so nothing loads it.
func (b *bundling) write(ctx context.Context) (err error) {
	out, err := os.OpenFile(b.File, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return cmdline.FileError(err)
	}
	defer func() {
		if err = cmp.Or(err, out.Close(), ctx.Err()); err != nil {
			_ = os.Remove(b.File) // the first error says more
		}
	}()
	var sums bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(b.files)) {
		line, err := b.writeFile(ctx, out, name)
		if err != nil {
			return err
		}
		sums.WriteString(line)
	}
	b.add(sumsFile, sums.Bytes())
	_, err = b.writeFile(ctx, out, sumsFile)
	return cmp.Or(err, tar.NewWriter(out).Close(), out.Sync())
}

// layerTries is how often the download of a layer may begin.
const layerTries = 3

// writeFile adds a file to the archive, and returns its line of the checksums.
func (b *bundling) writeFile(ctx context.Context, out *os.File, name string) (line string, err error) {
	f := b.files[name]
	h := &tar.Header{Name: name, Size: f.size, Mode: 0o644}
	if name == binaryFile {
		h.Mode = 0o755
	}
	start, _ := out.Seek(0, io.SeekCurrent) // the next one fails too
	for range layerTries {
		if f.of != "" && f.size >= 1<<20 {
			fmt.Fprintf(b.e.Err, "Fetching a layer of %s (%s)\n", f.of, cmdline.Mebibytes(f.size))
		}
		w := tar.NewWriter(out)
		_, err = out.Seek(start, io.SeekStart)
		if err = cmp.Or(err, w.WriteHeader(h)); err == nil {
			line, err = checksum(w, name, func(string) (io.ReadCloser, error) { return f.open() })
		}
		err = cmp.Or(err, w.Flush())
		if _, ofDisk := errors.AsType[*os.PathError](err); err == nil || ofDisk || ctx.Err() != nil {
			return line, err
		}
	}
	return "", fetchError(f.of, err)
}

// checksum copies a file, and returns its line of the checksums.
func checksum(to io.Writer, name string, open opener) (string, error) {
	from, err := open(name)
	if err != nil {
		return "", err
	}
	defer from.Close()
	sum := sha256.New()
	_, err = io.Copy(io.MultiWriter(to, sum), from)
	return fmt.Sprintf("%x  %s\n", sum.Sum(nil), name), err
}
