// Package image stores OCI images on a node: pulled, verified and unpacked into
// one directory per layer, ready for overlayfs.
//
// It only hands out images that are complete and match their digests: every layer
// is verified while it is unpacked, and gets its final name only when it is
// complete and on disk. An interrupted pull leaves nothing but a temporary
// directory, which the next New deletes; broken transfers are resumed. Images
// that tasks hold or containers run are never deleted. Image contents are
// untrusted: sizes, counts and names are limited, and nothing from an image is
// ever executed here. Of tasks, the package knows only their ids, as holders of
// images.
package image

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
)

// Config configures a Store.
type Config struct {
	// Dir holds layers, manifests and resolved names.
	Dir string
	// Mirrors are tried before an image's own registry, in this order. The form
	// is "host[:port][/path]", with "http://" in front to go without TLS;
	// registries on a loopback address never need TLS. An image of docker.io is
	// requested as path/library/name, one of another registry as
	// path/registry/name.
	Mirrors []string
	// Credentials returns the login for a registry; nil or a zero Login means
	// anonymous. An error ends the pull from that registry.
	Credentials func(registry string) (Login, error)
	// Used returns the layers (paths below Dir) that each existing container
	// uses, top first. Collect calls it; nil means none.
	Used func() ([][]string, error)
	// High and Low are percentages of the disk. When it is fuller than High,
	// unused images are deleted, the least recently used first, until it is no
	// fuller than Low. If both are 0, the defaults are 85 and 75.
	High, Low int
	// Transport is used for all requests; nil means a transport with timeouts.
	Transport http.RoundTripper
	// Leader has the cluster's own images, and knows which Agent has a layer. Both may be nil.
	Leader blob.Remote
	Agent  func(id dcos.NodeID, addr string) blob.Remote
	// Reserve is the bytes that the layers for other agents leave free on the disk.
	Reserve uint64
	// Limits apply to each image; zero values mean the defaults.
	Limits Limits
	Log    *slog.Logger
}

// Limits restrict the size of an image.
type Limits struct {
	CompressedBytes int64 // all layers, compressed; default 16 GiB
	UnpackedBytes   int64 // all layers, unpacked; default 64 GiB
	Files           int   // in one layer; default 2,000,000
	FreeBytes       int64 // space to keep free on the disk; default 256 MiB
	GrowBytes       int64 // a layer may unpack to this plus 200 times its compressed size; default 256 MiB
}

func (l Limits) orDefault() Limits {
	set := func(v *int64, def int64) {
		if *v == 0 {
			*v = def
		}
	}
	set(&l.CompressedBytes, 16<<30)
	set(&l.UnpackedBytes, 64<<30)
	set(&l.FreeBytes, 256<<20)
	set(&l.GrowBytes, 256<<20)
	if l.Files == 0 {
		l.Files = 2_000_000
	}
	return l
}

// maxLayers is the number of layers that overlayfs can combine, without the
// writable one.
const maxLayers = 120

// Store holds the images of a node. Its methods may be called concurrently.
type Store struct {
	conf   Config
	client client

	disk func() (used, total int64, err error) // of the disk with the images

	shared     *blob.Store // layers for other agents
	ticketKey  string
	aloneUntil atomic.Int64 // in Unix seconds

	mu     sync.Mutex
	held   map[dcos.TaskID][]string // guarded by mu; digests by task; a pod holds those of all its containers
	coming map[*progress]bool       // guarded by mu; pulls that transfer layers
	pulls  map[string]*pull         // guarded by mu; running pulls and tag lookups, by request
	pinned map[string]int           // guarded by mu; number of running pulls that rely on each layer
	spared map[string]bool          // guarded by mu; layers requested since the running Collect began; nil if none runs
	naming sync.Mutex               // held while the record of a name is replaced
	prune  sync.Mutex               // held by the running Collect
}

