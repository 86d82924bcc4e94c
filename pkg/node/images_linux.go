package node

import (
	"context"
	"net"
	"net/http"
	"path/filepath"
	"syscall"

	"github.com/dcos-go/dcos/pkg/agent/image"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/registry"
	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/masterdir"
	"github.com/dcos-go/dcos/pkg/master/workloads/images"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

const maxBlobReserve = 6 << 30

// blobReserve returns what blobs leave free on the disk. It is more than that at which an agent
// ends tasks, or a master refuses changes.
func (p *process) blobReserve() uint64 {
	var disk syscall.Statfs_t
	_ = syscall.Statfs(p.c.DataDir, &disk) // writes ask again, and then fail
	return min(maxBlobReserve, disk.Blocks*uint64(disk.Bsize)/8) + uint64(p.c.DiskReserveMB)<<20
}

// toAgent returns the way to another machine's layers and blobs.
func toAgent(c link.Config, id dcos.NodeID, addr string) blob.Remote {
	return func(ctx context.Context) (net.Conn, error) {
		return forBlobs(link.Dial(ctx, addr, link.ProtoImages, c, link.Expect{Role: dcos.RoleAgent, ID: string(id)}))
	}
}

func (m *master) imagesOf(n *dcos.Node) blob.Remote { return toAgent(m.member.Link(), n.ID, n.Addr) }

func forBlobs(c net.Conn, err error) (net.Conn, error) {
	if l, ok := c.(*link.Conn); ok && err == nil {
		l.AllowSlowReader(blob.Stall)
	}
	return c, err
}

// serveImages returns the part that answers masters and agents about images.
func (p *process) serveImages(name string, l *link.Listener, masters http.Handler, agents func(http.ResponseWriter, *http.Request, dcos.NodeID)) part {
	h := func(w http.ResponseWriter, r *http.Request) {
		c, _ := api.ConnOf(r.Context()).(*link.Conn) // l has no others
		if c.AllowSlowReader(blob.Stall); c.Peer.Role == dcos.RoleMaster {
			masters.ServeHTTP(w, r)
		} else {
			agents(w, r, dcos.NodeID(c.Peer.ID))
		}
	}
	return part{name, func(ctx context.Context) error {
		return api.Serve(ctx, peerListener(ctx, l, link.ProtoImages), http.HandlerFunc(h), false, p.log)
	}}
}

func (m *master) newRegistry(st api.State) *registry.Server {
	own := &blob.Store{Dir: masterdir.Blobs(m.c.DataDir), Reserve: m.blobReserve()}
	return &registry.Server{State: st, Log: m.log, Copies: &images.Copies{Self: m.files.ID, Own: own, Reach: func(h images.Holder) images.Disk {
		if n, ok := m.raft.View().Node(h.Node); ok {
			return m.imagesOf(n)
		}
		return blob.Remote(func(ctx context.Context) (net.Conn, error) {
			return forBlobs(m.member.DialMaster(ctx, h.Master, link.ProtoImages))
		})
	}}}
}

func (a *localAgent) serveLayers(isolated *image.Isolated) part {
	masters := (&blob.Store{Dir: filepath.Join(a.files.Dir, "blobs"), Reserve: a.blobReserve()}).Routes()
	masters.Handle("POST /tag", blob.Answer(isolated.LookUp))
	masters.Handle("POST /part", blob.AnswerPart(isolated.Part))
	return a.serveImages("layers for other machines", a.listener, masters, func(w http.ResponseWriter, r *http.Request, _ dcos.NodeID) { a.images.ServeLayer(w, r) })
}
