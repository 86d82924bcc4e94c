package image

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"path"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// keepShared is how long a layer is also kept as it came, for other agents, if the disk has room.
	keepShared = 24 * time.Hour
	// peerTries is how many agents are asked for a layer. If none of them answers, none is asked for aloneFor.
	peerTries = 2
	aloneFor  = 10 * time.Minute
	// An agent waits for others as long as the layer takes at slowRate, in bytes a second, plus leastWait.
	slowRate  = 2 << 20
	leastWait = 30 * time.Second
)

// ticket returns what proves that the leader has sent an agent here for a layer.
func (s *Store) ticket(digest string) string {
	mac := hmac.New(sha256.New, []byte(s.ticketKey))
	mac.Write([]byte(digest))
	return hex.EncodeToString(mac.Sum(nil))
}

// ServeLayer answers another agent.
func (s *Store) ServeLayer(w http.ResponseWriter, r *http.Request) {
	if digest := path.Base(r.URL.Path); hmac.Equal([]byte(r.URL.Query().Get("ticket")), []byte(s.ticket(digest))) {
		s.shared.Send(w, r, digest)
	} else {
		http.NotFound(w, r)
	}
}

// forgetShared removes the layers that were kept for others for at least that long.
func (s *Store) forgetShared(age time.Duration) {
	_, _ = s.shared.Keep(context.Background(), blob.Order{Expire: age}) // an order without digests does not fail
}

// withPeers has unpack read a layer from another agent if it can, and otherwise from its registry.
func (s *Store) withPeers(ctx context.Context, in name.Repository, layer v1.Layer, unpack func(v1.Layer) error) error {
	digest, err := layer.Digest()
	size, sizeErr := layer.Size()
	// Each machine has its own registry on a loopback address.
	if err != nil || sizeErr != nil || s.conf.Leader == nil || loopback((&url.URL{Host: in.RegistryStr()}).Hostname()) || time.Now().Unix() < s.aloneUntil.Load() {
		return unpack(layer)
	}
	l := &sharedLayer{Layer: layer, store: s, id: blob.Layer{Repository: in.Name(), Digest: digest.String()}, size: size}
	for try, silent := 0, 0; try <= peerTries; try++ {
		leave, err := l.await(ctx)
		if err != nil {
			break
		}
		if try == peerTries {
			l.from = blob.Source{}
		}
		err = l.fetch(ctx, unpack, leave)
		if leave(); err == nil || l.from.Node == "" || ctx.Err() != nil || errors.Is(err, dcos.ErrExhausted) {
			return err
		}
		s.conf.Log.Info("another agent did not give a layer", "node", l.from.Node, "layer", l.id.Digest, "why", err)
		if errors.Is(err, blob.ErrSilent) {
			if silent++; silent == peerTries {
				s.aloneUntil.Store(time.Now().Add(aloneFor).Unix())
			}
		}
	}
	return unpack(layer)
}

// sharedLayer is a layer that comes from where the leader says, and is kept for others.
type sharedLayer struct {
	v1.Layer
	store *Store
	id    blob.Layer
	size  int64
	from  blob.Source
	open  func() (io.ReadCloser, error)
	kept  *blob.Writer // nil if the disk has no room
}

// await asks the leader for another source than the last. The turn lasts until leave is called.
func (l *sharedLayer) await(ctx context.Context) (leave func(), _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer time.AfterFunc(leastWait+time.Duration(l.size/slowRate)*time.Second, cancel).Stop()
	answer, err := l.store.conf.Leader.Do(ctx, http.MethodPost, "/turn"+l.id.Query("failed", string(l.from.Node)), nil)
	if err == nil {
		context.AfterFunc(ctx, func() { _ = answer.Close() })
		err = json.NewDecoder(io.LimitReader(answer, 1<<16)).Decode(&l.from)
	}
	if err != nil {
		cancel()
	}
	return cancel, err
}

// fetch unpacks the layer from its source, and then offers it.
func (l *sharedLayer) fetch(ctx context.Context, unpack func(v1.Layer) error, leave func()) error {
	s := l.store
	if l.open = l.Layer.Compressed; l.from.Node != "" {
		l.open = func() (io.ReadCloser, error) {
			return s.conf.Agent(l.from.Node, l.from.Addr).Do(ctx, http.MethodGet, "/layers/"+l.id.Digest+"?ticket="+url.QueryEscape(l.from.Ticket), nil)
		}
	}
	if l.kept = nil; s.shared.Fits(4*l.size) == nil { // its files come first
		l.kept, _ = s.shared.Create()
	}
	if l.kept != nil {
		defer l.kept.Discard()
	} else if l.from.Node == "" {
		leave() // this agent will have nothing to share
	}
	if err := unpack(l); err != nil {
		return err
	}
	if l.kept != nil && l.kept.Commit(l.id.Digest) == nil {
		if answer, err := s.conf.Leader.Do(ctx, http.MethodPost, "/offer"+l.id.Query("ticket", s.ticket(l.id.Digest)), nil); err == nil {
			_ = answer.Close() // it is empty
		}
	}
	return nil
}

// Compressed implements v1.Layer.
func (l *sharedLayer) Compressed() (io.ReadCloser, error) {
	from, err := l.open()
	if err != nil {
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{io.TeeReader(io.LimitReader(from, l.size+1), l), from}, nil
}

// Write keeps bytes for others. The pull does not depend on that.
func (l *sharedLayer) Write(p []byte) (int, error) {
	if l.kept != nil {
		if _, err := l.kept.Write(p); err != nil {
			l.kept.Discard()
			l.kept = nil
		}
	}
	return len(p), nil
}
