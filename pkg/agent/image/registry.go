package image

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/outbound/proxy"
	"github.com/dcos-go/dcos/pkg/outbound/trust"
)

// client sends requests to registries, mirrors first.
type client struct {
	mirrors     []mirror
	guard       *guard
	leader      blob.Remote
	isolation   *Isolated // nil unless it works for a team
	credentials func(string) (Login, error)
	node        func(string) (Login, error) // credentials without those of a task
}

type mirror struct {
	host, path string
}

// newClient checks the configuration, so that an invalid mirror is reported at
// startup.
func newClient(c Config) (client, error) {
	inner := c.Transport
	if inner == nil {
		inner = trust.Current(&http.Transport{
			Proxy:                  http.ProxyFromEnvironment,
			OnProxyConnectResponse: proxy.Check,
			DialContext:            (&net.Dialer{Timeout: 10 * time.Second, KeepAlive: 15 * time.Second, Control: notOfCloud}).DialContext,
			TLSHandshakeTimeout:    10 * time.Second,
			ResponseHeaderTimeout:  30 * time.Second,
			IdleConnTimeout:        30 * time.Second,
			ForceAttemptHTTP2:      true,
			MaxIdleConnsPerHost:    32, // a master asks for so many tags at once
		})
	}
	g := newGuard(inner)
	cl := client{guard: g, leader: c.Leader, credentials: c.Credentials, node: c.Credentials}
	for _, text := range c.Mirrors {
		u, err := url.Parse(text)
		if err != nil || !strings.Contains(text, "://") {
			u, err = url.Parse("https://" + text)
		}
		if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" || u.RawQuery != "" {
			return client{}, fmt.Errorf("images: %w: mirror %q: expected host[:port][/path]", dcos.ErrInvalid, text)
		}
		if u.Port() == "" { // without a port or dot, the host would be parsed as a repository on docker.io
			u.Host += map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
		}
		if u.Scheme == "http" {
			g.plain = append(g.plain, u.Host)
		}
		cl.mirrors = append(cl.mirrors, mirror{host: u.Host, path: strings.Trim(u.Path, "/")})
	}
	return cl, nil
}

// notOfCloud refuses connections to the metadata services of clouds, which reveal
// a machine's secrets. Image names and redirects are untrusted.
func notOfCloud(_, address string, _ syscall.RawConn) error {
	to, err := netip.ParseAddrPort(address)
	if err == nil && dcos.IsCloudService(to.Addr()) {
		err = fmt.Errorf("%w: %s is the metadata service of a cloud", dcos.ErrDenied, to.Addr())
	}
	return err
}

// places returns the references to try for an image, in order.
func (c client) places(n name.Reference) []name.Reference {
	var all []name.Reference
	repo := n.Context()
	if repo.RegistryStr() == dcos.OwnRegistry {
		return []name.Reference{n}
	}
	for _, m := range c.mirrors {
		path := repo.RepositoryStr()
		if repo.RegistryStr() != name.DefaultRegistry {
			path = strings.ReplaceAll(repo.RegistryStr(), ":", "_") + "/" + path
		}
		if m.path != "" {
			path = m.path + "/" + path
		}
		r, err := name.NewRepository(m.host+"/"+path, c.guard.nameOptions(m.host)...)
		if err != nil {
			continue // the mirror cannot have such a path either
		}
		switch n := n.(type) {
		case name.Digest:
			all = append(all, r.Digest(n.DigestStr()))
		case name.Tag:
			all = append(all, r.Tag(n.TagStr()))
		}
	}
	return append(all, c.own(n))
}

// own returns the reference to the image's own registry.
func (c client) own(n name.Reference) name.Reference {
	if r, err := name.ParseReference(n.Name(), c.guard.nameOptions(n.Context().RegistryStr())...); err == nil {
		return r
	}
	return n
}

// with returns a client that uses the given logins first.
func (c client) with(own dockerConfig) client {
	all := c.credentials
	c.credentials = func(registry string) (Login, error) {
		if l, err := own.login(registry); err != nil || l != (Login{}) || all == nil {
			return l, err
		}
		return all(registry)
	}
	return c
}

// named reports whether the operator has named a registry, either as a mirror or
// by giving the node a login for it.
func (c client) named(host string) bool {
	if slices.ContainsFunc(c.mirrors, func(m mirror) bool { return m.host == host || m.host == host+":443" || m.host == host+":80" }) {
		return true
	}
	if c.node == nil {
		return false
	}
	l, err := c.node(host)
	return err == nil && l != (Login{})
}

