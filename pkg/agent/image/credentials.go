package image

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Login holds the credentials for a registry. It never prints its secrets.
type Login struct {
	User     string
	password string
	token    string // identity token, used instead of user and password
}

// String implements fmt.Stringer.
func (l Login) String() string {
	if l == (Login{}) {
		return "anonymous"
	}
	return l.User + ":…"
}

// GoString implements fmt.GoStringer.
func (l Login) GoString() string { return l.String() }

// LogValue implements slog.LogValuer.
func (l Login) LogValue() slog.Value { return slog.StringValue(l.String()) }

// maxDockerConfig is the maximum size of a credentials file in bytes.
const maxDockerConfig = 1 << 20

// dockerConfig is the part of Docker's config.json that we read.
type dockerConfig struct {
	Auths       map[string]dockerAuth `json:"auths"`
	CredHelpers map[string]string     `json:"credHelpers"`
	CredsStore  string                `json:"credsStore"`
}

type dockerAuth struct {
	Auth          string `json:"auth"`
	Username      string `json:"username"`
	Password      string `json:"password"`
	IdentityToken string `json:"identitytoken"`
}

// loginFiles are the files that docker login writes, relative to the user's home
// directory. The second is the format before Docker 1.7, which contains only the
// auths.
var loginFiles = []string{".docker/config.json", ".dockercfg"}

// ownLogins reads the credentials that an app brings.
func ownLogins(l *dcos.Logins) (c dockerConfig, err error) {
	if len(l.Config) == 0 {
		return readLogins(l.Dir)
	}
	if json.Unmarshal(bytes.TrimPrefix(l.Config, []byte("\uFEFF")), &c) != nil || len(c.Auths)+len(c.CredHelpers) == 0 {
		// The JSON error could quote secrets.
		return c, fmt.Errorf(`%w: the secret of its pullConfig is not a config.json with "auths", as docker login writes it: set the secret to that file`, dcos.ErrInvalid)
	}
	return c, nil
}

// readLogins reads the file written by docker login from a home directory with
// untrusted files.
func readLogins(home string) (c dockerConfig, err error) {
	root, err := os.OpenRoot(home)
	if err != nil {
		return c, err
	}
	defer root.Close()
	for i, name := range loginFiles {
		f, err := root.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return c, fmt.Errorf("%w: logins: %w", dcos.ErrInvalid, err)
		}
		defer f.Close()
		text, err := io.ReadAll(io.LimitReader(f, maxDockerConfig))
		if err == nil && i == 0 {
			err = json.Unmarshal(text, &c)
		} else if err == nil {
			err = json.Unmarshal(text, &c.Auths)
		}
		if err != nil {
			return c, fmt.Errorf("%w: logins: %s is not a file written by docker login", dcos.ErrInvalid, name) // the JSON error could quote secrets
		}
		return c, nil
	}
	return c, fmt.Errorf("%w: logins: found neither %s", dcos.ErrInvalid, strings.Join(loginFiles, " nor "))
}

// DockerConfig returns a function that reads logins from a file in the format of
// Docker's config.json, as `docker login` writes it. The function reads the file
// on every call, so that changes take effect immediately. It returns an error if
// the file is missing or others may read it, because an image that needs a login
// must not be requested anonymously. Credential helpers (credHelpers, credsStore)
// are never run; a registry that needs one is an error.
func DockerConfig(path string) func(registry string) (Login, error) {
	return func(registry string) (Login, error) {
		c, err := readDockerConfig(path)
		if err != nil {
			return Login{}, fmt.Errorf("%w: credentials of registries: %w", dcos.ErrDenied, err)
		}
		return c.login(registry)
	}
}

func readDockerConfig(path string) (dockerConfig, error) {
	var c dockerConfig
	f, err := os.Open(path)
	if err != nil {
		if p, ok := errors.AsType[*fs.PathError](err); ok {
			err = p.Err
		}
		return c, fmt.Errorf("file %s of image_credentials: %w", path, err)
	}
	defer f.Close()
	info, err := f.Stat()
	switch {
	case err != nil:
		return c, err
	case !info.Mode().IsRegular() || info.Size() > maxDockerConfig:
		return c, fmt.Errorf("%s: expected a regular file of at most %d bytes", path, maxDockerConfig)
	case info.Mode().Perm()&0o077 != 0:
		return c, fmt.Errorf("%s can be read by others (mode %04o): chmod 600 %s", path, info.Mode().Perm(), filepath.Base(path))
	}
	text, err := io.ReadAll(io.LimitReader(f, maxDockerConfig))
	if err != nil {
		return c, err
	}
	if err := json.Unmarshal(text, &c); err != nil {
		return c, fmt.Errorf("%s is not a config.json written by docker login", path) // the JSON error could quote secrets
	}
	return c, nil
}

// login returns the login for a registry under any of the names that Docker uses
// for it. One under the very same name wins.
func (c dockerConfig) login(registry string) (Login, error) {
	listed := false
	for _, key := range append([]string{registry}, slices.Sorted(maps.Keys(c.Auths))...) {
		a, ok := c.Auths[key]
		if !ok || !sameRegistry(key, registry) {
			continue
		}
		listed = true
		l := Login{User: a.Username, password: a.Password, token: a.IdentityToken}
		if a.Auth != "" {
			text, err := base64.StdEncoding.DecodeString(strings.TrimRight(a.Auth, "\x00"))
			user, password, ok := strings.Cut(string(text), ":")
			if err != nil || !ok {
				return Login{}, fmt.Errorf("%w: credentials of registry %s: its auth is not user:password in base64: run docker login %s again", dcos.ErrDenied, registry, registry)
			}
			l.User, l.password = user, strings.TrimRight(password, "\x00")
		}
		if l.token != "" {
			l.User, l.password = "", ""
		}
		if l != (Login{}) {
			return l, nil
		} // an empty entry means that a helper has the credentials
	}
	for key := range c.CredHelpers {
		if sameRegistry(key, registry) {
			return Login{}, fmt.Errorf("%w: credentials of registry %s: they come from a credential helper (credHelpers), which dcos does not run: put them under auths", dcos.ErrDenied, registry)
		}
	}
	if listed && c.CredsStore != "" {
		return Login{}, fmt.Errorf("%w: credentials of registry %s: they are in a credential store (credsStore), which dcos does not read: put them under auths", dcos.ErrDenied, registry)
	}
	return Login{}, nil
}

// sameRegistry reports whether a key of auths, which may be a URL, means a
// registry.
func sameRegistry(key, registry string) bool {
	scheme, rest, hasScheme := strings.Cut(key, "://")
	if hasScheme {
		key = rest
	}
	key, _, _ = strings.Cut(key, "/")
	canonical := func(h string) string {
		h = strings.TrimSuffix(strings.ToLower(h), ":443")
		if h == "docker.io" || h == "registry-1.docker.io" {
			return name.DefaultRegistry
		}
		return h
	}
	return canonical(key) == canonical(registry) || hasScheme && scheme == "http" && key+":80" == registry
}