// manifest is the record of an image, stored by digest.
type manifest struct {
	Digest string    `json:"digest"`
	Layers []string  `json:"layers"` // diff ids in hex, top first
	Config v1.Config `json:"config"`
	Bytes  int64     `json:"bytes,omitempty"` // all layers, unpacked

	root string       // what the requested name stands for; see tag.Root
	only []dcos.AppID // see tag.Only
}

// tag records what a name last resolved to.
type tag struct {
	Name   string `json:"name"`
	Digest string `json:"digest"`
	// Root is the digest that the registry returned for the name: either Digest
	// or that of an index that includes it for this platform.
	Root string `json:"root,omitempty"`
	// Only lists the apps that have pulled the image with logins of their own. Others must
	// ask the registry. It is empty if the node can pull the image itself.
	Only []dcos.AppID `json:"only,omitempty"`
}

// New opens the directory, creating it if necessary, and deletes what interrupted
// pulls have left.
func New(c Config) (*Store, error) {
	dir, err := filepath.Abs(c.Dir)
	if err != nil {
		return nil, fmt.Errorf("images: %w", err)
	}
	c.Dir, c.Limits = dir, c.Limits.orDefault()
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.High == 0 && c.Low == 0 {
		c.High, c.Low = defaultHigh, defaultLow
	}
	if c.High < 1 || c.High > 100 || c.Low < 0 || c.Low > c.High {
		return nil, fmt.Errorf("images: %w: marks of %d and %d percent: expected 1 to 100, and the low mark not above the high one", dcos.ErrInvalid, c.High, c.Low)
	}
	s := &Store{
		conf: c, pulls: make(map[string]*pull), pinned: make(map[string]int),
		held: make(map[dcos.TaskID][]string), coming: make(map[*progress]bool),
	}
	s.disk = s.statfs
	s.shared, s.ticketKey = &blob.Store{Dir: s.path("shared"), Reserve: c.Reserve, Cache: true}, rand.Text()
	if s.client, err = newClient(c); err != nil {
		return nil, err
	}
	if err := errors.Join(os.RemoveAll(s.path("tmp")), os.RemoveAll(s.shared.Dir)); err != nil {
		return nil, fmt.Errorf("images: %w", err)
	}
	for _, sub := range []string{"tmp", "layers", "manifests", "names"} {
		if err := os.MkdirAll(s.path(sub), 0o700); err != nil {
			return nil, fmt.Errorf("images: %w", err)
		}
	}
	return s, nil
}

func (s *Store) path(parts ...string) string {
	return filepath.Join(append([]string{s.conf.Dir}, parts...)...)
}

func (s *Store) layerPath(hex string) string { return s.path("layers", hex) }

// Ensure makes an image ready to run and returns how to run it. An image named by
// digest that is already here needs no network. A tag is looked up; if that
// fails, or the registry limits pulls, the local image is used, unless force is set.
// Callers that want the same image share one pull, which is cancelled when none of
// them waits any longer.
//
// logins are an app's own; nil means the node's. An image that was pulled with an app's
// logins is not here for other apps until the registry has given it to them, too.
//
// acquire is called before anything is pulled. It waits for a free slot and
// returns the function that releases it, or nil if ctx ended first. Every caller
// acquires its own slot, even for the same image, so that no caller depends on
// the slot of another.
//
// The task holds the image until Release.
func (s *Store) Ensure(ctx context.Context, task dcos.TaskID, ref string, force bool, logins *dcos.Logins, acquire func(context.Context) func()) (dcos.Unpacked, error) {
	return s.ensure(ctx, nil, task, ref, force, logins, acquire)
}

