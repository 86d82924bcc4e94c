// Package registry serves the cluster's own images by the OCI distribution API, and tells agents
// where to fetch layers.
//
// Knowing a digest is not enough: a blob exists only for those who may pull an image that
// has it. Unfinished pushes live in the leader's memory, and start again after an election.
package registry

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
	"github.com/dcos-go/dcos/pkg/master/workloads/images"
	"github.com/dcos-go/dcos/pkg/state"
)

// Server is a master's registry.
type Server struct {
	State  api.State
	Copies *images.Copies
	Log    *slog.Logger

	tracker images.Tracker
	mu      sync.Mutex
	uploads map[string]*upload       // guarded by mu; those that wait for their next request, by id
	fresh   map[blob.Layer]dcos.Time // guarded by mu; when blobs came that no manifest may list yet
}

var pathOf = lazy.Regexp(`^/v2/(.+)/(manifests|blobs/uploads|blobs|tags|referrers)/([^/]+)/?$`)

// Claims reports whether a path is for the registry, whose clients know only /v2, and not for Marathon.
func Claims(path string) bool {
	rest, ok := strings.CutPrefix(path, "/v2/")
	first, _, _ := strings.Cut(strings.TrimLeft(rest, "/"), "/")
	return ok && (rest == "" || !slices.Contains([]string{"apps", "groups", "pods", "queue"}, first) && pathOf().MatchString(path))
}

// Routes returns the routes for users.
func (s *Server) Routes() api.Dialect {
	const all = client.RegistryPath + "/v2/{path...}"
	serve := api.Handle(s.Log, writeError, func(w http.ResponseWriter, r *http.Request) error {
		return s.serve(w, r, func(n dcos.ImageName) error { return auth.AllowPull(api.PrincipalOf(r.Context()), n.Path()) })
	})
	d := api.Dialect{Name: "registry", WriteError: writeError, Routes: []api.Route{
		{Method: http.MethodGet, Pattern: client.RegistryPath + "/v2", Access: api.LoggedIn, Handler: serve},
		{Method: http.MethodGet, Pattern: all, Access: api.LoggedIn, AnsweredBy: api.LeaderOnly, Stream: true, Handler: serve},
	}}
	for _, method := range []string{http.MethodPost, http.MethodPatch, http.MethodPut, http.MethodDelete} {
		d.Routes = append(d.Routes, api.Route{
			Method: method, Pattern: all, Access: api.Permitted, Need: auth.Permission{Path: auth.AppsPath, Action: auth.ActionWrite}, Below: true,
			AnsweredBy: api.LeaderOnly, Stream: true, Upload: blob.MaxSize, Handler: serve,
		})
	}
	return d
}

// call is one request.
type call struct {
	*Server
	w       http.ResponseWriter
	r       *http.Request
	v       state.View
	mayPull func(dcos.ImageName) error
	name    dcos.ImageName
	last    string // the last segment of the path
}

var handlers = map[string]func(*call) error{
	"GET tags": (*call).tags, "GET manifests": (*call).manifest, "GET blobs": (*call).blob,
	"PUT manifests": (*call).putManifest, "DELETE manifests": (*call).remove, "POST blobs": (*call).beginUpload,
	"GET blobs/uploads": (*call).resume, "PATCH blobs/uploads": (*call).resume, "PUT blobs/uploads": (*call).resume, "DELETE blobs/uploads": (*call).resume,
}

const versionHeader, version, digestHeader = "Docker-Distribution-Api-Version", "registry/2.0", "Docker-Content-Digest"

func (s *Server) serve(w http.ResponseWriter, r *http.Request, mayPull func(dcos.ImageName) error) error {
	w.Header().Set(versionHeader, version)
	path := strings.TrimPrefix(r.URL.Path, client.RegistryPath)
	if strings.TrimSuffix(path, "/") == "/v2" {
		api.WriteJSON(w, http.StatusOK, struct{}{})
		return nil
	}
	m := pathOf().FindStringSubmatch(path)
	if m == nil || m[2] == "referrers" { // clients then keep referrers under tags
		return fmt.Errorf("%w: %.300s", api.ErrNoRoute, path)
	}
	c := &call{s, w, r, s.State.Feed.View(), mayPull, dcos.ImageName{Repository: m[1]}, m[3]}
	if err := c.name.Check(); err != nil {
		return coded{err, "NAME_INVALID"}
	}
	if c.name.Bundled() && api.MayReach(r, c.name.Owner()) != nil {
		return fmt.Errorf("%w: %s runs in place of a registry's image for all users, so changing it needs the grant /apps=write: ask an operator", dcos.ErrDenied, c.name)
	}
	if err := cmp.Or(api.MayReach(r, c.name.Path()), mayPull(c.name)); err != nil {
		return err
	}
	if strings.Contains(c.last, ":") {
		c.name.Digest = c.last
	} else {
		c.name.Tag = c.last
	}
	if h := handlers[strings.Replace(r.Method, http.MethodHead, http.MethodGet, 1)+" "+m[2]]; h != nil {
		return h(c)
	}
	return fmt.Errorf("%w: %s %.300s", api.ErrMethod, r.Method, path)
}

