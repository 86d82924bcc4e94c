package client

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"sync"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The JSON types of /dcos/v1/builds.
type (
	// NewBuild asks the cluster to build an image, and to keep it.
	NewBuild struct {
		Image      string                 `json:"image"`      // like shop/web:1
		Dockerfile string                 `json:"dockerfile"` // its text
		Target     string                 `json:"target,omitempty"`
		Args       map[string]string      `json:"args,omitempty"`
		Secrets    map[string]BuildSecret `json:"secrets,omitempty"`
		// Files are the context, with each directory before what is in it.
		Files []BuildFile `json:"files,omitempty"`
		// NoCache runs every step, and looks the base images up again.
		NoCache bool `json:"noCache,omitempty"`
		// TimeoutSeconds ends a build that takes longer; 0 means an hour.
		TimeoutSeconds int `json:"timeoutSeconds,omitempty"`
	}
	// BuildSecret is a value, or the id of one of the cluster's secrets.
	BuildSecret struct {
		Source string `json:"source,omitempty"`
		Value  []byte `json:"value,omitempty"`
	}
	// BuildFile is a file if it has a digest, a symbolic link if it has a target, and otherwise a directory.
	BuildFile struct {
		Path   string `json:"path"`
		Mode   uint32 `json:"mode,omitempty"`
		Size   int64  `json:"size,omitempty"`
		Digest string `json:"digest,omitempty"`
		Target string `json:"target,omitempty"`
	}
	// BuildEvent is news of a build. The last one has Image or Problem.
	BuildEvent struct {
		ID string `json:"id"`
		// Want holds the indexes of the files that the builder lacks.
		Want    []int    `json:"want,omitempty"`
		Output  string   `json:"output,omitempty"`
		Image   string   `json:"image,omitempty"` // with its digest
		Problem *Problem `json:"problem,omitempty"`
	}
	// Build is one of the last builds under the present leader.
	Build struct {
		ID        string `json:"id"`
		Image     string `json:"image"`
		Builder   string `json:"builder"`
		By        string `json:"by"`
		State     string `json:"state" enum:"running,succeeded,failed"`
		Why       string `json:"why,omitempty"` // it has failed
		StartedAt string `json:"startedAt"`
		EndedAt   string `json:"endedAt,omitempty"`
		// Output is the end of what it has written. Lists leave it out.
		Output string `json:"output,omitempty"`
	}
)

// Builds lists the last builds.
func (c *Client) Builds(ctx context.Context, q Query) (List[Build], error) {
	return list[Build](ctx, c, "builds", q)
}

// Build builds an image and returns its name with the digest. send must write the contents of the
// files with these indexes, one after the other. The build is stopped when ctx ends.
func (c *Client) Build(ctx context.Context, b NewBuild, send func(to io.Writer, files []int) error, output io.Writer) (string, error) {
	k := call{method: http.MethodPost, path: "/dcos/v1/builds", body: b}
	if c.dry != nil {
		return "", c.do(ctx, k, nil)
	}
	ctx, stop := context.WithCancelCause(ctx)
	var sending sync.WaitGroup
	defer func() { stop(nil); sending.Wait() }()
	frames := func(yield func(frame, error) bool) {
		if goOn, err := c.once(ctx, k, new(string), func(f frame) bool { return len(f.data) == 0 || yield(f, nil) }); goOn {
			yield(frame{}, err)
		}
	}
	for e, err := range decoded[BuildEvent](frames) {
		switch {
		case err != nil:
			return "", cmp.Or(context.Cause(ctx), err)
		case e.Problem != nil:
			return "", e.Problem.refusal(k)
		case e.Image != "":
			return e.Image, nil
		case len(e.Want) > 0:
			from, to := io.Pipe()
			sending.Go(func() {
				all := bufio.NewWriterSize(to, 64<<10)
				if err := cmp.Or(send(all, e.Want), all.Flush()); err != nil && !errors.Is(err, io.ErrClosedPipe) {
					stop(err)
				}
				to.Close()
			})
			sending.Go(func() {
				defer from.Close()
				// If this fails, the build does, and says why.
				_ = c.do(ctx, call{method: http.MethodPut, path: k.path + "/" + url.PathEscape(e.ID) + "/files", body: sized{from, -1}, header: map[string]string{"Content-Type": "application/octet-stream"}}, nil)
			})
		}
		_, _ = io.WriteString(output, e.Output) // the build does not depend on it
	}
	return "", dcos.ErrUnknown
}
