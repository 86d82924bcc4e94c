package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5" //nolint:gosec // see send
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/smithy-go/encoding/httpbinding"
	"golang.org/x/crypto/x509roots/fallback/bundle"

	"github.com/dcos-go/dcos/pkg/cloud/account"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

const (
	maxTries       = 5
	requestTimeout = 5 * time.Minute
	maxKeys        = 2_000_000 // of a list
)

var errSlow = errors.New("a request took more than " + requestTimeout.String())

// bucket keeps objects in a store with the S3 protocol.
type bucket struct {
	name, folder    string
	base            url.URL
	region, keyFile string
	key             []byte
	client          *http.Client
	// written counts the objects that it has stored since it last gave up.
	written atomic.Int64
}

func openBucket(p Place) (*bucket, error) {
	rest, ok := strings.CutPrefix(p.URL, "s3://")
	b := &bucket{region: cmp.Or(p.Region, "us-east-1"), keyFile: p.KeyFile, key: p.Key}
	if b.name, b.folder, _ = strings.Cut(rest, "/"); !ok || b.name == "" {
		return nil, fmt.Errorf("%w: expected backups in s3://BUCKET/FOLDER or in a directory", dcos.ErrInvalid)
	}
	address := strings.TrimSuffix(p.Endpoint, "/") + "/" + b.name
	switch amazon := "s3." + b.region + ".amazonaws.com"; {
	case p.Endpoint != "":
	case strings.Contains(b.name, "."): // Amazon's certificate covers no such host
		address = "https://" + amazon + address
	default:
		address = "https://" + b.name + "." + amazon + "/"
	}
	base, err := url.Parse(address)
	if err != nil || base.Host == "" {
		return nil, fmt.Errorf("%w: the store's endpoint is not an address like https://s3.example.com", dcos.ErrInvalid)
	}
	if p.CA != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(p.CA)) {
		return nil, fmt.Errorf("%w: the store's authority is no certificate in PEM", dcos.ErrInvalid)
	}
	if b.base = *base; base.Scheme == "https" {
		p.CA = publicRoots() + p.CA
	}
	b.client, err = account.Client(p.CA)
	return b, err
}

// publicRoots returns the public authorities in PEM. Backups run in images, which may have
// none, outdated ones, or only a self-signed certificate.
func publicRoots() string {
	var all []byte
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			all = append(all, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return string(all)
}

func (b *bucket) put(ctx context.Context, key string, data []byte) error {
	_, err := b.call(ctx, request{method: http.MethodPut, key: key, body: data})
	return err
}

func (b *bucket) get(ctx context.Context, key string) ([]byte, error) {
	return b.call(ctx, request{method: http.MethodGet, key: key})
}

func (b *bucket) readAt(ctx context.Context, key string, p []byte, offset int64) (n int, _ error) {
	for into := range slices.Chunk(p, maxObject/2) {
		got, err := b.call(ctx, request{method: http.MethodGet, key: key, into: into, offset: offset + int64(n)})
		if n += len(got); err != nil || len(got) < len(into) {
			return n, err
		}
	}
	return n, nil
}

func (b *bucket) remove(ctx context.Context, key string) error {
	if _, err := b.call(ctx, request{method: http.MethodDelete, key: key}); !errors.Is(err, dcos.ErrNotFound) {
		return err
	}
	return nil
}

func (b *bucket) walk(ctx context.Context, folder string, visit func(string, func() (int64, error)) error) error {
	prefix := strings.TrimLeft(path.Join("/", b.folder, folder)+"/", "/")
	q := url.Values{"list-type": {"2"}, "prefix": {prefix}}
	for keys := 0; keys < maxKeys; keys += 100 { // empty pages count too
		body, err := b.call(ctx, request{method: http.MethodGet, query: q})
		if err != nil {
			return err
		}
		var page struct {
			XMLName  xml.Name `xml:"ListBucketResult"`
			Contents []struct {
				Key  string
				Size int64
			}
			Next        string `xml:"NextContinuationToken"`
			IsTruncated bool
		}
		if xml.Unmarshal(body, &page) != nil || page.IsTruncated && page.Next == "" {
			return fmt.Errorf("%w: %s does not answer like S3: check the endpoint", dcos.ErrInvalid, b.base.Host)
		}
		for _, o := range page.Contents {
			if key, ok := strings.CutPrefix(o.Key, prefix); err == nil && ok && path.Clean("/"+key) == "/"+key && key != "" {
				keys, err = keys+1, visit(key, func() (int64, error) { return o.Size, nil })
			}
		}
		if err != nil || !page.IsTruncated {
			return err
		}
		q.Set("continuation-token", page.Next)
	}
	return fmt.Errorf("%w: s3://%s/%s has too many objects to list", dcos.ErrExhausted, b.name, prefix)
}

// request is for an object, or with the key "" for the bucket.
type request struct {
	method, key string
	query       url.Values
	body        []byte
	into        []byte // if only a stretch of the object is wanted
	offset      int64
}

// read returns the body of an answer, which the client limits.
func (q request) read(answer *http.Response) ([]byte, error) {
	if q.into == nil || answer.StatusCode/100 != 2 {
		return io.ReadAll(answer.Body)
	}
	if answer.StatusCode != http.StatusPartialContent { // the store sends it all
		if _, err := io.Copy(io.Discard, io.LimitReader(answer.Body, q.offset)); err != nil {
			return nil, err
		}
	}
	n := 0 // io.ReadFull cannot tell a short object from a broken connection
	for n < len(q.into) {
		more, err := answer.Body.Read(q.into[n:])
		if n += more; errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
	}
	return q.into[:n], nil
}

// call repeats a request while the store is unavailable. The more work a failure would waste, the
// longer: up to about two minutes, which outlasts a restart of the store.
func (b *bucket) call(ctx context.Context, q request) ([]byte, error) {
	u := b.base
	if u.RawQuery = q.query.Encode(); q.key != "" {
		u.Path = path.Join(u.Path, b.folder, q.key)
	}
	u.RawPath = httpbinding.EscapePath(u.Path, false)
	for try := 1; ; try++ {
		body, err := b.send(ctx, u.String(), q)
		if err == nil && q.method == http.MethodPut {
			b.written.Add(1)
		}
		if !errors.Is(err, dcos.ErrUnavailable) {
			return body, err
		}
		if try >= maxTries+int(min(b.written.Load()/16, 4)) {
			b.written.Store(0)
			return nil, err
		}
		if !sleep.For(ctx, 200*time.Millisecond<<try) {
			return nil, err
		}
	}
}

func (b *bucket) send(ctx context.Context, address string, q request) ([]byte, error) {
	key, err := b.readKey()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, requestTimeout, errSlow)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, q.method, address, bytes.NewReader(q.body))
	if err != nil {
		return nil, err
	}
	sum := checksum(q.body)
	r.Header.Set("X-Amz-Content-Sha256", sum)
	if q.into != nil {
		r.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", q.offset, q.offset+int64(len(q.into))-1))
	}
	if q.method == http.MethodPut {
		digest := md5.Sum(q.body) //nolint:gosec // buckets with Object Lock insist on it; SHA-256 protects the data
		r.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(digest[:]))
	}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	if err := signer.SignHTTP(ctx, key, r, sum, "s3", b.region, time.Now()); err != nil {
		return nil, err
	}
	answer, err := b.client.Do(r)
	if errors.Is(context.Cause(ctx), errSlow) && err != nil {
		return nil, fmt.Errorf("%w: the store at %s is too slow: check it and the network (%w)", dcos.ErrUnavailable, b.base.Host, errSlow)
	} else if err != nil {
		return nil, fmt.Errorf("%w: cannot reach the store at %s: check the endpoint and its authority (%w)", dcos.ErrUnavailable, b.base.Host, errors.Unwrap(err))
	}
	defer answer.Body.Close()
	body, err := q.read(answer)
	switch status := answer.StatusCode; {
	case err != nil:
		return nil, fmt.Errorf("%w: the store at %s broke off: %w", dcos.ErrUnavailable, b.base.Host, err)
	case q.into != nil && status == http.StatusRequestedRangeNotSatisfiable:
		return nil, nil
	case q.method == http.MethodDelete && (status == http.StatusForbidden || status == http.StatusMethodNotAllowed || bytes.Contains(body, []byte("WORM")) || bytes.Contains(body, []byte("ObjectLocked"))):
		return nil, fmt.Errorf("%w: %w", ErrUndeletable, b.refusal(status, body, key))
	case status/100 != 2:
		return nil, b.refusal(status, body, key)
	}
	return body, nil
}