func (s *Store) ensure(ctx context.Context, isolation *Isolated, task dcos.TaskID, ref string, force bool, logins *dcos.Logins, acquire func(context.Context) func()) (dcos.Unpacked, error) {
	n, err := parse(ref)
	if err != nil {
		return dcos.Unpacked{}, err
	}
	as, err := s.clientFor(logins, isolation)
	if err != nil {
		return dcos.Unpacked{}, fmt.Errorf("image %s: %w", ref, err)
	}
	if _, pinned := n.(name.Digest); pinned {
		force = false // a digest always stands for the same image
	}
	for retried, acquired := false, false; ; {
		var m manifest
		ok := false
		if !force {
			m, ok = s.cached(n)
			if ok = ok && as.mayUse(m); ok && !retried {
				ok = !s.moved(ctx, as, n, m)
			}
		}
		if !ok && !acquired {
			release := acquire(ctx)
			if release == nil {
				return dcos.Unpacked{}, fmt.Errorf("image %s: %w", ref, ctx.Err())
			}
			defer release()
			acquired = true
			continue // the image may have been pulled while waiting
		}
		if !ok {
			m, err = s.share(ctx, fmt.Sprint(n.Name(), force, as.key), func(ctx context.Context) (manifest, error) {
				ctx, cancel := context.WithTimeout(ctx, pullTimeout)
				defer cancel()
				return s.pull(ctx, as, n)
			})
			if isBusy(err) {
				m, err = s.older(as, n, force, err)
			}
			if err != nil {
				return dcos.Unpacked{}, fmt.Errorf("image %s: %w", ref, err)
			}
		}
		s.hold(task, m.Digest)
		if _, still := s.manifest(m.Digest); still {
			s.touch(m.Digest)
			return s.unpacked(m)
		} // the image was deleted just before the task held it
		s.Release(task)
		force, retried = false, true
	}
}

// older returns the local image of a name whose pull a busy registry has refused. If
// the task may not have one, it returns the refusal with advice.
func (s *Store) older(as taskClient, n name.Reference, force bool, refused error) (manifest, error) {
	if !errors.Is(refused, dcos.ErrUnavailable) { // a refused configuration looks like an invalid image
		refused = explain(n, refused)
	}
	refused = fmt.Errorf("%w: for more pulls, set image_credentials or image_mirrors in the agent's configuration", refused)
	m, ok := s.cached(n)
	if force || !ok || !as.mayUse(m) {
		return manifest{}, refused
	}
	s.conf.Log.Warn("cannot pull a tag that has moved, using the older image on this node", "image", n.Name(), "digest", m.root, "why", refused)
	return m, nil
}

// pullTimeout limits the duration of one pull.
const pullTimeout = 20 * time.Minute

// hold keeps an image for a task until Release.
func (s *Store) hold(task dcos.TaskID, digest string) {
	if task == "" {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if task = task.Row(); !slices.Contains(s.held[task], digest) {
		s.held[task] = append(s.held[task], digest)
	}
}

// Release ends a task's hold on its images. Images that containers run, according
// to Config.Used, are still kept. Release does nothing if the task holds no
// image.
func (s *Store) Release(task dcos.TaskID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.held, task)
}

// touch records that an image was used, for Collect.
func (s *Store) touch(digest string) {
	now := time.Now()
	if err := os.Chtimes(s.manifestPath(digest), now, now); err != nil {
		s.conf.Log.Warn("cannot record the use of an image", "image", digest, "why", err)
	}
}

// parse parses an image name as users write it: "redis", "redis:7",
// "host/a/b@sha256:…".
func parse(ref string) (name.Reference, error) {
	if len(ref) > 512 {
		return nil, fmt.Errorf("%w: image name of %d bytes, expected at most 512", dcos.ErrInvalid, len(ref))
	}
	n, err := name.ParseReference(ref, name.WeakValidation)
	if err != nil {
		return nil, fmt.Errorf("%w: image name %q (%w): expected a name like redis:7.2 or registry.example/team/name@sha256:…", dcos.ErrInvalid, ref, err)
	}
	return n, nil
}

// pull is a running pull or tag lookup that callers wait for.
type pull struct {
	waiting int // guarded by Store.mu
	cancel  context.CancelFunc
	done    chan struct{} // closed when result and err are set
	result  manifest
	err     error
}

