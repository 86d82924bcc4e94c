package dcos

import (
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/lazy"
)

const (
	// OwnRegistry stands for the cluster itself in the names of images. It is not looked up in DNS.
	OwnRegistry = "images.dcos"
	// PublicImages is the group whose images every user may pull and run.
	PublicImages AppID = "/public"
	// BundledPrefix precedes the registry in the names of images that came with a bundle.
	BundledPrefix = "public/"
	// DockerHub is the registry of images that name none.
	DockerHub = "docker.io"
)

// StoredImages is what an agent needs to pull or keep the cluster's own images, and to look up tags.
var StoredImages = Feature{Since: 9, Words: "pull the cluster's own images"}

// ImageName names an image that the cluster keeps. A digest wins over a tag.
type ImageName struct {
	Repository string `cbor:"1,keyasint"`
	Tag        string `cbor:"2,keyasint,omitempty"`
	Digest     string `cbor:"3,keyasint,omitempty"`
}

// The grammar of the OCI distribution specification.
var (
	repositoryName = lazy.Regexp(`^[a-z0-9]+((\.|_|__|-+|/)[a-z0-9]+)*$`)
	tagName        = lazy.Regexp(`^\w[\w.-]{0,127}$`)
)

// OwnImage splits a name, and reports whether it begins with OwnRegistry. It checks nothing.
func OwnImage(text string) (n ImageName, own bool) {
	text, own = strings.CutPrefix(text, OwnRegistry+"/")
	text, n.Digest, _ = strings.Cut(text, "@")
	if n.Repository, n.Tag, _ = strings.Cut(text, ":"); n.Tag+n.Digest == "" {
		n.Tag = "latest"
	}
	return n, own
}

// BundledName returns the name that the cluster's copy of a registry's image has, if there is one:
// ruby:3.3 is public/docker.io/library/ruby:3.3. It checks nothing.
func BundledName(image string) ImageName {
	host, rest, found := strings.Cut(image, "/")
	if host = strings.ToLower(host); !found || !strings.ContainsAny(host, ".:") && host != "localhost" {
		host, rest = DockerHub, image
	} else if host == "index."+DockerHub || host == "registry-1."+DockerHub {
		host = DockerHub
	}
	if host == DockerHub && !strings.Contains(rest, "/") {
		rest = "library/" + rest
	}
	n, _ := OwnImage(BundledPrefix + strings.ReplaceAll(host, ":", "_") + "/" + rest)
	return n
}

// Bundled reports whether BundledName can return such a name. The image then runs in place of
// another, in anybody's tasks.
func (n ImageName) Bundled() bool {
	rest, public := strings.CutPrefix(n.Repository, BundledPrefix)
	host, _, found := strings.Cut(rest, "/")
	return public && found && (strings.ContainsAny(host, "._") || host == "localhost")
}

// Owner returns the group in which one must be allowed to write to push or remove the image.
func (n ImageName) Owner() AppID {
	if n.Bundled() {
		return "/"
	}
	return n.Path()
}

// Check returns an error unless the parts of the name are well-formed.
func (n ImageName) Check() error {
	switch {
	case len(n.Repository) < 2 || len(n.Repository) > 200 || !repositoryName().MatchString(n.Repository):
		return fmt.Errorf("%w: image %.200q: expected a path like shop/web, in lower case, of 2 to 200 characters", ErrInvalid, n.Repository)
	case n.Tag != "" && !tagName().MatchString(n.Tag):
		return fmt.Errorf("%w: tag %.200q: expected up to 128 letters, digits, dots, dashes and underscores", ErrInvalid, n.Tag)
	case n.Digest != "" && !ValidDigest(n.Digest):
		return fmt.Errorf("%w: digest %.200q: expected sha256: and 64 hexadecimal digits", ErrInvalid, n.Digest)
	}
	return nil
}

// Path returns where the image lies in the tree of groups, for grants.
func (n ImageName) Path() AppID { return AppID("/" + n.Repository) }

// String returns the name as definitions write it.
func (n ImageName) String() string {
	return Pinned(strings.TrimSuffix(OwnRegistry+"/"+n.Repository+":"+n.Tag, ":"), n.Digest)
}

// StoredImage is a manifest that the cluster keeps. Its bytes are a blob, like those of its layers.
type StoredImage struct {
	Repository string `cbor:"1,keyasint"`
	Digest     string `cbor:"2,keyasint"`
	MediaType  string `cbor:"3,keyasint"`
	// Blobs are the digests of its configuration and layers. An index has Children instead, which
	// are images of the same repository.
	Blobs    []string `cbor:"4,keyasint,omitempty"`
	Children []string `cbor:"5,keyasint,omitempty"`
	Bytes    int64    `cbor:"6,keyasint,omitempty"` // of all these, as stored
	By       string   `cbor:"7,keyasint,omitempty"`

	// Written by state only:
	Tags       []string `cbor:"8,keyasint,omitempty"`
	PushedAt   Time     `cbor:"9,keyasint,omitempty"`
	UntaggedAt Time     `cbor:"10,keyasint,omitempty"` // when it last lost a tag
}

// Name returns the image's name by digest.
func (i *StoredImage) Name() ImageName { return ImageName{Repository: i.Repository, Digest: i.Digest} }

// ContainerImage is the image of one container.
type ContainerImage struct {
	Container  int     // index in the pod
	Name       *string // points into the definition
	PullSecret string
	ForcePull  bool
}

// Images returns the images of an app's containers. The app may be nil.
func (a *App) Images() (all []ContainerImage) {
	switch {
	case a == nil:
	case a.Pod != nil:
		for i := range a.Pod.Containers {
			if c := &a.Pod.Containers[i]; c.Image != "" {
				all = append(all, ContainerImage{i, &c.Image, c.PullSecret, c.ForcePull})
			}
		}
	case a.Container != nil && a.Container.Image != "":
		return []ContainerImage{{0, &a.Container.Image, a.Container.PullSecret, a.Container.ForcePull}}
	}
	return all
}

// TagLookup asks an agent for the digest of a tag, as a task would get it.
type TagLookup struct {
	Image    string
	Logins   string // the text of a config.json; "" means those of the node
	Isolated bool
}
