package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// appliedApps is the number of apps, each in a file, that apply-unchanged applies.
const appliedApps = 1000

// applyUnchanged measures the whole command `dcos apply` for a folder that the cluster matches.
func applyUnchanged(ctx context.Context, b *bench) (_ []figure, err error) {
	images, err := serveImage(ctx, 0)
	if err != nil {
		return nil, err
	}
	defer images.Close()
	r, err := b.dev(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.end()) }()
	b.say("apply-unchanged")
	dir := filepath.Join(r.work, "apps")
	if err := writeApps(ctx, dir, images); err != nil {
		return nil, err
	}
	var seconds []float64
	for round := range 1 + b.rounds { // the first one creates them
		cmd := exec.CommandContext(ctx, b.binary, "apply", dir)
		cmd.Env = append(os.Environ(), "DCOS_DIR="+filepath.Join(r.work, "dcos"))
		from := time.Now()
		out, err := cmd.CombinedOutput()
		if err != nil || round > 0 && !bytes.Contains(out, []byte("Nothing to change")) {
			return nil, errors.Join(fmt.Errorf("apply %d apps: %s", appliedApps, out[max(0, len(out)-1000):]), err)
		}
		seconds = append(seconds, time.Since(from).Seconds())
	}
	note := fmt.Sprintf("one YAML file for each app, with no instances and its own tag in a registry on loopback; creating them took %s s", number(seconds[0]))
	return []figure{summarize("apply-unchanged", seconds[1:], note)}, nil
}

// writeApps writes the files, and gives the image a tag for each.
func writeApps(ctx context.Context, dir string, images *imageServer) error {
	const app = `id: /many/team-%d/app-%d
instances: 0
cpus: 0.5
mem: 256
container:
  docker: {image: %q}
  portMappings: [{containerPort: 8080, name: http}]
networks: [{mode: container/bridge}]
env: {MODE: production, PORT: 8080, WORKERS: 4}
healthChecks: [{path: /up}]
`
	image, err := remote.Get(images.ref, remote.WithContext(ctx))
	if err == nil {
		err = os.MkdirAll(dir, 0o755)
	}
	for i := 0; i < appliedApps && err == nil; i++ {
		tag := images.ref.Context().Tag(fmt.Sprint("1.", i))
		err = errors.Join(remote.Tag(tag, image, remote.WithContext(ctx)),
			os.WriteFile(filepath.Join(dir, fmt.Sprintf("app-%d.yaml", i)), fmt.Appendf(nil, app, i%20, i, tag.Name()), 0o644))
	}
	return err
}
