package images

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/images"
)

// pushing is one use of `dcos image push`. Its exported fields are what --json prints.
type pushing struct {
	Image  string `json:"image"`
	Bytes  int64  `json:"bytes"`
	Sent   int64  `json:"sentBytes"`
	DryRun bool   `json:"dryRun"`

	e     *cmdline.Env
	api   *client.Client
	from  *source
	seen  map[string]bool // digests
	after []func() error
}

func pushCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "push SOURCE [NAME]", Short: "Store an image in the cluster", Args: cmdline.RangeArgs(1, 2),
		Long: "Store an image in the cluster, and print the name by which definitions run it. Only missing layers are sent.\n" +
			"SOURCE is an image of Docker or Podman on this computer, an OCI archive or folder, a file of `docker save`, or - for\n" +
			"standard input. NAME begins with the group that owns the image. It defaults to the name of a local image.",
		Example: "  dcos image push shop/web:1.2\n  dcos image push web.tar shop/web:1.2",
	}
	dry, asJSON := cmdline.DryRunFlag(c), cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if len(args) == 1 && isArchive(args[0]) {
			return cmdline.Usagef("an archive needs a name: dcos image push %s GROUP/NAME:TAG", args[0])
		}
		name, err := parseName(strings.TrimPrefix(args[len(args)-1], "localhost/")) // as Podman calls its own
		if err != nil || name.Digest != "" {
			return cmp.Or(err, cmdline.Usagef("give a tag in place of the digest, which follows from the image"))
		}
		p := &pushing{e: e, api: api, DryRun: *dry, seen: map[string]bool{}}
		defer p.close()
		if p.from, err = p.open(ctx, args[0]); err != nil {
			return cmp.Or(ctx.Err(), cmdline.Usagef("%s: %v", args[0], err))
		}
		name.Digest = p.from.digest
		p.Image = name.String()
		if err := p.manifest(ctx, name, p.from.mediaType); err != nil || *asJSON {
			return cmdline.PrintAnswer(e, p, err)
		}
		if amount := cmdline.Mebibytes(p.Sent) + " of " + cmdline.Mebibytes(p.Bytes); *dry {
			fmt.Fprintf(e.Out, "Would send %s for %s\n", amount, p.Image)
		} else {
			fmt.Fprintln(e.Err, "Sent", amount)
			fmt.Fprintln(e.Out, p.Image)
		}
		return nil
	})
	return c
}

// isArchive reports whether an argument stands for files. A project's folder often has the name of its image.
func isArchive(arg string) bool {
	info, err := os.Stat(arg)
	if err == nil && info.IsDir() {
		_, err = os.Stat(arg + "/oci-layout")
	}
	return arg == "-" || err == nil
}

func (p *pushing) close() {
	for _, f := range p.after {
		_ = f() // the files were only read
	}
}

func (p *pushing) open(ctx context.Context, arg string) (*source, error) {
	if arg == "-" {
		return p.spool(ctx, func(to io.Writer) error { return unzip(to, p.e.In) })
	} else if !isArchive(arg) {
		return p.spool(ctx, func(to io.Writer) error { return p.save(ctx, to, arg) })
	}
	f, err := os.Open(arg)
	if err != nil {
		return nil, err
	}
	p.after = append(p.after, f.Close)
	if info, err := f.Stat(); err == nil && info.IsDir() {
		return readLayout(func(name string) (io.ReadCloser, error) { return os.OpenInRoot(arg, name) })
	}
	head := make([]byte, len(gzipMagic))
	if _, err := f.ReadAt(head, 0); err != nil || string(head) == gzipMagic { // a pipe fails
		return p.spool(ctx, func(to io.Writer) error { return unzip(to, f) })
	}
	return readArchive(stoppable{f, ctx.Err})
}

// stoppable lets Ctrl-C end the compression of a large layer.
type stoppable struct {
	file    io.ReaderAt
	stopped func() error
}

// ReadAt implements io.ReaderAt.
func (s stoppable) ReadAt(p []byte, at int64) (int, error) {
	if err := s.stopped(); err != nil {
		return 0, err
	}
	return s.file.ReadAt(p, at)
}

const gzipMagic = "\x1f\x8b"

