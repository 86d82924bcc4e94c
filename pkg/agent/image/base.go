package image

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Part opens a part of a build's base image, from the first place that has it. Nothing is stored.
func (w *Isolated) Part(ctx context.Context, want blob.Want) (p blob.Part, _ error) {
	as, n, err := w.clientOf(want.TagLookup)
	if err != nil {
		return p, err
	}
	// No admission has seen this name, and the leader would answer by the rights of this node.
	host := (&url.URL{Host: strings.ToLower(n.Context().RegistryStr())}).Hostname()
	if host == dcos.OwnRegistry || want.Isolated && loopback(host) {
		return p, fmt.Errorf("%w: %s is closed to this build: use another registry", dcos.ErrDenied, n.Context().RegistryStr())
	}
	err = as.tryPlaces(ctx, n, func(place name.Reference) error {
		options, err := as.options(ctx, place.Context())
		if err == nil {
			p, err = openPart(place, want, options)
		}
		return err
	})
	return p, err
}

func openPart(place name.Reference, want blob.Want, options []remote.Option) (p blob.Part, _ error) {
	if digest, ok := place.(name.Digest); ok && want.Blob {
		layer, err := remote.Layer(digest, options...)
		if err == nil {
			p.Body, err = layer.Compressed()
		}
		return p, err
	}
	if want.Head {
		if d, err := remote.Head(place, options...); err == nil {
			return blob.Part{MediaType: string(d.MediaType), Digest: d.Digest.String(), Size: d.Size, Body: http.NoBody}, nil
		} else if !wantsGet(err) {
			return p, err
		}
	}
	d, err := remote.Get(place, options...)
	if err != nil {
		return p, err
	}
	return blob.Part{MediaType: string(d.MediaType), Digest: d.Digest.String(), Size: d.Size, Body: io.NopCloser(bytes.NewReader(d.Manifest))}, nil
}
