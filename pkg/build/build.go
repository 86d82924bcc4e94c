// Package build carries a folder from the user's computer to BuildKit.
//
// The command line lists the folder. A master checks the request, and runs this program in the
// builder's container. There it fetches the files that it lacks, and runs buildctl. It reaches the
// master and its images only through its standard input and output, so builders hold no login.
package build

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
)

// The limits of a build.
const (
	MaxFiles       = 100_000
	MaxContext     = 2 << 30
	MaxRequest     = 32 << 20
	DefaultTimeout = time.Hour
	MaxTimeout     = 4 * time.Hour
	maxDockerfile  = 1 << 20
	maxSecret      = 500 << 10 // BuildKit's
	maxArgument    = 64 << 10
	maxOptions     = 200 // arguments and secrets
	maxPath        = 2048
)

// Command is the first argument of this program in a builder.
const Command = "run-build"

// Logins is the name of the secret that holds a config.json with logins for base images.
const Logins = "docker-config"

// Bases precedes the full names of base images in the master's registry, with _ before a port. No group has such a name.
const Bases = "base__images/"

// Order is what a builder gets from GET /order. It then sends the indexes of the files that it lacks
// to POST /files, uses /v2 as a registry, and ends with POST /result.
type Order struct {
	client.NewBuild // with the values of all secrets
	// Copies holds the cluster's names for images of other registries, by their full names there.
	Copies map[string]string
}

// Result holds the digest of the pushed image, or an error.
type Result struct{ Digest, Error string }

// Protocol is that between master and builder. It carries many requests over one pipe.
func Protocol() *http.Protocols {
	p := new(http.Protocols)
	p.SetUnencryptedHTTP2(true)
	return p
}

// Tag returns the source tag of a build. As in BuildKit's cache, the values of secrets do not count.
func Tag(b *client.NewBuild) string {
	h := sha256.New()
	counted := client.NewBuild{Dockerfile: b.Dockerfile, Target: b.Target, Args: b.Args, Files: b.Files}
	_ = json.NewEncoder(h).Encode([]any{counted, slices.Sorted(maps.Keys(b.Secrets))}) // neither can fail
	return fmt.Sprintf("%s%.*x", dcos.SourceTag, dcos.SourceDigits/2, h.Sum(nil))
}

var plainName = lazy.Regexp(`^\w[\w.-]{0,199}$`)

// Check returns an error unless a request is well-formed and within the limits. It ignores the image.
func Check(b *client.NewBuild) error {
	switch {
	case strings.TrimSpace(b.Dockerfile) == "" || len(b.Dockerfile) > maxDockerfile:
		return fmt.Errorf("the Dockerfile is empty, or has more than %d MiB", maxDockerfile>>20)
	case b.Target != "" && !plainName().MatchString(b.Target):
		return fmt.Errorf("target: got %.80q, expected the name of a stage", b.Target)
	case b.TimeoutSeconds < 0 || b.TimeoutSeconds > int(MaxTimeout.Seconds()):
		return fmt.Errorf("a build may take up to %d hours", MaxTimeout/time.Hour)
	case len(b.Args)+len(b.Secrets) > maxOptions:
		return fmt.Errorf("a build takes up to %d arguments and secrets", maxOptions)
	}
	for name, value := range b.Args {
		if !plainName().MatchString(name) || len(value) > maxArgument || strings.ContainsRune(value, 0) {
			return fmt.Errorf("argument %.80q: expected a name like VERSION, with a text of up to %d KiB", name, maxArgument>>10)
		}
	}
	for name, s := range b.Secrets {
		if !plainName().MatchString(name) || len(s.Value) > maxSecret || s.Source != "" && s.Value != nil {
			return fmt.Errorf("secret %.80q: expected a name like npmrc, with either a source or up to %d KiB", name, maxSecret>>10)
		}
	}
	return checkFiles(b.Files)
}

// checkFiles makes sure that no path leads through a link, or out of the context.
func checkFiles(all []client.BuildFile) error {
	isDir, room := map[string]bool{".": true}, int64(MaxContext)
	for i, f := range all {
		switch _, twice := isDir[f.Path]; {
		case f.Size > room || i >= MaxFiles:
			return errTooLarge
		case twice, !fs.ValidPath(f.Path), !isDir[path.Dir(f.Path)], max(len(f.Path), len(f.Target)) > maxPath, strings.ContainsRune(f.Path+f.Target, 0):
			return fmt.Errorf("file %.200q: expected a relative path in UTF-8, once, and after its directory", f.Path)
		case f.Size < 0, f.Mode > uint32(fs.ModePerm), f.Digest != "" && (f.Target != "" || !dcos.ValidDigest(f.Digest)):
			return fmt.Errorf("file %.200q: its size, mode or digest is malformed", f.Path)
		}
		isDir[f.Path], room = f.Digest+f.Target == "", room-f.Size
	}
	return nil
}

var errTooLarge = fmt.Errorf("the context has more than %d GiB or %d files: name what the image does not need in .dockerignore", MaxContext>>30, MaxFiles)
