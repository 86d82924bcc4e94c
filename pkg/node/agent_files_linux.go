package node

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// agentFiles is what an agent keeps on disk, below DATA/agent:
//
//	id           its node id
//	seed         on a machine of a pool, the secret from which that id follows
//	credentials  its certificate (auth.SaveCredentials)
//	gossip       the gossip keys it got when it joined
//	checkpoint   the agent's journal
//	run, sandboxes, volumes, images  the data of packages container, sandbox and image
type agentFiles struct {
	dir     string
	id      dcos.NodeID
	cluster string
	gossip  [][]byte
	renewer *auth.Renewer
}

func (f *agentFiles) checkpoint() string { return filepath.Join(f.dir, "checkpoint") }

// openAgentFiles reads the agent's files. If there are none, it gets a
// certificate from the master in the same process, or joins a cluster.
func openAgentFiles(ctx context.Context, p *process, log *slog.Logger) (*agentFiles, error) {
	f := &agentFiles{dir: filepath.Join(p.c.DataDir, "agent")}
	if err := journal.MakeDir(f.dir, 0o700); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	id, err := persistentID(f.idFile(), "n-")
	if err != nil {
		return nil, err
	}
	f.id = dcos.NodeID(id)
	creds, err := auth.LoadCredentials(f.dir, dcos.RoleAgent)
	switch {
	case err == nil && p.master != nil && creds.Self.Cluster != p.master.files.cluster():
		err = fmt.Errorf("%w: %s belongs to cluster %s, but the master on this machine to %s: give each its own data directory (data_dir), or move the agent's elsewhere",
			dcos.ErrConflict, f.dir, creds.Self.Cluster, p.master.files.cluster())
	case err == nil:
		f.gossip, err = readKeys(f.keysFile())
	case !errors.Is(err, dcos.ErrNotFound):
	case p.master != nil:
		creds, err = f.issue(p.master.files)
	case len(p.c.Join) > 0:
		creds, err = f.join(ctx, p, log)
	default:
		err = fmt.Errorf("%w: this machine has not joined a cluster: start it with --join ADDRESS and a token", dcos.ErrInvalid)
	}
	if err != nil {
		return nil, err
	}
	f.cluster = creds.Self.Cluster
	f.renewer = auth.NewRenewer(creds, f.dir, log)
	return f, nil
}

func (f *agentFiles) idFile() string   { return filepath.Join(f.dir, "id") }
func (f *agentFiles) keysFile() string { return filepath.Join(f.dir, "gossip") }

// issue makes the agent's certificate with the CA of a master in the same
// process.
func (f *agentFiles) issue(m *masterFiles) (*link.Credentials, error) {
	creds, err := m.secrets().Issue(dcos.AgentIdentity(m.cluster(), f.id), nil, time.Now(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("issue the agent's certificate: %w", err)
	}
	if err := f.keep(m.secrets().Gossip); err != nil {
		return nil, err
	}
	return creds, auth.SaveCredentials(f.dir, creds)
}

// join gets a certificate from a master. The certificate is written last: it
// marks the machine as joined.
func (f *agentFiles) join(ctx context.Context, p *process, log *slog.Logger) (*link.Credentials, error) {
	seed, err := f.rentedID(p.c)
	if err != nil {
		return nil, err
	}
	got, err := joinCluster(ctx, p.c, auth.Joining{
		Role: dcos.RoleAgent, ID: string(f.id), Peer: hostPort(p.advertise, p.c.AgentPort), Build: config.Version, Level: config.FeatureLevel,
		Seed: seed, Instance: p.c.InstanceID,
	}, log)
	if err != nil {
		return nil, err
	}
	if err := saveJoinedMasters(p.c, got, ""); err != nil {
		return nil, err
	}
	if err := f.keep(got.Gossip); err != nil {
		return nil, err
	}
	return got.Credentials, auth.SaveCredentials(f.dir, got.Credentials)
}

// rentedID gives a machine that is to join with the token of a pool the id that such a token
// admits, and returns its seed. With another token it returns "".
func (f *agentFiles) rentedID(c config.Config) (string, error) {
	text, err := tokenText(c)
	if err != nil {
		return "", err
	}
	token, err := tokenFor(text, dcos.RoleAgent)
	if err != nil || !token.Rented() {
		return "", err
	}
	seed, err := persistentID(filepath.Join(f.dir, "seed"), "")
	if err != nil {
		return "", err
	}
	f.id = dcos.TransientID(seed)
	return seed, writeFile(f.idFile(), []byte(f.id+"\n"))
}

func (f *agentFiles) keep(keys [][]byte) error {
	f.gossip = keys
	var b strings.Builder
	for _, k := range keys {
		b.WriteString(base64.StdEncoding.EncodeToString(k) + "\n")
	}
	if saved, err := os.ReadFile(f.keysFile()); err == nil && string(saved) == b.String() {
		return nil // as at most starts, which then need no room on the disk
	}
	return writeFile(f.keysFile(), []byte(b.String()))
}

func readKeys(path string) ([][]byte, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read gossip keys: %w", err)
	}
	var keys [][]byte
	for _, line := range strings.Fields(string(b)) {
		k, err := base64.StdEncoding.DecodeString(line)
		if err != nil {
			return nil, fmt.Errorf("%w: %s is damaged: copy the file from another agent", dcos.ErrInvalid, path)
		}
		keys = append(keys, k)
	}
	return keys, nil
}
