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

// readArchive reads an uncompressed archive.
func readArchive(file io.ReaderAt) (*source, error) {
	whole, files := io.NewSectionReader(file, 0, math.MaxInt64), map[string][2]int64{}
	for entries := tar.NewReader(whole); ; {
		h, err := entries.Next()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil && len(files) > 0 {
			return nil, fmt.Errorf("it is cut off or damaged (%w): save it again", err)
		} else if err != nil || len(files) > maxEntries {
			return nil, errNoImage
		}
		at, _ := whole.Seek(0, io.SeekCurrent) // cannot fail
		files[path.Clean(h.Name)] = [2]int64{at, h.Size}
	}
	// Docker's archives may also have an index, which lists platforms that they lack.
	if _, saved := files["manifest.json"]; saved {
		return readSaved(file)
	}
	return readLayout(func(name string) (io.ReadCloser, error) {
		at, ok := files[name]
		if !ok {
			return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
		}
		return io.NopCloser(io.NewSectionReader(file, at[0], at[1])), nil
	})
}

// readLayout reads an OCI image layout.
func readLayout(open opener) (*source, error) {
	var index struct {
		Manifests []struct{ Digest, MediaType string }
	}
	if doc, err := open.document("index.json"); err != nil || json.Unmarshal(doc, &index) != nil {
		return nil, errNoImage
	}
	all := slices.Compact(index.Manifests) // one for each tag
	if len(all) != 1 {
		return nil, fmt.Errorf("it holds %d images: save one at a time", len(all))
	}
	return &source{all[0].Digest, all[0].MediaType, func(digest string) (io.ReadCloser, error) {
		return open("blobs/" + strings.Replace(digest, ":", "/", 1))
	}}, nil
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