// path stays below /v2 if it can, since some clients send their login only there.
func (c *call) path(rest string) string {
	path := "/v2/" + c.name.Repository + "/" + rest
	if Claims(path) {
		return path
	}
	return client.RegistryPath + path
}

func (c *call) tags() error {
	all, q := slices.Collect(c.v.ImagesIn(c.name.Repository)), c.r.URL.Query()
	if len(all) == 0 {
		return coded{state.NoImage(dcos.ImageName{Repository: c.name.Repository}), "NAME_UNKNOWN"}
	}
	tags := []string{}
	for _, i := range all {
		tags = append(tags, i.Tags...)
	}
	tags = slices.DeleteFunc(tags, func(tag string) bool { return tag <= q.Get("last") })
	slices.Sort(tags)
	if n, err := strconv.Atoi(q.Get("n")); err == nil && n >= 0 && n < len(tags) {
		if tags = tags[:n]; n > 0 {
			c.w.Header().Set("Link", fmt.Sprintf(`<%s?n=%d&last=%s>; rel="next"`, c.path("tags/list"), n, tags[n-1]))
		}
	}
	api.WriteJSON(c.w, http.StatusOK, map[string]any{"name": c.name.Repository, "tags": tags})
	return nil
}

func (c *call) manifest() error {
	image, ok := c.v.Image(c.name)
	if !ok {
		return coded{state.NoImage(c.name), "MANIFEST_UNKNOWN"}
	}
	return c.send(image.Digest, image.MediaType)
}

func (c *call) blob() error { return c.send(c.last, "application/octet-stream") }

func (c *call) send(digest, contentType string) error {
	from, err := c.open(digest)
	if err != nil {
		return err
	}
	defer from.Close()
	c.w.Header().Set("Content-Type", contentType)
	c.w.Header().Set(digestHeader, digest)
	http.ServeContent(c.w, c.r, "", time.Time{}, from)
	return nil
}

// open reads a blob that the caller may have.
func (c *call) open(digest string) (*blob.Reader, error) {
	c.mu.Lock()
	_, known := c.fresh[blob.Layer{Repository: c.name.Repository, Digest: digest}]
	c.mu.Unlock()
	for i := range c.v.Images() {
		if known = known || (i.Digest == digest || slices.Contains(i.Blobs, digest)) && c.mayPull(i.Name()) == nil; known {
			break
		}
	}
	if known {
		if r, err := c.Copies.Open(c.r.Context(), c.v, digest); !errors.Is(err, dcos.ErrNotFound) {
			return r, err
		}
	}
	return nil, coded{fmt.Errorf("%w: blob %.80s: push the image again", dcos.ErrNotFound, digest), "BLOB_UNKNOWN"}
}

// coded is an error with one of the specification's codes.
type coded struct {
	error
	code string
}

// Unwrap returns the error.
func (c coded) Unwrap() error { return c.error }

// writeError answers with a problem document, for our clients, that also has the specification's list.
func writeError(w http.ResponseWriter, _ *http.Request, err error) {
	p, code := api.ProblemOf(err), "UNSUPPORTED"
	switch p.Status {
	case http.StatusUnauthorized:
		code = "UNAUTHORIZED"
	case http.StatusUnprocessableEntity:
		p.Status = http.StatusBadRequest
	case http.StatusForbidden, http.StatusConflict, http.StatusTooManyRequests:
		code = "DENIED"
	case http.StatusServiceUnavailable:
		code = "UNAVAILABLE"
	}
	if c, ok := errors.AsType[coded](err); ok {
		code = c.code
	} else if errors.Is(err, blob.ErrDigest) {
		code = "DIGEST_INVALID"
	}
	w.Header().Set(versionHeader, version)
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(struct { // fails only if the client is gone
		client.Problem
		Errors []map[string]string `json:"errors"`
	}{p, []map[string]string{{"code": code, "message": p.Detail}}})
}
