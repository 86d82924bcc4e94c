package fetch

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// job is the work of one fetching process.
type job struct {
	plan
	root   *os.Root
	client *http.Client
	free   func() error // replaces the check of the disk if not nil
}

// fetch downloads one artifact and unpacks it if necessary.
func (j *job) fetch(ctx context.Context, i item) (result, error) {
	if dir := path.Dir(i.Name); dir != "." {
		if err := j.root.MkdirAll(dir, 0o755); err != nil {
			return result{}, err
		}
	}
	f, d, err := j.open(ctx, i)
	if err != nil {
		return result{}, err
	}
	defer f.Close()
	if want := i.Checksum; want != "" && want != "sha256:"+d.Meta.SHA256 {
		j.discard(i)
		return result{}, fmt.Errorf("%w: its checksum is sha256:%s, expected %s", dcos.ErrInvalid, d.Meta.SHA256, want)
	}
	kind, method, rest := archiveKind(i.Name)
	if kind == plain || i.Executable || !i.Extract {
		return d, j.place(f, i)
	}
	if i.Cached == 0 && i.Fresh == 0 && !isFile(i.URI) { // as in Mesos, the archive stays next to its contents
		if err := f.Chmod(0o644); err != nil {
			return result{}, err
		}
	}
	return d, j.expand(ctx, f, kind, method, rest, path.Dir(i.Name))
}

// discard removes a file with the wrong checksum, so that nobody uses it by
// mistake.
func (j *job) discard(i item) {
	if i.Cached == 0 && i.Fresh == 0 {
		_ = j.root.Remove(i.Name) // best effort: the task does not start anyway
	}
}

// place gives a fetched file its name and mode in the sandbox. Files from the
// cache are copied.
func (j *job) place(f *os.File, i item) error {
	mode := os.FileMode(0o644)
	if i.Executable {
		mode = 0o755
	}
	if i.Cached == 0 && i.Fresh == 0 && !isFile(i.URI) {
		return f.Chmod(mode)
	}
	to, err := j.create(i.Name)
	if err != nil {
		return err
	}
	defer to.Close()
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if _, err := io.Copy(&counted{w: to, left: &j.Remaining.Unpacked, j: j}, f); err != nil {
		return fullDisk(err)
	}
	return to.Chmod(mode)
}

// create creates a file in the sandbox, replacing what has its name.
func (j *job) create(name string) (*os.File, error) {
	if err := j.root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %q cannot be replaced: %w", dcos.ErrInvalid, name, err)
	}
	return j.root.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
}

func isFile(uri string) bool {
	u, err := dcos.ParseArtifactURI(uri)
	return err == nil && u.Scheme == "file"
}

// open returns the contents of an artifact as a file.
func (j *job) open(ctx context.Context, i item) (*os.File, result, error) {
	u, err := dcos.ParseArtifactURI(i.URI)
	if err != nil {
		return nil, result{}, err
	}
	if u.Scheme == "file" {
		return j.local(u.Path)
	}
	if i.Cached != 0 && i.Checksum != "" && i.Checksum == "sha256:"+i.Meta.SHA256 {
		return j.fromCache(i)
	}
	var to *os.File
	if i.Fresh != 0 {
		to = os.NewFile(uintptr(i.Fresh), "cache")
	} else if to, err = j.create(i.Name); err != nil {
		return nil, result{}, err
	}
	m, err := j.download(ctx, u, to, i)
	if errors.Is(err, errUnchanged) {
		to.Close()
		return j.fromCache(i)
	}
	if err != nil {
		to.Close()
		if i.Fresh == 0 {
			_ = j.root.Remove(i.Name)
		}
		return nil, result{}, err
	}
	_, err = to.Seek(0, io.SeekStart)
	return to, result{Fresh: i.Fresh != 0, Meta: m}, err
}

