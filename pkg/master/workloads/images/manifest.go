// Package images decides about the cluster's own images: what a manifest needs, which machines keep
// the blobs, and from whom an agent fetches a layer.
//
// Every master keeps all blobs. A single master gets one agent beside it. A push counts once two of
// these holders have it, and the leader's repairs bring it to the rest.
package images

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// MaxManifest is the size of the largest manifest, as the OCI specification suggests.
const MaxManifest = 4 << 20

// Part is a blob or a child that a manifest lists.
type Part struct {
	Digest string
	Size   int64
}

// Parse reads a manifest or an index, and returns it with its blobs. contentType counts if the
// document names no type itself.
func Parse(doc []byte, contentType string) (image dcos.StoredImage, blobs []Part, _ error) {
	var m struct {
		SchemaVersion     int
		MediaType         types.MediaType
		Config            *Part
		Layers, Manifests []Part
	}
	err := json.Unmarshal(doc, &m)
	kind := cmp.Or(m.MediaType, types.MediaType(contentType))
	switch {
	case err != nil:
	case m.SchemaVersion != 2 || !kind.IsImage() && !kind.IsIndex():
		err = fmt.Errorf("got %.80q in version %d, expected one of OCI or of Docker's schema 2", kind, m.SchemaVersion)
	case kind.IsImage() != (m.Config != nil), kind.IsImage() && m.Manifests != nil, kind.IsIndex() && m.Layers != nil:
		err = fmt.Errorf("its fields are not those of %s", kind)
	case len(m.Layers)+len(m.Manifests) >= state.MaxImageParts:
		err = fmt.Errorf("expected fewer than %d parts", state.MaxImageParts)
	case kind.IsImage():
		blobs = append([]Part{*m.Config}, m.Layers...)
	}
	if err != nil {
		return image, nil, fmt.Errorf("%w: manifest: %w", dcos.ErrInvalid, err)
	}
	image = dcos.StoredImage{Digest: fmt.Sprintf("sha256:%x", sha256.Sum256(doc)), MediaType: string(kind)}
	for _, p := range blobs {
		image.Blobs, image.Bytes = append(image.Blobs, p.Digest), image.Bytes+p.Size
	}
	for _, p := range m.Manifests {
		image.Children = append(image.Children, p.Digest)
	}
	return image, blobs, nil
}
