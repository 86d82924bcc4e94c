package registry

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/images"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	uploadIdle = 10 * time.Minute // between two requests of an upload
	maxUploads = 256              // of one user
	maxFresh   = 100_000
)

// upload is a blob that comes in several requests. The request that works on it takes it out of
// the server's list.
type upload struct {
	*blob.Writer
	id, user, repository string
	idle                 *time.Timer
}

func (c *call) user() string { return api.PrincipalOf(c.r.Context()).ID }

// announce makes the state know the machines to which this request may write.
func (c *call) announce() error { return c.commit(images.Announce(c.v)) }

func (c *call) commit(cmd state.Command) error {
	if cmd == nil {
		return nil
	}
	res, err := c.State.Proposer.Propose(c.r.Context(), state.Origin{}, cmd)
	return cmp.Or(err, res.Err())
}

func (c *call) beginUpload() error {
	if err := c.announce(); err != nil {
		return err
	}
	if q := c.r.URL.Query(); q.Has("from") {
		if from, err := c.open(q.Get("mount")); err == nil {
			defer from.Close()
			return c.stored(q.Get("mount"))
		}
	}
	w, err := c.Copies.Own.Create()
	if err != nil {
		return err
	}
	return c.receive(&upload{Writer: w, id: rand.Text(), user: c.user(), repository: c.name.Repository})
}

func (c *call) resume() error {
	u := c.take(c.last, c.user(), c.name.Repository)
	switch from := strings.TrimPrefix(c.r.Header.Get("Content-Range"), "bytes "); {
	case u == nil:
		return coded{fmt.Errorf("%w: the upload has ended, or another master leads now: push again", dcos.ErrNotFound), "BLOB_UPLOAD_UNKNOWN"}
	case c.r.Method == http.MethodDelete:
		u.Discard()
		c.w.WriteHeader(http.StatusNoContent)
		return nil
	case c.r.Method == http.MethodGet || c.r.Method == http.MethodHead:
		return c.suspend(u, http.StatusNoContent)
	case from != "" && !strings.HasPrefix(from, fmt.Sprint(u.Size, "-")):
		return c.suspend(u, http.StatusRequestedRangeNotSatisfiable)
	}
	return c.receive(u)
}

// take returns nil unless such an upload waits.
func (s *Server) take(id, user, repository string) *upload {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.uploads[id]
	if u == nil || u.user != user || u.repository != repository {
		return nil
	}
	u.idle.Stop()
	delete(s.uploads, id)
	return u
}

// suspend keeps an upload for its next request, and says how far it is.
func (c *call) suspend(u *upload, status int) error {
	s := c.Server
	s.mu.Lock()
	defer s.mu.Unlock()
	own := 0
	for _, other := range s.uploads {
		if other.user == u.user {
			own++
		}
	}
	if own >= maxUploads {
		u.Discard()
		return fmt.Errorf("%w: %s has %d unfinished uploads: they end after %d minutes", dcos.ErrExhausted, u.user, own, uploadIdle/time.Minute)
	} else if s.uploads == nil {
		s.uploads = map[string]*upload{}
	}
	s.uploads[u.id], u.idle = u, time.AfterFunc(uploadIdle, func() {
		if s.take(u.id, u.user, u.repository) != nil {
			u.Discard()
		}
	})
	c.w.Header().Set("Location", c.path("blobs/uploads/"+u.id))
	c.w.Header().Set("Docker-Upload-Uuid", u.id)
	c.w.Header().Set("Range", fmt.Sprint("0-", max(u.Size-1, 0)))
	c.w.WriteHeader(status)
	return nil
}

// receive adds the request's body to an upload, and finishes that if the request has the digest.
// Any failure ends the upload.
func (c *call) receive(u *upload) error {
	digest := c.r.URL.Query().Get("digest")
	err := c.extend(u, digest)
	if err == nil && digest == "" && c.r.Method != http.MethodPut {
		return c.suspend(u, http.StatusAccepted)
	}
	defer u.Discard()
	if err == nil {
		err = u.Commit(digest)
	}
	if errors.Is(err, dcos.ErrExhausted) { // clients would try again, and then report only that the upload has ended
		return fmt.Errorf("%w: %s", api.ErrTooLarge, problem.Words(err, dcos.ErrExhausted))
	} else if err != nil {
		return err
	}
	return c.stored(digest)
}