// fromCache returns the cached file after verifying its checksum.
func (j *job) fromCache(i item) (*os.File, result, error) {
	f := os.NewFile(uintptr(i.Cached), "cache")
	sum := sha256.New()
	if _, err := io.Copy(sum, f); err != nil {
		return nil, result{}, err
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != i.Meta.SHA256 {
		return nil, result{}, fmt.Errorf("%w: the cache is damaged: found sha256:%s, expected sha256:%s", dcos.ErrUnavailable, got, i.Meta.SHA256)
	}
	_, err := f.Seek(0, io.SeekStart)
	return f, result{Meta: i.Meta}, err
}

// local opens a host file in one of the allowed directories, with the rights of
// this process's user.
func (j *job) local(name string) (*os.File, result, error) {
	for _, dir := range j.Allow {
		rel, err := filepath.Rel(dir, name)
		if err != nil || !filepath.IsLocal(rel) {
			continue
		}
		root, err := os.OpenRoot(dir)
		if err != nil {
			return nil, result{}, localError(name, err)
		}
		defer root.Close()
		f, err := root.OpenFile(rel, os.O_RDONLY|unix.O_NONBLOCK, 0)
		if err != nil {
			return nil, result{}, localError(name, err)
		}
		sum := sha256.New()
		info, err := f.Stat()
		if err == nil && !info.Mode().IsRegular() {
			err = fmt.Errorf("%w: %s is not a file", dcos.ErrInvalid, name)
		}
		if err == nil {
			_, err = io.Copy(&counted{w: sum, left: &j.Remaining.Bytes, j: j}, f)
		}
		if err == nil {
			_, err = f.Seek(0, io.SeekStart)
		}
		if err != nil {
			f.Close()
			return nil, result{}, err
		}
		return f, result{Meta: meta{SHA256: hex.EncodeToString(sum.Sum(nil))}}, nil
	}
	return nil, result{}, fmt.Errorf("%w: files of this machine can only be fetched from the directories in fetch_allow", dcos.ErrDenied)
}

func localError(name string, err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w: there is no file %s on this node", dcos.ErrNotFound, name)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: the task's user cannot read %s", dcos.ErrDenied, name)
	}
	return fmt.Errorf("%w: %s: %w", dcos.ErrDenied, name, err) // usually a link that leads out
}

var (
	errUnchanged = errors.New("not modified")
	errRetry     = errors.New("a retry may help")
)

// download writes the body of a response to a file, with retries.
func (j *job) download(ctx context.Context, u *url.URL, to *os.File, i item) (meta, error) {
	pause := 500 * time.Millisecond
	for try := 1; ; try++ {
		m, err := j.tryDownload(ctx, u, to, i)
		if err == nil || !errors.Is(err, errRetry) || try == j.Limits.Tries {
			return m, unmark(err, try)
		}
		if !sleep.For(ctx, pause) {
			return meta{}, context.Cause(ctx)
		}
		pause *= 3
	}
}

// retryable marks errors after which a retry may help.
type retryable struct{ error }

// Is implements errors.Is.
func (retryable) Is(target error) bool { return target == errRetry }

// Unwrap implements errors.Unwrap.
func (a retryable) Unwrap() error { return a.error }

func unmark(err error, tries int) error {
	if a, ok := errors.AsType[retryable](err); ok {
		return fmt.Errorf("%w (tried %d times)", a.error, tries)
	}
	return err
}

func (j *job) tryDownload(ctx context.Context, u *url.URL, to *os.File, i item) (meta, error) {
	if err := errors.Join(to.Truncate(0), seekStart(to)); err != nil {
		return meta{}, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return meta{}, fmt.Errorf("%w: invalid URI", dcos.ErrInvalid)
	}
	r.Header.Set("User-Agent", "dcos-fetch")
	r.Header.Set("Accept-Encoding", "identity")
	if i.Cached != 0 {
		if i.Meta.ETag != "" {
			r.Header.Set("If-None-Match", i.Meta.ETag)
		} else if i.Meta.Modified != "" {
			r.Header.Set("If-Modified-Since", i.Meta.Modified)
		}
	}
	resp, err := j.client.Do(r)
	if err != nil {
		return meta{}, j.requestError(ctx, err)
	}
	defer resp.Body.Close()
	if err := status(resp, i); err != nil {
		return meta{}, err
	}
	if resp.ContentLength > j.Remaining.Bytes {
		return meta{}, fmt.Errorf("%w: it has %d bytes, but only %d are allowed", dcos.ErrExhausted, resp.ContentLength, j.Remaining.Bytes)
	}
	if err := j.checkSpace(max(resp.ContentLength, 0)); err != nil {
		return meta{}, err
	}
	before := j.Remaining.Bytes
	sum := sha256.New()
	n, err := io.Copy(&counted{w: to, left: &j.Remaining.Bytes, sum: sum, j: j}, &unstalled{r: resp.Body, body: resp.Body})
	switch {
	case err == nil:
		return meta{URI: i.URI, ETag: resp.Header.Get("ETag"), Modified: resp.Header.Get("Last-Modified"), SHA256: hex.EncodeToString(sum.Sum(nil)), Bytes: n}, nil
	case ctx.Err() != nil:
		return meta{}, context.Cause(ctx)
	case errors.Is(err, dcos.ErrExhausted) || errors.Is(fullDisk(err), dcos.ErrExhausted):
		return meta{}, fullDisk(err)
	}
	j.Remaining.Bytes = max(before-n, 0) // failed attempts count too
	return meta{}, retryable{fmt.Errorf("%w: the transfer broke after %d bytes", dcos.ErrUnavailable, n)}
}