// unzip copies what may be compressed.
func unzip(to io.Writer, from io.Reader) (err error) {
	buffered := bufio.NewReader(from)
	head, _ := buffered.Peek(len(gzipMagic)) // the copy fails too
	if from = buffered; string(head) == gzipMagic {
		from, err = gzip.NewReader(buffered)
	}
	if err == nil {
		_, err = io.CopyN(to, from, maxArchive)
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return cmp.Or(err, fmt.Errorf("it has more than %d GiB", maxArchive>>30))
}

const maxArchive = 64 << 30

// spool reads an archive through a temporary file, since its table of contents may come last.
func (p *pushing) spool(ctx context.Context, write func(io.Writer) error) (*source, error) {
	f, err := os.CreateTemp("", "dcos-image-")
	if err != nil {
		return nil, err
	}
	if p.after = append(p.after, f.Close); os.Remove(f.Name()) != nil { // Windows removes no open file
		p.after = append(p.after, func() error { return os.Remove(f.Name()) })
	}
	written := make(chan error, 1)
	go func() { written <- write(f) }() // a read of standard input cannot be interrupted
	select {
	case err = <-written:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return nil, err
	}
	return readArchive(stoppable{f, ctx.Err})
}

func (p *pushing) save(ctx context.Context, to io.Writer, image string) error {
	for _, program := range []string{"docker", "podman"} {
		if exec.CommandContext(ctx, program, "image", "inspect", "--", image).Run() == nil {
			save := exec.CommandContext(ctx, program, "save", "--", image)
			save.Stdout, save.Stderr = to, p.e.Err
			return save.Run()
		}
	}
	return errors.New("it is no archive, and neither Docker nor Podman shows such an image: check the name, and that `docker images` works")
}

// manifest pushes a manifest after all that it lists.
func (p *pushing) manifest(ctx context.Context, name dcos.ImageName, mediaType string) error {
	if p.seen[name.Digest] {
		return nil
	}
	p.seen[name.Digest] = true
	doc, err := p.from.blob.document(name.Digest)
	if err != nil {
		return fmt.Errorf("%w: read the image: %w", dcos.ErrInvalid, err)
	}
	image, blobs, err := images.Parse(doc, mediaType)
	if err != nil || image.Digest != name.Digest {
		return cmp.Or(err, fmt.Errorf("%w: manifest %.80q is damaged: save the image again", dcos.ErrInvalid, name.Digest))
	}
	for _, digest := range image.Children {
		if _, err := p.from.blob.document(digest); name.Bundled() && errors.Is(err, os.ErrNotExist) {
			continue // another platform
		}
		if err := p.manifest(ctx, dcos.ImageName{Repository: name.Repository, Digest: digest}, "application/vnd.oci.image.manifest.v1+json"); err != nil {
			return err
		}
	}
	for _, b := range blobs {
		if err := p.blob(ctx, name.Repository, b); err != nil {
			return err
		}
	}
	if p.DryRun {
		return nil
	}
	return p.api.PushManifest(ctx, name, image.MediaType, doc)
}

func (p *pushing) blob(ctx context.Context, repository string, b images.Part) error {
	if err := (dcos.ImageName{Repository: repository, Digest: b.Digest}).Check(); err != nil || p.seen[b.Digest] {
		return err
	}
	p.seen[b.Digest], p.Bytes = true, p.Bytes+b.Size
	if has, err := p.api.HasBlob(ctx, repository, b.Digest); has || err != nil {
		return err
	}
	if p.Sent += b.Size; p.DryRun {
		return nil
	}
	from, err := p.from.blob(b.Digest)
	if err != nil {
		return fmt.Errorf("%w: read the image: %w", dcos.ErrInvalid, err)
	}
	defer from.Close()
	if b.Size >= 1<<20 {
		fmt.Fprintf(p.e.Err, "Sending layer %.19s (%s)\n", b.Digest, cmdline.Mebibytes(b.Size))
	}
	if err = p.api.PushBlob(ctx, repository, b.Digest, b.Size, from); errors.Is(err, dcos.ErrUnknown) {
		return fmt.Errorf("the push broke off; repeat it, which sends only the missing layers: %w", err)
	}
	return err
}