func (c client) options(ctx context.Context, repo name.Repository) ([]remote.Option, error) {
	var l Login
	var err error
	own := repo.RegistryStr() == dcos.OwnRegistry && c.leader != nil
	if c.credentials != nil && !own {
		if l, err = c.credentials(repo.RegistryStr()); err != nil {
			return nil, err
		}
	}
	auth := authn.Anonymous
	if l != (Login{}) {
		auth = authn.FromConfig(authn.AuthConfig{Username: l.User, Password: l.password, IdentityToken: l.token})
	}
	g := *c.guard
	g.host, g.as = repo.RegistryStr(), l
	g.named, g.local, g.open = c.named(g.host), loopback((&url.URL{Host: g.host}).Hostname()), g.isPlain(g.host)
	g.foreign = !g.named && !g.local
	g.isolation, g.inHouse = c.isolation, new(atomic.Bool)
	if own { // decided here, so that no other registry can redirect to it
		g.inner, g.isolation = c.leader, nil
	}
	g.login = func(ctx context.Context) (http.RoundTripper, error) {
		return transport.NewWithContext(ctx, repo.Registry, auth, &g, []string{repo.Scope(transport.PullScope)})
	}
	return []remote.Option{
		remote.WithContext(ctx), remote.WithTransport(&g), remote.WithAuth(auth),
		remote.WithPlatform(v1.Platform{OS: "linux", Architecture: runtime.GOARCH}),
		remote.WithRetryBackoff(remote.Backoff{Duration: 200 * time.Millisecond, Factor: 3, Jitter: 0.1, Steps: 3}),
	}, nil
}

// resolve returns an image from the first place that has it, and the digest that
// the name stands for there.
func (c client) resolve(ctx context.Context, n name.Reference) (img v1.Image, root string, err error) {
	err = c.tryPlaces(ctx, n, func(place name.Reference) (err error) {
		img, root, err = c.get(ctx, place)
		return err
	})
	return img, root, err
}

// digest returns only the digest that a name stands for.
func (c client) digest(ctx context.Context, n name.Reference) (root string, err error) {
	err = c.tryPlaces(ctx, n, func(place name.Reference) error {
		options, err := c.options(ctx, place.Context())
		if err != nil {
			return err
		}
		p, err := openPart(place, blob.Want{Head: true}, options)
		root = p.Digest
		return err
	})
	return root, err
}

// wantsGet reports whether a registry does not support HEAD or left the digest
// out of its answer.
func wantsGet(err error) bool {
	if answer, ok := errors.AsType[*transport.Error](err); ok {
		return slices.Contains([]int{http.StatusBadRequest, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented}, answer.StatusCode)
	}
	var unsent *url.Error
	return !errors.As(err, &unsent)
}

// tryPlaces calls ask for one place after another until it succeeds.
func (c client) tryPlaces(ctx context.Context, n name.Reference, ask func(place name.Reference) error) error {
	var failures []error
	for _, place := range c.places(n) {
		err := ask(place)
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		failures = append(failures, explain(place, err))
		if errors.Is(err, dcos.ErrInvalid) {
			break // the image itself is wrong; other places would not help
		}
	}
	return join(failures)
}

// join combines errors into one of the kind of the last. That is the error of the
// image's own registry, unless only mirrors could be tried.
func join(failures []error) error {
	last := failures[len(failures)-1]
	for _, err := range failures[:len(failures)-1] {
		last = fmt.Errorf("%w (earlier: %s)", last, err.Error())
	}
	return last
}

func (c client) get(ctx context.Context, place name.Reference) (img v1.Image, root string, err error) {
	options, err := c.options(ctx, place.Context())
	if err != nil {
		return nil, "", err
	}
	desc, err := remote.Get(place, options...)
	if err != nil {
		return nil, "", err
	}
	if err := unambiguous(desc.Manifest); err != nil {
		return nil, "", err
	}
	img, err = desc.Image()
	if err != nil {
		if desc.MediaType.IsIndex() && strings.Contains(err.Error(), "no child with platform") {
			return nil, "", wrongPlatform(platformsOf(desc.Manifest)...)
		}
		if n, own := dcos.OwnImage(place.Name()); own && n.Bundled() && errors.Is(explain(place, err), dcos.ErrNotFound) {
			return nil, "", fmt.Errorf("%w: its bundle was made for another architecture: load one from `dcos bundle --arch %s`", dcos.ErrInvalid, runtime.GOARCH)
		}
		return nil, "", err
	}
	raw, err := img.RawManifest()
	if err != nil {
		return nil, "", err
	}
	return img, desc.Digest.String(), unambiguous(raw)
}

