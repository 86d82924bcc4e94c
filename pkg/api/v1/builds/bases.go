package builds

import (
	"fmt"
	"io"
	"iter"
	"net/http"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/build"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/lazy"
)

var partOf = lazy.Regexp(`^(.+)/(manifests|blobs)/([^/]+)$`)

// serveBase answers BuildKit about a base image. The builder's agent asks other registries, since
// it has the mirrors, the logins and the way out.
func (b *building) serveBase(w http.ResponseWriter, r *http.Request, node *dcos.Node) {
	host, m := strings.Replace(r.PathValue("registry"), "_", ":", 1), partOf().FindStringSubmatch(r.PathValue("path"))
	if m == nil {
		http.NotFound(w, r)
		return
	} else if host == dcos.OwnRegistry {
		r.URL.Path = "/v2/" + m[0]
		b.ServeBuilder(w, r, b.image)
		return
	}
	q := dcos.TagLookup{Image: host + "/" + m[1] + ":" + m[3], Logins: string(b.order.Secrets[build.Logins].Value), Isolated: b.builder != dcos.ClusterBuilder}
	if dcos.ValidDigest(m[3]) {
		q.Image = host + "/" + m[1] + "@" + m[3]
	}
	p, err := b.ImagesOf(node).Part(r.Context(), blob.Want{TagLookup: q, Blob: m[2] == "blobs", Head: r.Method == http.MethodHead})
	if err != nil {
		if r.Context().Err() == nil { // BuildKit would report only the status
			b.noBase.CompareAndSwap(nil, new(fmt.Sprintf("base image %.300s: %v", q.Image, err)))
		}
		w.WriteHeader(http.StatusBadRequest) // after which it does not try again, as the agent has
		return
	}
	defer p.Body.Close()
	if p.Digest != "" {
		w.Header().Set("Content-Type", p.MediaType)
		w.Header().Set("Content-Length", strconv.FormatInt(p.Size, 10))
		w.Header().Set("Docker-Content-Digest", p.Digest)
	}
	if _, err := io.Copy(w, p.Body); err != nil && r.Method != http.MethodHead {
		panic(http.ErrAbortHandler) // or the body would seem complete
	}
}

// warnOfArch names the nodes that cannot run what is built on one of them.
func warnOfArch(to io.Writer, builder *dcos.Node, all iter.Seq[*dcos.Node]) {
	var others []string
	for n := range all {
		if n.State != dcos.NodeRemoved && n.Arch != "" && builder.Arch != "" && n.Arch != builder.Arch {
			others = append(others, n.Hostname)
		}
	}
	if others != nil {
		fmt.Fprintf(to, "Warning: the image is for %s, like the builder's node, and does not run on %s: give its apps a constraint, or choose the builder's node with its option node_attribute\n",
			builder.Arch, english.First(3, others))
	}
}
