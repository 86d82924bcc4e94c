package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableImages holds the cluster's own images, and TableImageCopies what is known of their blobs.
const (
	TableImages      Table = 60
	TableImageCopies Table = 61
)

// The limits of images.
const (
	KeepUntagged  = 24 * time.Hour // how long one that nothing needs outlives its last tag
	MaxImageParts = 256            // layers or children
	maxImages     = 10_000
	maxTags       = 1000 // of one image
)

const copiesKey = "copies"

var (
	imageRows = plain[dcos.StoredImage]{table: TableImages, name: "images", key: func(i *dcos.StoredImage) string { return imageKey(i.Name()) }}
	copyRows  = plain[ImageCopies]{table: TableImageCopies, name: "image-copies", key: func(*ImageCopies) string { return copiesKey }}
)

var imageObject = object{
	rows: imageRows.kind(),
	commands: []*command{
		define(760, "put-image", (*txn).putImage, func(c PutImage) string { return c.name().String() }).since(5),
		define(761, "remove-image", (*txn).removeImage, func(c RemoveImage) string { return c.Name.String() }).since(5),
		define(762, "collect-images", (*txn).collectImages, nil).since(5),
	},
}

var imageCopiesObject = object{
	rows: copyRows.kind(),
	commands: []*command{
		define(763, "announce-holder", (*txn).announceHolder, nil).since(5),
		define(764, "report-images", (*txn).reportImages, nil).since(5),
	},
}

func imageKey(n dcos.ImageName) string { return n.Repository + "@" + n.Digest }

// ImageCopies tells how safe the blobs of images are. It exists from the first push on.
type ImageCopies struct {
	// Nodes are the agents that may have copies, the latest last.
	Nodes []dcos.NodeID `cbor:"1,keyasint,omitempty"`
	// Missing are blobs that no machine in reach has, sorted.
	Missing []string `cbor:"2,keyasint,omitempty"`
	// Problem says why some have no second copy, or is "".
	Problem string `cbor:"3,keyasint,omitempty"`
	// Restored is the last restore of the masters that was noticed, and RestoredAt when that was.
	Restored   dcos.Index `cbor:"4,keyasint,omitempty"`
	RestoredAt dcos.Time  `cbor:"5,keyasint,omitempty"`
}

// Lacks reports whether a blob of an image is missing.
func (c *ImageCopies) Lacks(i *dcos.StoredImage) bool {
	missing := func(digest string) bool { _, found := slices.BinarySearch(c.Missing, digest); return found }
	return missing(i.Digest) || slices.ContainsFunc(i.Blobs, missing)
}

type (
	// PutImage records an image whose blobs are stored, and moves a tag to it unless that is "".
	PutImage struct {
		Image dcos.StoredImage `cbor:"1,keyasint"`
		Tag   string           `cbor:"2,keyasint,omitempty"`
	}
	// RemoveImage removes an image that is named by digest, and otherwise only the tag. Without
	// Force it fails if a definition or a kept version needs that.
	RemoveImage struct {
		Name  dcos.ImageName `cbor:"1,keyasint"`
		Force bool           `cbor:"2,keyasint,omitempty"`
	}
	// CollectImages removes the images that have expired.
	CollectImages struct{}
	// AnnounceHolder comes before blobs are written to the masters and to Node, which may be "".
	AnnounceHolder struct {
		Node dcos.NodeID `cbor:"1,keyasint,omitempty"`
	}
	// ReportImages records the outcome of a repair. Emptied are the nodes without copies any more.
	ReportImages struct {
		Emptied []dcos.NodeID `cbor:"1,keyasint,omitempty"`
		Missing []string      `cbor:"2,keyasint,omitempty"`
		Problem string        `cbor:"3,keyasint,omitempty"`
	}
)

func (PutImage) isCommand()       {}
func (RemoveImage) isCommand()    {}
func (CollectImages) isCommand()  {}
func (AnnounceHolder) isCommand() {}
func (ReportImages) isCommand()   {}

func (c PutImage) name() dcos.ImageName {
	return dcos.ImageName{Repository: c.Image.Repository, Tag: c.Tag, Digest: c.Image.Digest}
}

// Images yields the cluster's own images, by repository and digest.
func (v View) Images() iter.Seq[*dcos.StoredImage] { return visible(v, imageRows.in(v.t).All()) }

// ImagesIn yields the images of a repository.
func (v View) ImagesIn(repository string) iter.Seq[*dcos.StoredImage] {
	return visible(v, func(yield func(*dcos.StoredImage) bool) {
		imageRows.in(v.t).Ascend(repository+"@", func(_ string, i *dcos.StoredImage) bool { return i.Repository == repository && yield(i) })
	})
}

// Image returns the image that a name stands for.
func (v View) Image(n dcos.ImageName) (*dcos.StoredImage, bool) {
	if n.Digest != "" {
		return lookUp(v, imageRows.in(v.t), imageKey(n))
	}
	for i := range v.ImagesIn(n.Repository) {
		if slices.Contains(i.Tags, n.Tag) {
			return i, true
		}
	}
	return nil, false
}