func (b *bucket) refusal(status int, body []byte, key aws.Credentials) error {
	var e struct{ Code, Message string }
	_ = xml.Unmarshal(body, &e) // without it, the status has to do
	said := account.Quote(fmt.Sprintf("%d %s %s", status, e.Code, e.Message), key.SecretAccessKey, key.SessionToken)
	switch {
	case e.Code == "NoSuchKey":
		return fmt.Errorf("%w: bucket %s lacks the object", dcos.ErrNotFound, b.name)
	case e.Code == "NoSuchBucket":
		return fmt.Errorf("%w: there is no bucket %s at %s: create it, or name another", dcos.ErrInvalid, b.name, b.base.Host)
	case status == http.StatusInsufficientStorage || strings.Contains(e.Code, "Quota"):
		return fmt.Errorf("%w: bucket %s is full: make room in it (%s)", dcos.ErrExhausted, b.name, said)
	case status == http.StatusForbidden || status == http.StatusUnauthorized:
		return fmt.Errorf("%w: bucket %s refuses the access key: check the secret, and that it may list, read, write and delete (%s)", dcos.ErrDenied, b.name, said)
	case status >= 500 || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout ||
		e.Code == "RequestTimeout" || e.Code == "IncompleteBody" || e.Code == "OperationAborted":
		return fmt.Errorf("%w: the store at %s fails (%s)", dcos.ErrUnavailable, b.base.Host, said)
	}
	return fmt.Errorf("%w: %s refuses a request for bucket %s: check the endpoint and the region (%s)", dcos.ErrInvalid, b.base.Host, b.name, said)
}

func (b *bucket) readKey() (_ aws.Credentials, err error) {
	secret := b.key
	if secret == nil {
		secret, err = os.ReadFile(b.keyFile)
	}
	if err != nil {
		return aws.Credentials{}, fmt.Errorf("%w: read the access key: %w", dcos.ErrInvalid, err)
	}
	l, err := account.ReadLogin(secret)
	key := aws.Credentials{
		AccessKeyID: l.Get("aws_access_key_id", "access_key_id"), SecretAccessKey: l.Get("aws_secret_access_key", "secret_access_key"),
		SessionToken: l.Get("aws_session_token", "session_token"),
	}
	if err != nil || !key.HasKeys() {
		return key, fmt.Errorf("%w: the secret holds no access key: expected one line each for AWS_ACCESS_KEY_ID= and AWS_SECRET_ACCESS_KEY=", dcos.ErrInvalid)
	}
	return key, nil
}
