package masterdir

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/machine/systemd"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/peer/join"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// MemberRoute is where a master forwards a join to the leader, and where a
// wiped master asks to become a member again.
const MemberRoute = "/dcos/v1/internal/masters"

// NewMember is a master that wants to become a member.
type NewMember struct {
	dcos.Master
	Replaces dcos.MasterID `json:",omitempty"` // its id before its data was wiped
}

// replacedFile holds the member number of a master whose log was wiped. The
// master must not vote under that number again, because it has forgotten its
// promises. It still has the cluster's secrets and its certificate, with which
// it asks the others to admit it under a new number in place of the old one.
const replacedFile = "replaced"

// replaced returns the number that this master had before it was wiped.
func (m *Files) replaced() (dcos.MasterID, bool) {
	words := datadir.Words(filepath.Join(m.Dir, replacedFile))
	if len(words) != 1 {
		return 0, false
	}
	n, err := strconv.ParseUint(words[0], 16, 64)
	return dcos.MasterID(n), err == nil
}

// rejoin makes a wiped master a member again. Every step can be repeated.
func (m *Files) rejoin(ctx context.Context, c config.Config, old dcos.MasterID, had *link.Credentials, advertise string, log *slog.Logger) (*link.Credentials, error) {
	err := consensus.Join(m.Log, m.Identity())
	if err != nil && !errors.Is(err, dcos.ErrConflict) { // a conflict means that an earlier start did it
		return nil, fmt.Errorf("create an empty log: %w", err)
	}
	creds, err := m.Issue(m.ID, advertise)
	if err != nil {
		return nil, err
	}
	host, err := os.Hostname()
	if c.NodeName != "" {
		host, err = c.NodeName, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the host name: %w", err)
	}
	want := NewMember{Replaces: old, Master: dcos.Master{
		ID: m.ID, Name: host, Peer: link.HostPort(advertise, c.PeerPort), API: link.HostPort(advertise, c.APIPort),
		Level: config.FeatureLevel, Version: config.Version,
	}}
	peers := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(join.Masters(c)))), func(p string) bool { return p == want.Peer })
	if len(peers) == 0 {
		return nil, fmt.Errorf("%w: no address of another master is known: set one with --join", dcos.ErrInvalid)
	}
	if err := requestRejoin(ctx, peers, []*link.Credentials{had, creds}, want, log); err != nil {
		return nil, err
	}
	if err := m.finishRejoin(creds); err != nil {
		return nil, err
	}
	log.Info("this master is a member again", "master", Hex(m.ID), "was", Hex(old))
	return creds, nil
}

// requestRejoin asks the masters in turn until one admits this one. It uses
// both the old and the new certificate, since which of them is a member's
// depends on how far an earlier attempt came. It gives up on a conflict.
func requestRejoin(ctx context.Context, peers []string, as []*link.Credentials, want NewMember, log *slog.Logger) error {
	for logged := false; ; {
		for _, addr := range peers {
			for _, creds := range as {
				err := rejoinAt(ctx, addr, creds, want)
				if err == nil {
					return nil
				}
				if ctx.Err() != nil {
					return ctx.Err()
				}
				if errors.Is(err, dcos.ErrConflict) {
					return systemd.Permanent(fmt.Errorf("rejoin at %s: %w", addr, err))
				}
				if !logged {
					log.Warn("cannot rejoin yet, still trying", "master", addr, "err", err)
					logged = true
				}
			}
		}
		if !sleep.For(ctx, join.Pause) {
			return ctx.Err()
		}
	}
}

func rejoinAt(ctx context.Context, addr string, creds *link.Credentials, want NewMember) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	peer := api.NewPeer(func(ctx context.Context) (net.Conn, error) {
		return link.Dial(ctx, addr, link.ProtoAPI, link.Config{Credentials: func() *link.Credentials { return creds }}, link.Expect{Role: dcos.RoleMaster})
	})
	defer peer.Close()
	return peer.Call(ctx, http.MethodPost, MemberRoute, want, nil)
}

// finishRejoin saves the new certificate and forgets the old number.
func (m *Files) finishRejoin(c *link.Credentials) error {
	if err := auth.SaveCredentials(m.Dir, c); err != nil {
		return err
	}
	return m.forgetWipe()
}
