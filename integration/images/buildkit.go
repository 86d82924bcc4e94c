package images

import (
	"context"
	"os"
	"os/exec"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/dcos-go/dcos/integration/hosts/cache"
)

// BuildKit is the image of the package buildkit.
const BuildKit = "moby/buildkit:" + buildkitVersion

const buildkitVersion = "v0.35.1"

// buildkit has BuildKit from its source, and Debian's runc.
var buildkit = recipe{
	tags:     []string{BuildKit},
	packages: []string{"runc", "busybox-static"},
	programs: []string{"usr/sbin/runc", "usr/bin/busybox"},
	modules:  []module{{"github.com/moby/buildkit@" + buildkitVersion, []string{"./cmd/buildctl", "./cmd/buildkitd"}}},
	applets:  "usr/bin", links: mergedLinks,
	files:  append(skeleton("", ""), dir("usr/bin", 0o755, 0), dir("usr/sbin", 0o755, 0)),
	config: v1.Config{Entrypoint: []string{"buildkitd"}, Env: []string{path, "BUILDKIT_SETUP_CGROUPV2_ROOT=1"}, Volumes: map[string]struct{}{"/var/lib/buildkit": {}}},
}

// module is a Go module with programs.
type module struct {
	version  string // PATH@VERSION
	programs []string
}

// tree returns the programs. They are built inside their module, whose go.mod `go install` may refuse.
func (m module) tree(ctx context.Context) (tree, error) {
	from, err := cache.Build(ctx, "modules/"+hash(m.version), func(ctx context.Context, dir string) error {
		const script = `go mod download "$0"; cd "$(go list -m -f '{{.Dir}}' "$0")"; go install -ldflags=-s "$@"`
		cmd := exec.CommandContext(ctx, "sh", append([]string{"-ec", script, m.version}, m.programs...)...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOBIN="+dir, "CGO_ENABLED=0", "GOFLAGS=-buildvcs=false -mod=readonly")
		return cache.Run(cmd)
	})
	if err != nil {
		return nil, err
	}
	return readTree(from, "usr/bin")
}
