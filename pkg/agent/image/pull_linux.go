package image

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sync/errgroup"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
)

// pull fetches an image: the manifest and configuration first, then the missing
// layers. Finally it writes the records.
func (s *Store) pull(ctx context.Context, as taskClient, n name.Reference) (manifest, error) {
	img, root, err := as.resolve(ctx, n)
	if err != nil {
		return manifest{}, err
	}
	m, layers, err := s.describe(img)
	if err != nil {
		return manifest{}, err
	}
	m.root = root
	s.pin(m.Layers, 1)
	defer s.pin(m.Layers, -1)
	if err := s.makeRoom(s.missing(as, n.Context(), m, layers)); err != nil {
		return manifest{}, err
	}
	pr := s.begin(n.Name(), layers)
	defer s.finish(pr)
	b := &budget{left: s.conf.Limits.UnpackedBytes}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(layersAtOnce)
	requested := make(map[string]bool, len(layers))
	for i, layer := range layers {
		diff := m.Layers[len(m.Layers)-1-i]
		if requested[diff] {
			pr.skip(layer)
			continue
		}
		requested[diff] = true
		g.Go(func() error { // ends with its layer, at the latest with gctx
			if err := s.ensureLayer(gctx, as, n.Context(), layer, diff, b, pr); err != nil {
				return fmt.Errorf("layer %d of %d: %w", i+1, len(layers), err)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return manifest{}, err
	}
	var made []string
	defer func() { s.pin(made, -1) }()
	pin := func(hex string) {
		s.pin([]string{hex}, 1)
		made = append(made, hex)
	}
	if m.Layers, err = s.withLinks(m.Layers, pin); err != nil {
		return manifest{}, err
	}
	m.Layers = dedupe(m.Layers)
	dirs, err := s.implied(m.Layers)
	if err != nil {
		return manifest{}, err
	}
	if len(dirs) > 0 {
		top := dirsLayerName(dirs)
		pin(top)
		if err := s.makeLayer(top, func(root string) error { return makeDirs(root, dirs) }); err != nil {
			return manifest{}, err
		}
		m.Layers = slices.Insert(m.Layers, 0, top)
	}
	if m.Bytes, err = s.diskUsage(m.Layers); err != nil {
		return manifest{}, err
	}
	if err := s.remember(as, n, m); err != nil {
		return manifest{}, err
	}
	return m, nil
}

// layersAtOnce is how many layers of an image are fetched concurrently.
const layersAtOnce = 3

// missing returns the compressed size of the layers that must be fetched.
func (s *Store) missing(as taskClient, in name.Repository, m manifest, layers []v1.Layer) int64 {
	var total int64
	for i, l := range layers {
		if s.has(as, in, l, m.Layers[len(m.Layers)-1-i]) {
			continue
		}
		if n, err := l.Size(); err == nil {
			total += n
		}
	}
	return total
}

// pin adds by to the number of pulls that rely on each layer. Pinned layers are
// not deleted.
func (s *Store) pin(layers []string, by int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, hex := range layers {
		if s.pinned[hex] += by; s.pinned[hex] == 0 {
			delete(s.pinned, hex)
		}
		if s.spared != nil {
			s.spared[hex] = true
		}
	}
}

// dedupe keeps only the uppermost of equal layers: overlayfs does not accept
// duplicates, and the lower ones have no effect.
func dedupe(layers []string) []string {
	var all []string
	for _, hex := range layers {
		if !slices.Contains(all, hex) {
			all = append(all, hex)
		}
	}
	return all
}

// maxForeign limits the alternative URLs of a layer. They are tried after the
// registry and never get its credentials.
const maxForeign = 8

// maxConfig is the maximum size of an image's configuration.
const maxConfig = 8 << 20

// describe checks an image's manifest and configuration. The returned layers come
// bottom first, the diff ids in the manifest top first.
func (s *Store) describe(img v1.Image) (manifest, []v1.Layer, error) {
	none := manifest{}
	digest, err := img.Digest()
	if err != nil {
		return none, nil, err
	}
	man, err := img.Manifest()
	if err != nil {
		return none, nil, fmt.Errorf("%w: manifest: %w", dcos.ErrInvalid, err)
	}
	if man.Config.Size > maxConfig || len(man.Layers) > maxLayers || len(man.Layers) == 0 {
		return none, nil, fmt.Errorf("%w: configuration of %d bytes and %d layers, expected at most %d bytes and 1 to %d layers", dcos.ErrInvalid, man.Config.Size, len(man.Layers), maxConfig, maxLayers)
	}
	var total int64
	for _, l := range man.Layers {
		if !l.MediaType.IsLayer() || l.Size < 0 {
			return none, nil, fmt.Errorf("%w: layer of type %q and %d bytes: not a file system layer", dcos.ErrInvalid, l.MediaType, l.Size)
		}
		if len(l.URLs) > maxForeign {
			return none, nil, fmt.Errorf("%w: layer with %d alternative URLs, expected at most %d", dcos.ErrInvalid, len(l.URLs), maxForeign)
		}
		if total += l.Size; total > s.conf.Limits.CompressedBytes || total < 0 {
			return none, nil, fmt.Errorf("%w: image of more than %d bytes", dcos.ErrExhausted, s.conf.Limits.CompressedBytes)
		}
	}
	conf, err := img.ConfigFile()
	if err != nil {
		return none, nil, fmt.Errorf("%w: configuration: %w", dcos.ErrInvalid, err)
	}
	if conf.Architecture != "" && conf.Architecture != runtime.GOARCH || conf.OS != "" && conf.OS != "linux" {
		return none, nil, wrongPlatform(cmp.Or(conf.OS, "linux") + "/" + conf.Architecture)
	}
	layers, err := img.Layers()
	if err != nil {
		return none, nil, fmt.Errorf("%w: layers: %w", dcos.ErrInvalid, err)
	}
	if len(conf.RootFS.DiffIDs) != len(layers) {
		return none, nil, fmt.Errorf("%w: %d layers, but %d diff ids", dcos.ErrInvalid, len(layers), len(conf.RootFS.DiffIDs))
	}
	m := manifest{Digest: digest.String(), Config: conf.Config}
	for _, d := range slices.Backward(conf.RootFS.DiffIDs) {
		if d.Algorithm != "sha256" || len(d.Hex) != sha256.Size*2 || strings.Trim(d.Hex, "0123456789abcdef") != "" {
			return none, nil, fmt.Errorf("%w: diff id %q is not a SHA-256 digest", dcos.ErrInvalid, d)
		}
		m.Layers = append(m.Layers, d.Hex)
	}
	return m, layers, nil
}

// wrongPlatform returns the error for an image that is only for other platforms.
func wrongPlatform(has ...string) error {
	return fmt.Errorf("%w: it is for %.200s, this node is linux/%s: choose an image for this architecture, or place the app on another node",
		dcos.ErrInvalid, cmp.Or(strings.Join(has, " and "), "no known platform"), runtime.GOARCH)
}

// has reports whether a pull can take a layer from the store. Anybody can write a diff id into an
// image, so for a team the layer must have come from the same source before.
func (s *Store) has(as taskClient, in name.Repository, layer v1.Layer, diff string) bool {
	_, err := os.Lstat(s.layerPath(diff))
	if err == nil && as.isolation != nil {
		_, err = os.Lstat(s.sourcePath(in, layer, diff))
	}
	return err == nil
}

// sourcePath returns the directory that exists once a blob of a repository has unpacked to a layer.
func (s *Store) sourcePath(in name.Repository, layer v1.Layer, diff string) string {
	source := in.Name()
	if in.RegistryStr() == dcos.OwnRegistry { // it takes a manifest only from those who may have its blobs
		source = dcos.OwnRegistry
	}
	digest, _ := layer.Digest() // it stands in the manifest
	return s.path("sources", diff, fmt.Sprintf("%x", sha256.Sum256([]byte(source+"@"+digest.String()))))
}

// ensureLayer unpacks a layer unless the store has it. The layer gets its name
// only when it is complete, verified and on disk. If the transfer breaks and
// cannot be resumed, ensureLayer starts it again once.
func (s *Store) ensureLayer(ctx context.Context, as taskClient, in name.Repository, layer v1.Layer, diff string, b *budget, pr *progress) error {
	if s.has(as, in, layer, diff) {
		pr.skip(layer)
		return nil
	}
	unpack := func(from v1.Layer) error {
		if s.has(as, in, layer, diff) { // another pull was faster
			return nil
		}
		if err := s.writeLayer(diff, func(root string) error { return s.fetchLayer(ctx, root, from, diff, b, pr) }); err != nil {
			return err
		}
		return os.MkdirAll(s.sourcePath(in, layer, diff), 0o700)
	}
	err := s.withPeers(ctx, in, layer, unpack)
	if errors.Is(err, dcos.ErrUnavailable) && ctx.Err() == nil {
		s.conf.Log.Warn("layer download failed, retrying", "layer", diff, "why", err)
		err = unpack(layer)
	}
	return err
}

// makeLayer creates a layer with the files that fill writes, unless it exists.
func (s *Store) makeLayer(hex string, fill func(root string) error) error {
	if _, err := os.Lstat(s.layerPath(hex)); err == nil {
		return nil
	}
	return s.writeLayer(hex, fill)
}

// writeLayer always calls fill, and drops its files if the layer exists.
func (s *Store) writeLayer(hex string, fill func(root string) error) error {
	tmp, err := os.MkdirTemp(s.path("tmp"), "layer-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp) // New deletes it if that fails
	root := filepath.Join(tmp, "root")
	if err := os.Mkdir(root, 0o755); err != nil { // the mode of the container's root
		return err
	}
	if err := fill(root); err != nil {
		return err
	}
	return s.keepLayer(root, hex)
}

func (s *Store) fetchLayer(ctx context.Context, root string, layer v1.Layer, diff string, b *budget, pr *progress) (err error) {
	sent, err := layer.Compressed()
	if err != nil {
		return fmt.Errorf("%w: %w", dcos.ErrUnavailable, err)
	}
	defer sent.Close()
	defer context.AfterFunc(ctx, func() { _ = sent.Close() })() // ends a blocked read
	size, err := layer.Size()
	if err != nil {
		return fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
	}
	in := &received{r: sent, done: &pr.bytes}
	defer func() {
		if err != nil {
			pr.bytes.Add(-in.total)
		}
	}()
	stream, err := expand(in)
	if err != nil {
		return fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
	}
	defer stream.Close()
	defer sent.Close() // before stream.Close, which waits for reads
	return s.unpack(ctx, root, stream, diff, size, b)
}

// keepLayer moves a complete layer to its final name.
func (s *Store) keepLayer(root, hex string) error {
	if err := syncTree(root); err != nil {
		return err
	}
	if err := os.Rename(root, s.layerPath(hex)); err != nil {
		if _, lerr := os.Lstat(s.layerPath(hex)); lerr != nil {
			return err
		} // another pull has stored the same layer
	}
	return journal.SyncDir(s.path("layers"))
}