// platformsOf returns the platforms of an index's images, sorted.
func platformsOf(raw []byte) []string {
	var index v1.IndexManifest
	if json.Unmarshal(raw, &index) != nil {
		return nil
	}
	var all []string
	for _, m := range index.Manifests {
		if p := m.Platform; p != nil && p.OS != "unknown" { // that marks attestations
			all = append(all, p.OS+"/"+p.Architecture)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// unambiguous rejects documents that are an index and a manifest at the same
// time, because the part that was verified might not be the part that is used.
func unambiguous(raw []byte) error {
	var keys map[string]json.RawMessage
	if err := json.Unmarshal(raw, &keys); err != nil {
		return fmt.Errorf("%w: its manifest is not JSON: %w", dcos.ErrInvalid, err)
	}
	_, index := keys["manifests"]
	_, layers := keys["layers"]
	_, config := keys["config"]
	_, old := keys["fsLayers"]
	if index && (layers || config) || old && (layers || index) {
		return fmt.Errorf("%w: its manifest is ambiguous: it is both an index and an image", dcos.ErrInvalid)
	}
	return nil
}

// explain converts an error from a registry to one of ours and says what to do.
func explain(place name.Reference, err error) error {
	host := place.Context().RegistryStr()
	// After a TLS failure, the library retries private addresses without TLS,
	// which the guard refuses. Report the original failure.
	if first := (*url.Error)(nil); errors.Is(err, errNoTLS) && errors.As(err, &first) && !errors.Is(first, errNoTLS) {
		err = first.Err
	}
	var answer *transport.Error
	var busy refusal
	var certificate *tls.CertificateVerificationError
	switch {
	case errors.As(err, &busy):
		return fmt.Errorf("%w: %w", dcos.ErrUnavailable, busy)
	case errors.As(err, &answer) && answer.StatusCode == http.StatusTooManyRequests:
		return fmt.Errorf("%w: %w", dcos.ErrUnavailable, refusal{host: host, words: words(answer)})
	case errors.Is(err, dcos.ErrInvalid) || errors.Is(err, dcos.ErrDenied) || errors.Is(err, dcos.ErrExhausted):
		return err
	case errors.As(err, &certificate): // before the answer that a try without TLS may have got
		return fmt.Errorf("%w: cannot connect to registry %s: %w: give it a certificate for this name, from an authority that this node trusts", dcos.ErrUnavailable, host, certificate)
	case errors.As(err, &answer) && answer.StatusCode == http.StatusNotFound:
		return fmt.Errorf("%w: %s has no %s: check the name and the tag", dcos.ErrNotFound, host, place.Context().RepositoryStr()+sign(place)+place.Identifier())
	case errors.As(err, &answer) && (answer.StatusCode == http.StatusUnauthorized || answer.StatusCode == http.StatusForbidden):
		return fmt.Errorf("%w: %s denies access to %s: check the name and the credentials for this registry%s", dcos.ErrDenied, host, place.Context().RepositoryStr(), words(answer))
	case errors.As(err, &answer):
		return fmt.Errorf("%w: %s answers %d %s%s", dcos.ErrUnavailable, host, answer.StatusCode, http.StatusText(answer.StatusCode), words(answer))
	case strings.Contains(err.Error(), "digest"):
		return fmt.Errorf("%w: %s sent data with another digest than requested: %w", dcos.ErrInvalid, host, err)
	case strings.Contains(err.Error(), "link-local"):
		return fmt.Errorf("%w: registry %s redirects to a private network: %w: if it is yours, name it in image_mirrors or image_credentials of the agent's configuration", dcos.ErrDenied, host, err)
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("%w: cannot connect to registry %s: it does not use TLS: set up TLS there, or check the port", dcos.ErrUnavailable, host)
	}
	return fmt.Errorf("%w: cannot connect to registry %s: %w: check the name and the network, or set a mirror", dcos.ErrUnavailable, host, err)
}

func sign(n name.Reference) string {
	if _, ok := n.(name.Digest); ok {
		return "@"
	}
	return ":"
}