// ImageSource returns the name under which an image is pulled: that of its copy from a bundle, if the
// cluster has one, and otherwise its own.
func (v View) ImageSource(image string) string {
	if image == "" || imageRows.in(v.t).Len() == 0 || strings.HasPrefix(image, dcos.OwnRegistry+"/") {
		return image
	}
	n := dcos.BundledName(image)
	if _, ok := v.Image(n); ok {
		return n.String()
	}
	return image
}

// NoImage returns the error for a name that stands for no image.
func NoImage(n dcos.ImageName) error {
	return fmt.Errorf("%w: image %.400s: `dcos image list` shows those that were pushed", dcos.ErrNotFound, n)
}

// ImageCopies returns an empty row, and false, before the first push.
func (v View) ImageCopies() (*ImageCopies, bool) {
	c, ok := copyRows.in(v.t).Get(copiesKey)
	return cmp.Or(c, &ImageCopies{}), ok
}

func (x *txn) putImage(c PutImage) error {
	v, next := View{x.t}, c.Image
	if err := c.name().Check(); err != nil {
		return err
	}
	parts := slices.Concat([]string{next.Digest}, next.Blobs, next.Children)
	if len(parts) > 1+MaxImageParts || slices.ContainsFunc(parts, func(d string) bool { return !dcos.ValidDigest(d) }) {
		return fmt.Errorf("%w: an image has up to %d parts, each with a SHA-256 digest", dcos.ErrInvalid, MaxImageParts)
	}
	for _, digest := range next.Children {
		child, ok := v.Image(dcos.ImageName{Repository: next.Repository, Digest: digest})
		if !ok && c.name().Bundled() { // a bundle leaves platforms out, and the index must keep its digest
			continue
		} else if !ok {
			return fmt.Errorf("%w: the index lists %s: push that first", dcos.ErrInvalid, digest)
		}
		next.Bytes = min(next.Bytes+child.Bytes, 1<<40) // indexes can list indexes
	}
	next.Tags, next.PushedAt, next.UntaggedAt = nil, x.t.time, 0
	if old, ok := v.Image(next.Name()); ok {
		next.Tags = old.Tags
	} else if imageRows.in(x.t).Len() >= maxImages {
		return fmt.Errorf("%w: the cluster has %d images, which is the most: remove some with `dcos image remove`", dcos.ErrExhausted, maxImages)
	}
	if c.Tag != "" && !slices.Contains(next.Tags, c.Tag) {
		if i := slices.IndexFunc(next.Tags, dcos.IsSourceTag); i >= 0 && len(next.Tags) >= maxTags {
			next.Tags = slices.Delete(slices.Clone(next.Tags), i, i+1)
		} else if len(next.Tags) >= maxTags {
			return fmt.Errorf("%w: the image has %d tags, which is the most: remove some with `dcos image remove`", dcos.ErrExhausted, maxTags)
		}
		x.untag(dcos.ImageName{Repository: next.Repository, Tag: c.Tag})
		next.Tags = append(slices.Clip(next.Tags), c.Tag)
	}
	imageRows.put(x, &next)
	return nil
}

func (x *txn) untag(n dcos.ImageName) {
	if old, ok := (View{x.t}).Image(n); ok {
		next := *old
		next.Tags, next.UntaggedAt = allBut(old.Tags, n.Tag), x.t.time
		imageRows.put(x, &next)
	}
}

// allBut returns a new list, or nil if nothing is left.
func allBut[T comparable](list []T, gone ...T) (left []T) {
	for _, e := range list {
		if !slices.Contains(gone, e) {
			left = append(left, e)
		}
	}
	return left
}

func (x *txn) removeImage(c RemoveImage) error {
	v := View{x.t}
	image, ok := v.Image(c.Name)
	if !ok {
		return NoImage(c.Name)
	}
	uses := v.ImageUses()
	users := uses.users[c.Name]
	if c.Name.Digest != "" {
		users = uses.Users(image)
		if index := uses.IndexOf(image); index != nil {
			return fmt.Errorf("%w: it is a part of %s: remove that", dcos.ErrConflict, index.Name())
		}
	}
	switch {
	case len(users) > 0 && !c.Force:
		return fmt.Errorf("%w: %s, or a version that it can go back to, needs %s: with --force, such tasks may not start again", dcos.ErrConflict, v.NameTo(c.Name.Path(), users[0]), c.Name)
	case c.Name.Digest == "":
		x.untag(c.Name)
	default:
		imageRows.remove(x, imageKey(c.Name))
	}
	return nil
}

func (x *txn) collectImages(CollectImages) error {
	for _, i := range (View{x.t}).ExpiredImages(x.t.time) {
		imageRows.remove(x, imageKey(i.Name()))
	}
	return nil
}

func (x *txn) announceHolder(c AnnounceHolder) error {
	old, _ := View{x.t}.ImageCopies()
	next := *old
	if restored := (View{x.t}).Restored(); restored != old.Restored {
		next.Restored, next.RestoredAt = restored, x.t.time
	}
	if c.Node != "" {
		next.Nodes = append(allBut(old.Nodes, c.Node), c.Node)
	}
	copyRows.put(x, &next)
	return nil
}

func (x *txn) reportImages(c ReportImages) error {
	old, _ := View{x.t}.ImageCopies()
	next := *old
	next.Nodes, next.Missing, next.Problem = allBut(old.Nodes, c.Emptied...), c.Missing, c.Problem
	copyRows.put(x, &next)
	return nil
}