// share runs work once for all callers that use the same key at the same time.
// When the last of them gives up, it cancels the work and waits for it to end.
func (s *Store) share(ctx context.Context, key string, work func(context.Context) (manifest, error)) (manifest, error) {
	s.mu.Lock()
	p := s.pulls[key]
	if p == nil {
		wctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
		p = &pull{cancel: cancel, done: make(chan struct{})}
		s.pulls[key] = p
		go func() { // ends with the work, which is cancelled when nobody waits
			p.result, p.err = work(wctx)
			cancel()
			s.forget(key, p)
			close(p.done)
		}()
	}
	p.waiting++
	s.mu.Unlock()
	select {
	case <-p.done:
		return p.result, p.err
	case <-ctx.Done():
	}
	s.mu.Lock()
	p.waiting--
	last := p.waiting == 0
	if last && s.pulls[key] == p {
		delete(s.pulls, key) // new callers start again
	}
	s.mu.Unlock()
	if last {
		p.cancel()
		<-p.done
	}
	return manifest{}, ctx.Err()
}

func (s *Store) forget(key string, p *pull) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pulls[key] == p {
		delete(s.pulls, key)
	}
}

func (s *Store) namePath(n name.Reference) string {
	return s.path("names", fmt.Sprintf("%x.json", sha256.Sum256([]byte(n.Name()))))
}

func (s *Store) manifestPath(digest string) string {
	return s.path("manifests", fmt.Sprintf("%x.json", sha256.Sum256([]byte(digest))))
}

// cached returns an image by name if all of it is in the store.
func (s *Store) cached(n name.Reference) (manifest, bool) {
	var t tag
	if err := readJSON(s.namePath(n), &t); err != nil || t.Name != n.Name() {
		return manifest{}, false
	}
	m, ok := s.manifest(t.Digest)
	m.root, m.only = t.Root, t.Only
	return m, ok
}

// LookupTimeout limits the lookup of a tag that no pull depends on.
const LookupTimeout = 5 * time.Second

// moved reports whether a name now stands for another image than m. It returns
// false if that cannot be found out.
func (s *Store) moved(ctx context.Context, as taskClient, n name.Reference, m manifest) bool {
	if _, pinned := n.(name.Digest); pinned {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, LookupTimeout)
	defer cancel()
	found, err := s.share(ctx, "look "+n.Name()+as.key, func(ctx context.Context) (manifest, error) {
		root, err := as.digest(ctx, n)
		return manifest{root: root}, err
	})
	if err != nil {
		s.conf.Log.Warn("cannot look up a tag, using the image on this node", "image", n.Name(), "why", err)
		return false
	}
	return found.root != m.root
}

func (s *Store) manifest(digest string) (manifest, bool) {
	var m manifest
	if err := readJSON(s.manifestPath(digest), &m); err != nil || m.Digest != digest {
		return manifest{}, false
	}
	s.pin(m.Layers, 1) // so that a running Collect keeps the layers checked here
	defer s.pin(m.Layers, -1)
	for _, hex := range m.Layers {
		if _, err := os.Lstat(s.layerPath(hex)); err != nil {
			return manifest{}, false
		}
	}
	return m, true
}

// remember writes an image's manifest, then its name. A crash in between leaves a
// complete image that only needs its name again.
func (s *Store) remember(as taskClient, n name.Reference, m manifest) error {
	if err := writeJSON(s.manifestPath(m.Digest), m); err != nil {
		return err
	}
	err := s.name(as, n, m)
	if _, pinned := n.(name.Digest); err == nil && !pinned && m.root != "" {
		// Other instances of the app ask for the image by this digest.
		err = s.name(as, n.Context().Digest(m.root), m)
	}
	return err
}

// maxRecord is the maximum size of the store's own files when they are read.
const maxRecord = 16 << 20

func readJSON(path string, v any) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if info.Size() > maxRecord {
		return fmt.Errorf("%s: %w: %d bytes", path, dcos.ErrInvalid, info.Size())
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}

func writeJSON(path string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".new-*")
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err == nil {
		err = f.Sync()
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		if rerr := os.Remove(f.Name()); rerr != nil && !errors.Is(rerr, fs.ErrNotExist) {
			return errors.Join(err, rerr)
		}
		return err
	}
	return journal.SyncDir(filepath.Dir(path))
}
