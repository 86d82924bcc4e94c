package client

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// RegistryPath is where masters serve the OCI distribution API. They also do at /v2, except for
// the paths that Marathon's API has.
const RegistryPath = "/registry"

// Image is an image that the cluster keeps. Definitions call it images.dcos/REPOSITORY:TAG.
type Image struct {
	Repository string   `json:"repository"`
	Digest     string   `json:"digest"`
	Tags       []string `json:"tags" null:"never"`
	// Bytes is the size of its layers as they were pushed. Other images may share them.
	Bytes    int64  `json:"bytes"`
	PushedAt string `json:"pushedAt"`
	PushedBy string `json:"pushedBy"`
	// Users are the apps and jobs that need it, now or for a rollback.
	Users []string `json:"users" null:"never"`
	// KeptUntil is when it is removed, if it has neither tags nor users.
	KeptUntil string `json:"keptUntil,omitempty"`
	// Incomplete means that no machine in reach has one of its layers.
	Incomplete bool `json:"incomplete,omitempty"`
}

// Images lists the images that the cluster keeps.
func (c *Client) Images(ctx context.Context, q Query) (List[Image], error) {
	return list[Image](ctx, c, "images", q)
}

// RemoveImage removes a tag (shop/web:1) or an image (shop/web@sha256:...). force removes it even
// if a definition or a kept version needs it.
func (c *Client) RemoveImage(ctx context.Context, name string, force bool) error {
	path := "/dcos/v1/images/" + (&url.URL{Path: name}).EscapedPath()
	return c.do(ctx, call{method: http.MethodDelete, path: path, query: url.Values{"force": {strconv.FormatBool(force)}}}, nil)
}

func registryPath(repository, rest string) string {
	return (&url.URL{Path: RegistryPath + "/v2/" + repository + rest}).EscapedPath()
}

// HasBlob reports whether a manifest in a repository can list a blob without sending it.
func (c *Client) HasBlob(ctx context.Context, repository, digest string) (bool, error) {
	// The answer to HEAD would not say why it fails.
	k := call{method: http.MethodGet, path: registryPath(repository, "/blobs/"+digest), header: map[string]string{"Range": "bytes=0-0"}, also: http.StatusNotFound}
	header, err := c.full(ctx, k, nil)
	return header.Get("Docker-Content-Digest") != "", err
}

// PushBlob sends a layer or the configuration of an image.
func (c *Client) PushBlob(ctx context.Context, repository, digest string, size int64, from io.Reader) error {
	return c.do(ctx, call{
		method: http.MethodPost, path: registryPath(repository, "/blobs/uploads"), query: url.Values{"digest": {digest}},
		body: sized{from, size}, header: map[string]string{"Content-Type": "application/octet-stream", "Expect": "100-continue"},
	}, nil)
}

// sized is a body that is sent while it is read.
type sized struct {
	io.Reader
	size int64
}

// PushManifest completes an image whose blobs, or an index whose images, were pushed.
func (c *Client) PushManifest(ctx context.Context, name dcos.ImageName, mediaType string, manifest []byte) error {
	path := registryPath(name.Repository, "/manifests/"+cmp.Or(name.Tag, name.Digest))
	return c.do(ctx, call{method: http.MethodPut, path: path, body: manifest, header: map[string]string{"Content-Type": mediaType}}, nil)
}
