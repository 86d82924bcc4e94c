package repository

import (
	"bufio"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// MaxDocument is the largest document of a repository, in bytes without compression.
const MaxDocument = 64 << 20

// Kinds of failure, besides dcos.ErrUnavailable for a server that cannot be reached.
var (
	// ErrAnswer means that the server refuses the request.
	ErrAnswer = errors.New("the server does not give the document")
	// ErrFormat means that the server's answer is not a repository.
	ErrFormat = errors.New("not a package repository")
)

var errUnchanged = errors.New("not modified")

// accepted are the formats of documents. Plain web servers know none of them.
const accepted = "application/vnd.dcos.universe.repo+json;charset=utf-8;version=v5, " +
	"application/vnd.dcos.universe.repo+json;charset=utf-8;version=v4, " +
	"application/vnd.dcos.universe.repo+json;charset=utf-8;version=v3, application/json;q=0.5, */*;q=0.1"

// agent names the last release of DC/OS, because Universe's server leaves out
// packages that a client is too old for.
const agent = "cosmos/1.0 dcos/1.13"

// pinned is the beginning of an address' fragment that holds the document's digest.
const pinned = "sha256="

// ParseAddress parses the address of a repository. It may end in #sha256= and the
// digest that the document must have.
func ParseAddress(address string) (*url.URL, error) {
	u, err := url.Parse(address)
	switch {
	case len(address) > dcos.MaxRepositoryURI:
		return nil, fmt.Errorf("%w: the address has %d bytes, expected at most %d", dcos.ErrInvalid, len(address), dcos.MaxRepositoryURI)
	case err != nil: // its text contains the address, which may contain a password
		return nil, fmt.Errorf("%w: the address of the repository is not a URL", dcos.ErrInvalid)
	case u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return u, fmt.Errorf("%w: the address of a repository begins with https:// or http:// and a host", errors.ErrUnsupported)
	}
	if digest, ok := strings.CutPrefix(u.Fragment, pinned); u.Fragment != "" && (!ok || !dcos.ValidDigest("sha256:"+digest)) {
		return nil, fmt.Errorf("%w: the address ends in #%.80s, expected #%s and 64 digits 0-9a-f", dcos.ErrInvalid, u.Fragment, pinned)
	}
	return u, nil
}

// Shown returns an address without what may be secret: the user, the password and
// the query. whole reports whether nothing is missing.
func Shown(u *url.URL) (shown string, whole bool) {
	v := *u
	v.User, v.RawQuery, v.ForceQuery = nil, "", false
	return v.String(), u.User == nil && u.RawQuery == ""
}

// fetch gets a repository's document. It returns errUnchanged if the server says
// that last is the newest copy.
func (r *Repositories) fetch(ctx context.Context, row *dcos.Repository, last *reading) (reading, error) {
	address := row.URI
	if row.Sealed != nil {
		plain, err := r.c.Open(row.Sealed)
		if err != nil {
			return reading{}, err
		}
		address = string(plain)
	}
	u, err := ParseAddress(address)
	if err != nil {
		return reading{}, err
	}
	digest := strings.TrimPrefix(u.Fragment, pinned)
	u.Fragment = ""
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return reading{}, fmt.Errorf("%w: invalid address", dcos.ErrInvalid)
	}
	req.Close = true // the next request is minutes away
	req.Header.Set("Accept", accepted)
	req.Header.Set("Accept-Encoding", "gzip")
	req.Header.Set("User-Agent", agent)
	if last.packages != nil {
		if last.ETag != "" {
			req.Header.Set("If-None-Match", last.ETag)
		} else if last.Modified != "" {
			req.Header.Set("If-Modified-Since", last.Modified)
		}
	}
	resp, err := r.client.Do(req)
	if err != nil {
		return reading{}, requestError(err)
	}
	defer resp.Body.Close()
	switch {
	case resp.StatusCode == http.StatusNotModified && last.packages != nil:
		return reading{}, errUnchanged
	case resp.StatusCode != http.StatusOK:
		return reading{}, fmt.Errorf("%w: %w: it answers %d", dcos.ErrUnavailable, ErrAnswer, resp.StatusCode)
	case resp.ContentLength > MaxDocument:
		return reading{}, errTooLarge
	}
	next := reading{origin: origin{ETag: short(resp.Header.Get("ETag")), Modified: short(resp.Header.Get("Last-Modified")), Fetched: r.c.Now()}}
	disk := r.create(row, next.origin)
	next.packages, next.flaws, err = readDocument(row.URI, io.TeeReader(received{resp.Body}, disk), digest)
	if err != nil {
		disk.discard()
		return reading{}, err
	}
	if err := disk.commit(); err != nil {
		r.c.Log.Warn("cannot keep a copy of a package repository", "repository", row.Name, "err", err)
	}
	return next, nil
}

// short returns a header's value, or "" if it is too long to be kept.
func short(value string) string {
	if len(value) > 512 {
		return ""
	}
	return value
}

// requestError removes the URL from an error, since it may contain a password.
func requestError(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err
	}
	if errors.Is(err, dcos.ErrDenied) || errors.Is(err, dcos.ErrExhausted) {
		return err
	}
	return fmt.Errorf("%w: %w", dcos.ErrUnavailable, err)
}

var errTooLarge = fmt.Errorf("%w: %w: the document is larger than %d MiB", dcos.ErrExhausted, ErrFormat, MaxDocument>>20)

// limited returns errTooLarge after so many bytes.
type limited struct {
	r    io.Reader
	left int64
}

// Read implements io.Reader.
func (l *limited) Read(p []byte) (int, error) {
	n, err := l.r.Read(p)
	if l.left -= int64(n); l.left < 0 {
		return 0, errTooLarge
	}
	return n, err
}

// received marks errors of a connection, so that a broken one is not taken for a
// document that ends too early.
type received struct{ r io.Reader }

// Read implements io.Reader.
func (c received) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("%w: the transfer broke: %v", dcos.ErrUnavailable, err) //nolint:errorlint // it may be io.ErrUnexpectedEOF
	}
	return n, err
}

// readDocument reads a repository's document, which may be compressed with gzip. It
// reads all of from. digest is the SHA-256 that the document must have, or "".
func readDocument(source string, from io.Reader, digest string) (*catalog.Catalog, []catalog.Flaw, error) {
	buffered := bufio.NewReader(&limited{from, MaxDocument})
	from = buffered
	if magic, _ := buffered.Peek(2); string(magic) == "\x1f\x8b" { // an error is returned again by Read
		unzipped, err := gzip.NewReader(buffered)
		if err != nil {
			return nil, nil, formatError(err)
		}
		from = unzipped
	}
	sum := sha256.New()
	packages, flaws, err := catalog.ReadDocument(source, io.TeeReader(&limited{from, MaxDocument}, sum))
	if err != nil {
		return nil, nil, formatError(err)
	}
	if got := hex.EncodeToString(sum.Sum(nil)); digest != "" && got != digest {
		return nil, nil, fmt.Errorf("%w: %w: its digest is sha256=%s, and the repository's address asks for %s", dcos.ErrInvalid, ErrFormat, got, digest)
	}
	return packages, flaws, nil
}

// formatError gives the error of a document its kind, unless the connection broke.
func formatError(err error) error {
	if errors.Is(err, ErrFormat) || errors.Is(err, dcos.ErrUnavailable) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrFormat, err)
}
