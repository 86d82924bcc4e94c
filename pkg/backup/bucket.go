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

// bucket keeps objects in a store with the S3 protocol.
type bucket struct {
	name, folder    string
	base            url.URL
	region, keyFile string
	key             []byte
	client          *http.Client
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
	_, err := b.call(ctx, http.MethodPut, key, nil, data)
	return err
}

func (b *bucket) get(ctx context.Context, key string) ([]byte, error) {
	return b.call(ctx, http.MethodGet, key, nil, nil)
}

func (b *bucket) remove(ctx context.Context, key string) error {
	if _, err := b.call(ctx, http.MethodDelete, key, nil, nil); !errors.Is(err, dcos.ErrNotFound) {
		return err
	}
	return nil
}

func (b *bucket) list(ctx context.Context, folder string) (keys []string, _ error) {
	prefix := strings.TrimLeft(path.Join("/", b.folder, folder)+"/", "/")
	q := url.Values{"list-type": {"2"}, "prefix": {prefix}}
	for pages := 0; len(keys)+100*pages < maxKeys; pages++ {
		body, err := b.call(ctx, http.MethodGet, "", q, nil)
		if err != nil {
			return nil, err
		}
		var page struct {
			XMLName     xml.Name `xml:"ListBucketResult"`
			Keys        []string `xml:"Contents>Key"`
			Next        string   `xml:"NextContinuationToken"`
			IsTruncated bool
		}
		if xml.Unmarshal(body, &page) != nil || page.IsTruncated && page.Next == "" {
			return nil, fmt.Errorf("%w: %s does not answer like S3: check the endpoint", dcos.ErrInvalid, b.base.Host)
		}
		for _, key := range page.Keys {
			if key, ok := strings.CutPrefix(key, prefix); ok && path.Clean("/"+key) == "/"+key && key != "" {
				keys = append(keys, key)
			}
		}
		if !page.IsTruncated {
			slices.Sort(keys)
			return keys, nil
		}
		q.Set("continuation-token", page.Next)
	}
	return nil, fmt.Errorf("%w: s3://%s/%s has too many objects to list", dcos.ErrExhausted, b.name, prefix)
}

// call sends a request for an object, or with the key "" for the bucket. It repeats the request
// while the store is unavailable.
func (b *bucket) call(ctx context.Context, method, key string, q url.Values, data []byte) ([]byte, error) {
	u := b.base
	if u.RawQuery = q.Encode(); key != "" {
		u.Path = path.Join(u.Path, b.folder, key)
	}
	u.RawPath = httpbinding.EscapePath(u.Path, false)
	for try := 1; ; try++ {
		body, err := b.send(ctx, method, u.String(), data)
		if !errors.Is(err, dcos.ErrUnavailable) || try == maxTries {
			return body, err
		}
		if !sleep.For(ctx, 200*time.Millisecond<<try) {
			return nil, err
		}
	}
}

func (b *bucket) send(ctx context.Context, method, address string, data []byte) ([]byte, error) {
	key, err := b.readKey()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	sum := checksum(data)
	r.Header.Set("X-Amz-Content-Sha256", sum)
	if method == http.MethodPut {
		digest := md5.Sum(data) //nolint:gosec // buckets with Object Lock insist on it; SHA-256 protects the data
		r.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(digest[:]))
	}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	if err := signer.SignHTTP(ctx, key, r, sum, "s3", b.region, time.Now()); err != nil {
		return nil, err
	}
	answer, err := b.client.Do(r)
	if err != nil {
		return nil, fmt.Errorf("%w: cannot reach the store at %s: check the endpoint and its authority (%w)", dcos.ErrUnavailable, b.base.Host, errors.Unwrap(err))
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body) // the client limits it
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: the store at %s broke off: %w", dcos.ErrUnavailable, b.base.Host, err)
	case answer.StatusCode/100 != 2:
		return nil, b.refusal(answer.StatusCode, body, key)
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
	case status >= 500 || status == http.StatusTooManyRequests || e.Code == "RequestTimeout":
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
