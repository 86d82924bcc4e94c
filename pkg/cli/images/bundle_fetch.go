package images

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/images"
)

// addImages notes the blobs of all images, and returns the entries of the bundle's index.
func (b *bundling) addImages(ctx context.Context) ([]v1.Descriptor, error) {
	from, err := remote.NewPuller(remote.WithAuthFromKeychain(authn.DefaultKeychain), remote.WithTransport(&http.Transport{
		Proxy: b.proxy, TLSHandshakeTimeout: 10 * time.Second,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := (&net.Dialer{Timeout: 10 * time.Second}).DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return blob.Watch(c), nil
		},
	}))
	if err != nil {
		return nil, err
	}
	all := []v1.Descriptor{}
	for i, image := range b.Images {
		place, err := b.place(image)
		if err != nil {
			return nil, err
		}
		top, err := from.Get(ctx, place)
		if err != nil {
			return nil, fetchError(image, err)
		}
		archs, err := b.addImage(image, top, func(digest string) (*remote.Descriptor, error) { return from.Get(ctx, place.Context().Digest(digest)) })
		if err != nil {
			return nil, fetchError(image, err)
		}
		lacks := slices.DeleteFunc(slices.Clone(b.Archs), func(arch string) bool { return slices.Contains(archs, arch) })
		if len(lacks) == len(b.Archs) {
			return nil, cmdline.Usagef("image %s is not for Linux on %s: choose another, or name the machines' architecture with --arch", image, strings.Join(lacks, " or "))
		} else if len(lacks) > 0 {
			cmdline.PrintWarning(b.e, fmt.Sprintf("image %s does not exist for %s", image, lacks[0]))
		}
		top.Annotations, b.Images[i] = map[string]string{nameKey: image}, dcos.Pinned(image, top.Digest.String())
		all = append(all, top.Descriptor)
	}
	return all, nil
}

// proxy also refuses plain HTTP, to which the library falls back at any private address.
func (b *bundling) proxy(r *http.Request) (*url.URL, error) {
	host := r.URL.Hostname()
	if r.URL.Scheme == "http" && host != "localhost" && !net.ParseIP(host).IsLoopback() && !strings.HasPrefix(b.mirror, "http://") {
		return nil, errors.New("only a --mirror with http:// may go without TLS")
	}
	return http.ProxyFromEnvironment(r)
}

// place returns where to ask for an image.
func (b *bundling) place(image string) (name.Reference, error) {
	if _, own := dcos.OwnImage(image); own {
		return nil, cmdline.Usagef("image %s is in no registry: bring it to the cluster with `dcos image push`", image)
	}
	n := dcos.BundledName(image)
	place, err := name.ParseReference(image)
	if cmp.Or(err, n.Check()) != nil {
		return nil, cmdline.Usagef("image %q: expected a name like ruby:3.3 or registry.example/team/name@sha256:…", image)
	} else if b.mirror == "" {
		return place, nil
	}
	var options []name.Option
	mirror, plain := strings.CutPrefix(strings.TrimPrefix(b.mirror, "https://"), "http://")
	if plain {
		options = append(options, name.Insecure)
	}
	host, below, _ := strings.Cut(mirror, "/")
	registry, err := name.NewRegistry(host, append(options, name.StrictValidation)...)
	if err != nil {
		return nil, cmdline.Usagef("--mirror: expected host[:port][/path], with http:// in front to go without TLS")
	}
	in := registry.Repo(below, strings.TrimPrefix(strings.TrimPrefix(n.Repository, dcos.BundledPrefix), dcos.DockerHub+"/"))
	if n.Digest != "" {
		return in.Digest(n.Digest), nil
	}
	return in.Tag(n.Tag), nil
}

// addImage notes the blobs below a manifest or an index, and returns their architectures. An index
// stays as it is, though other platforms are left out: definitions and Dockerfiles may name its digest.
func (b *bundling) addImage(of string, d *remote.Descriptor, get func(digest string) (*remote.Descriptor, error)) (archs []string, _ error) {
	_, blobs, err := images.Parse(d.Manifest, string(d.MediaType))
	if err != nil {
		return nil, err
	}
	if b.add(blobFile(d.Digest.String()), d.Manifest); len(blobs) > 0 {
		return b.addLayers(of, d, blobs)
	}
	index, err := v1.ParseIndexManifest(strings.NewReader(string(d.Manifest)))
	if err != nil || get == nil { // an index within an index counts for nothing
		return nil, err
	}
	for _, m := range index.Manifests {
		if p := m.Platform; p != nil && (p.OS != "linux" || !slices.Contains(b.Archs, p.Architecture)) {
			continue
		}
		child, err := get(m.Digest.String())
		if err != nil {
			return nil, err
		}
		more, err := b.addImage(of, child, nil)
		if err != nil {
			return nil, err
		}
		archs = append(archs, more...)
	}
	return archs, nil
}

func (b *bundling) addLayers(of string, d *remote.Descriptor, blobs []images.Part) (archs []string, _ error) {
	image, err := d.Image()
	if err != nil {
		return nil, err
	}
	for i, p := range blobs {
		digest, err := v1.NewHash(p.Digest)
		if err != nil || !dcos.ValidDigest(p.Digest) || p.Size < 0 || p.Size > blob.MaxSize || i == 0 && p.Size > images.MaxManifest {
			return nil, fmt.Errorf("%w: a cluster cannot keep its part %.80q of %d bytes", dcos.ErrInvalid, p.Digest, p.Size)
		}
		layer, err := image.LayerByDigest(digest)
		if err != nil {
			return nil, err
		}
		b.files[blobFile(p.Digest)] = entry{p.Size, layer.Compressed, of} // which verifies what it reads
	}
	switch config, err := image.ConfigFile(); {
	case err != nil || cmp.Or(config.OS, "linux") != "linux":
		return nil, err
	case config.Architecture == "":
		return b.Archs, nil
	default:
		return []string{config.Architecture}, nil
	}
}

func fetchError(image string, err error) error {
	next := "check the network and try again, or give --mirror"
	if answer, ok := errors.AsType[*transport.Error](err); ok && answer.StatusCode < http.StatusInternalServerError {
		next = "check its name, and log in with `docker login`"
	} else if errors.Is(err, dcos.ErrInvalid) {
		next = "choose another"
	}
	// Not wrapped, or it would be explained as a failure of the cluster.
	return fmt.Errorf("fetch the image %s: %s: %s", image, err.Error(), next)
}
