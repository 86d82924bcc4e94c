package images

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/master/workloads/images"
)

// source is an image on the user's computer.
type source struct {
	digest, mediaType string // of its manifest or index
	blob              opener // by digest
}

type opener func(name string) (io.ReadCloser, error)

// document reads a file that describes others.
func (open opener) document(name string) ([]byte, error) {
	f, err := open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, images.MaxManifest))
}

var errNoImage = errors.New("it is neither an OCI archive nor what `docker save` writes")

const maxEntries = 10_000

// contents are the files of an uncompressed archive, by name.
type contents map[string]*io.SectionReader

// readContents also returns the files that come before an error.
func readContents(file io.ReaderAt) (contents, error) {
	whole, files := io.NewSectionReader(file, 0, math.MaxInt64), contents{}
	for entries := tar.NewReader(whole); len(files) <= maxEntries; {
		h, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		} else if err != nil {
			return files, err
		}
		at, _ := whole.Seek(0, io.SeekCurrent) // cannot fail
		files[path.Clean(h.Name)] = io.NewSectionReader(file, at, max(h.Size, 0))
	}
	return nil, fmt.Errorf("it has more than %d files", maxEntries)
}

func (c contents) open(name string) (io.ReadCloser, error) {
	if c[name] == nil {
		return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	return io.NopCloser(io.NewSectionReader(c[name].Outer())), nil
}

// readArchive reads an uncompressed archive.
func readArchive(file io.ReaderAt) (*source, error) {
	switch files, err := readContents(file); {
	case err != nil && len(files) > 0:
		return nil, fmt.Errorf("it is cut off or damaged (%w): save it again", err)
	case err != nil:
		return nil, errNoImage
	case files[binaryFile] != nil:
		return nil, errors.New("it is a bundle: use `dcos bundle load`")
	case files["manifest.json"] != nil:
		if s := files.stored(); s != nil {
			return s, nil
		}
		return readSaved(file)
	default:
		return readLayout(files.open)
	}
}

// stored returns the image that Docker has saved from containerd's store, or nil. There
// manifest.json has only one platform and no types of layers, and the index lists absent platforms.
func (c contents) stored() *source {
	s, err := readLayout(c.open)
	if err != nil {
		return nil
	} else if c.hasCompressed(s.digest) {
		return s
	}
	var index v1.IndexManifest
	if doc, err := s.blob.document(s.digest); err != nil || json.Unmarshal(doc, &index) != nil || blob.Digest(doc) != s.digest {
		return nil
	}
	listed := len(index.Manifests)
	index.Manifests = slices.DeleteFunc(index.Manifests, func(d v1.Descriptor) bool { return len(c.layers(d.Digest.String())) == 0 })
	if len(index.Manifests) == 0 {
		return nil
	} else if len(index.Manifests) < listed {
		doc, _ := json.Marshal(index) // it was decoded
		s.digest = blob.Digest(doc)
		c[blobFile(s.digest)] = io.NewSectionReader(bytes.NewReader(doc), 0, int64(len(doc)))
	}
	return s
}

// layers returns those of a manifest, or none unless the archive has the whole image.
func (c contents) layers(digest string) []v1.Descriptor {
	var m v1.Manifest
	absent := func(d v1.Descriptor) bool { return c[blobFile(d.Digest.String())] == nil }
	if doc, err := opener(c.open).document(blobFile(digest)); err != nil || json.Unmarshal(doc, &m) != nil || absent(m.Config) || slices.ContainsFunc(m.Layers, absent) {
		return nil
	}
	return m.Layers
}

// hasCompressed reports whether an image has a compressed layer, which none from Docker's classic store has.
func (c contents) hasCompressed(digest string) bool {
	return slices.ContainsFunc(c.layers(digest), func(d v1.Descriptor) bool { return !strings.HasSuffix(string(d.MediaType), ".tar") })
}

// blobFile returns where an OCI image layout has a blob.
func blobFile(digest string) string { return "blobs/" + strings.Replace(digest, ":", "/", 1) }

// blob opens a blob of an OCI image layout.
func (open opener) blob(digest string) (io.ReadCloser, error) { return open(blobFile(digest)) }

// readLayout reads an OCI image layout.
func readLayout(open opener) (*source, error) {
	type entry struct {
		Digest, MediaType string
		Annotations       struct {
			Subject string `json:"io.containerd.manifest.subject"` // of a signature or an attestation
		}
	}
	var index struct{ Manifests []entry }
	if doc, err := open.document("index.json"); err != nil || json.Unmarshal(doc, &index) != nil {
		return nil, errNoImage
	}
	all := slices.Compact(slices.DeleteFunc(index.Manifests, func(e entry) bool { return e.Annotations.Subject != "" })) // one for each tag
	if len(all) != 1 {
		return nil, fmt.Errorf("it holds %d images: save one at a time", len(all))
	}
	return &source{all[0].Digest, all[0].MediaType, open.blob}, nil
}

// seekable lets a reader of archives skip what it does not look for.
type seekable struct{ *io.SectionReader }

// Close implements io.Closer.
func (seekable) Close() error { return nil }

// readSaved reads Docker's format, and compresses its layers.
func readSaved(file io.ReaderAt) (*source, error) {
	open := func() (io.ReadCloser, error) { return seekable{io.NewSectionReader(file, 0, math.MaxInt64)}, nil }
	if all, err := tarball.LoadManifest(open); err != nil {
		return nil, errNoImage
	} else if len(all) != 1 {
		return nil, fmt.Errorf("it holds %d images: save one at a time", len(all))
	}
	image, err := tarball.Image(open, nil)
	if err != nil {
		return nil, err
	}
	top, err := partial.Descriptor(image)
	if err != nil {
		return nil, err
	}
	config, err := image.ConfigName()
	documents := map[string]func() ([]byte, error){top.Digest.String(): image.RawManifest, config.String(): image.RawConfigFile}
	return &source{top.Digest.String(), string(top.MediaType), func(digest string) (io.ReadCloser, error) {
		if read := documents[digest]; read != nil {
			doc, err := read()
			return io.NopCloser(bytes.NewReader(doc)), err
		}
		layer, err := image.LayerByDigest(v1.Hash{Algorithm: "sha256", Hex: strings.TrimPrefix(digest, "sha256:")})
		if err != nil {
			return nil, err
		}
		return layer.Compressed()
	}}, err
}