// extend adds the request's body to an upload, if the disk and the team have room for it.
func (c *call) extend(u *upload, digest string) error {
	left, full := c.room(digest)
	if err := c.Copies.Own.Fits(c.r.ContentLength); err != nil || c.r.ContentLength > left-u.Size {
		return cmp.Or(err, full)
	}
	if _, err := io.Copy(u, io.LimitReader(c, left-u.Size+1)); err != nil {
		return err
	}
	if now, _ := c.room(digest); u.Size > min(left, now) { // other uploads may have ended meanwhile
		return full
	}
	return nil
}

// Read reads the request's body, which may take any time as long as it does not stall.
func (c *call) Read(p []byte) (int, error) {
	conn := http.NewResponseController(c.w)
	_ = conn.SetReadDeadline(time.Now().Add(blob.Stall)) // it fails if the read will
	n, err := c.r.Body.Read(p)
	if errors.Is(err, io.EOF) {
		_ = conn.SetReadDeadline(time.Time{}) // or its passing would cancel the request
	} else if err != nil {
		err = fmt.Errorf("%w: the upload broke off: %w", dcos.ErrInvalid, err)
	}
	return n, err
}

// stored lets manifests of the repository list a blob.
func (c *call) stored(digest string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.State.Time()
	maps.DeleteFunc(c.fresh, func(_ blob.Layer, at dcos.Time) bool { return now.Sub(at) > images.Grace })
	if c.fresh == nil || len(c.fresh) >= maxFresh {
		c.fresh = map[blob.Layer]dcos.Time{}
	}
	c.fresh[blob.Layer{Repository: c.name.Repository, Digest: digest}] = now
	return c.created("blobs/", digest)
}

func (c *call) created(kind, digest string) error {
	c.w.Header().Set("Location", c.path(kind+digest))
	c.w.Header().Set(digestHeader, digest)
	c.w.WriteHeader(http.StatusCreated)
	return nil
}

func (c *call) putManifest() error {
	doc, err := io.ReadAll(io.LimitReader(c, images.MaxManifest+1))
	if err != nil || len(doc) > images.MaxManifest {
		return cmp.Or(err, fmt.Errorf("%w: a manifest has at most %d bytes", api.ErrTooLarge, images.MaxManifest))
	}
	image, parts, err := images.Parse(doc, c.r.Header.Get("Content-Type"))
	if err = cmp.Or(c.name.Check(), err); err != nil {
		return coded{err, "MANIFEST_INVALID"}
	}
	if err := cmp.Or(c.check(parts), c.mayAdd(image.Digest, len(doc)), c.announce()); err != nil {
		return err
	}
	// A client that tires of waiting finds the copies made when it tries again.
	ctx := context.WithoutCancel(c.r.Context())
	if err := c.Copies.Own.Put(ctx, cmp.Or(c.name.Digest, image.Digest), bytes.NewReader(doc)); err != nil {
		return err
	}
	if err := c.Copies.Secure(ctx, c.v, append([]string{image.Digest}, image.Blobs...), c.commit); err != nil {
		return err
	}
	image.Repository, image.By = c.name.Repository, c.user()
	if _, err := c.State.Propose(c.r, state.PutImage{Image: image, Tag: c.name.Tag}); err != nil {
		return err
	}
	return c.created("manifests/", image.Digest)
}

// check returns an error unless the caller has all blobs of a manifest.
func (c *call) check(parts []images.Part) error {
	for _, p := range parts {
		from, err := c.open(p.Digest)
		if errors.Is(err, dcos.ErrNotFound) {
			return coded{fmt.Errorf("%w: the manifest lists %.80s, which is not here: push the image again", dcos.ErrInvalid, p.Digest), "MANIFEST_BLOB_UNKNOWN"}
		} else if err != nil {
			return err
		}
		if from.Size != p.Size {
			_, _ = io.Copy(io.Discard, from) // removes the blob if the fault is its own
			err = coded{fmt.Errorf("%w: %s has %d bytes, and the manifest says %d", dcos.ErrInvalid, p.Digest, from.Size, p.Size), "SIZE_INVALID"}
		}
		if err = cmp.Or(err, from.Close()); err != nil {
			return err
		}
	}
	return nil
}

func (c *call) remove() error {
	if _, err := c.State.Propose(c.r, state.RemoveImage{Name: c.name}); err != nil {
		return err
	}
	c.w.WriteHeader(http.StatusAccepted)
	return nil
}