func seekStart(f *os.File) error { _, err := f.Seek(0, io.SeekStart); return err }

func status(resp *http.Response, i item) error {
	switch s := resp.StatusCode; {
	case s == http.StatusOK:
		return nil
	case s == http.StatusNotModified && i.Cached != 0:
		return errUnchanged
	case s == http.StatusNotFound || s == http.StatusGone:
		return fmt.Errorf("%w: the server answers %d: check the address", dcos.ErrNotFound, s)
	case s == http.StatusUnauthorized || s == http.StatusForbidden:
		return fmt.Errorf("%w: the server answers %d: check the address and who may read it", dcos.ErrDenied, s)
	case s >= 500 || s == http.StatusTooManyRequests || s == http.StatusRequestTimeout:
		return retryable{fmt.Errorf("%w: the server answers %d", dcos.ErrUnavailable, s)}
	default:
		return fmt.Errorf("%w: the server answers %d", dcos.ErrUnavailable, s)
	}
}

// requestError classifies an error and removes the URL, which may contain
// secrets.
func (j *job) requestError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err
	}
	for _, kind := range kinds {
		if errors.Is(err, kind) {
			return err
		}
	}
	return retryable{fmt.Errorf("%w: %w", dcos.ErrUnavailable, err)}
}

// unstalled aborts a response that sends nothing for a minute.
type unstalled struct {
	r    io.Reader
	body io.Closer
}

func (u *unstalled) Read(p []byte) (int, error) {
	t := time.AfterFunc(time.Minute, func() { _ = u.body.Close() })
	defer t.Stop()
	return u.r.Read(p)
}

// counted writes up to a limit and regularly checks the free disk space.
type counted struct {
	w     io.Writer
	left  *int64
	sum   hash.Hash
	j     *job
	check int64 // bytes until the next check
}

func (c *counted) Write(p []byte) (int, error) {
	if *c.left -= int64(len(p)); *c.left < 0 {
		return 0, fmt.Errorf("%w: it exceeds the %d bytes that a task may fetch", dcos.ErrExhausted, c.j.Limits.Bytes)
	}
	if c.check -= int64(len(p)); c.check < 0 {
		c.check = 64 << 20
		if err := c.j.checkSpace(0); err != nil {
			return 0, err
		}
	}
	if c.sum != nil {
		c.sum.Write(p)
	}
	return c.w.Write(p)
}

// checkSpace returns an error if need bytes would fill the disk.
func (j *job) checkSpace(need int64) error {
	if j.free != nil {
		return j.free()
	}
	var st unix.Statfs_t
	if err := unix.Fstatfs(sandboxFD, &st); err != nil {
		return err
	}
	if free := int64(st.Bavail) * st.Bsize; free < j.Limits.FreeBytes+need {
		return fmt.Errorf("%w: %d MiB are free on the disk for sandboxes, but %d MiB must stay free: free some space", dcos.ErrExhausted, free>>20, j.Limits.FreeBytes>>20)
	}
	return nil
}

// fullDisk gives errors from a full disk their kind.
func fullDisk(err error) error {
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return fmt.Errorf("%w: the disk is full: %w", dcos.ErrExhausted, err)
	}
	return err
}
