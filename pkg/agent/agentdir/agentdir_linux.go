// Package agentdir owns the files that make an agent the node it is: its id, certificate, gossip keys
// and checkpoint. A join that a crash has interrupted is repeated. It does not read the checkpoint's
// records.
package agentdir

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
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/peer/join"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// Files is what an agent keeps on disk, below DATA/agent:
//
//	id           its node id
//	seed         on a machine of a pool, the secret from which that id follows
//	credentials  its certificate (auth.SaveCredentials)
//	gossip       the gossip keys it got when it joined
//	checkpoint   the agent's journal
//	run, sandboxes, volumes, images  the data of packages container, sandbox and image
type Files struct {
	Dir     string
	ID      dcos.NodeID
	Cluster string
	Gossip  [][]byte
	Renewer *auth.Renewer
}

// CheckpointDir returns the directory of the agent's journal.
func (f *Files) CheckpointDir() string { return filepath.Join(f.Dir, "checkpoint") }

// Open reads the agent's files. If there are none, it gets a
// certificate from local, the keys of a master in the same process. If that is nil, it joins a cluster.
func Open(ctx context.Context, c config.Config, advertise string, local *auth.ClusterKeys, log *slog.Logger) (*Files, error) {
	f := &Files{Dir: filepath.Join(c.DataDir, "agent")}
	if err := journal.MakeDir(f.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	id, err := datadir.ID(f.idFile(), "n-")
	if err != nil {
		return nil, err
	}
	f.ID = dcos.NodeID(id)
	creds, err := auth.LoadCredentials(f.Dir, dcos.RoleAgent)
	switch {
	case err == nil && local != nil && creds.Self.Cluster != local.CA.Cluster():
		err = fmt.Errorf("%w: %s belongs to cluster %s, but the master on this machine to %s: give each its own data directory (data_dir), or move the agent's elsewhere",
			dcos.ErrConflict, f.Dir, creds.Self.Cluster, local.CA.Cluster())
	case err == nil:
		f.Gossip, err = readKeys(f.keysFile())
	case !errors.Is(err, dcos.ErrNotFound):
	case local != nil:
		creds, err = f.Issue(local)
	case len(c.Join) > 0:
		creds, err = f.join(ctx, c, advertise, log)
	default:
		err = fmt.Errorf("%w: this machine has not joined a cluster: start it with --join ADDRESS and a token", dcos.ErrInvalid)
	}
	if err != nil {
		return nil, err
	}
	f.Cluster = creds.Self.Cluster
	f.Renewer = auth.NewRenewer(creds, f.Dir, log)
	return f, nil
}

func (f *Files) idFile() string   { return filepath.Join(f.Dir, "id") }
func (f *Files) keysFile() string { return filepath.Join(f.Dir, "gossip") }

// Issue makes the agent's certificate with the CA of a master in the same
// process.
func (f *Files) Issue(keys *auth.ClusterKeys) (*link.Credentials, error) {
	creds, err := keys.Issue(dcos.AgentIdentity(keys.CA.Cluster(), f.ID), nil, time.Now(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("issue the agent's certificate: %w", err)
	}
	if err := f.SaveGossip(keys.Gossip); err != nil {
		return nil, err
	}
	return creds, auth.SaveCredentials(f.Dir, creds)
}

// join gets a certificate from a master. The certificate is written last: it
// marks the machine as joined.
func (f *Files) join(ctx context.Context, c config.Config, advertise string, log *slog.Logger) (*link.Credentials, error) {
	seed, err := f.rentedID(c)
	if err != nil {
		return nil, err
	}
	got, err := join.Cluster(ctx, c, auth.Joining{
		Role: dcos.RoleAgent, ID: string(f.ID), Peer: link.HostPort(advertise, c.AgentPort), Build: config.Version, Level: config.FeatureLevel,
		Seed: seed, Instance: c.InstanceID,
	}, log)
	if err != nil {
		return nil, err
	}
	if err := join.SaveMasters(c, got, ""); err != nil {
		return nil, err
	}
	if err := f.SaveGossip(got.Gossip); err != nil {
		return nil, err
	}
	return got.Credentials, auth.SaveCredentials(f.Dir, got.Credentials)
}

// rentedID gives a machine that is to join with the token of a pool the id that such a token
// admits, and returns its seed. With another token it returns "".
func (f *Files) rentedID(c config.Config) (string, error) {
	token, err := join.Token(c, dcos.RoleAgent)
	if err != nil || !token.Rented() {
		return "", err
	}
	seed, err := datadir.ID(filepath.Join(f.Dir, "seed"), "")
	if err != nil {
		return "", err
	}
	f.ID = dcos.TransientID(seed)
	return seed, datadir.Write(f.idFile(), []byte(f.ID+"\n"))
}

// SaveGossip stores the gossip keys for the next start.
func (f *Files) SaveGossip(keys [][]byte) error {
	f.Gossip = keys
	var b strings.Builder
	for _, k := range keys {
		b.WriteString(base64.StdEncoding.EncodeToString(k) + "\n")
	}
	if saved, err := os.ReadFile(f.keysFile()); err == nil && string(saved) == b.String() {
		return nil // as at most starts, which then need no room on the disk
	}
	return datadir.Write(f.keysFile(), []byte(b.String()))
}

func readKeys(path string) ([][]byte, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read gossip keys: %w", err)
	}
	var keys [][]byte
	for line := range strings.FieldsSeq(string(b)) {
		k, err := base64.StdEncoding.DecodeString(line)
		if err != nil {
			return nil, fmt.Errorf("%w: %s is damaged: copy the file from another agent", dcos.ErrInvalid, path)
		}
		keys = append(keys, k)
	}
	return keys, nil
}

// Checkpoint is the agent's open journal.
type Checkpoint struct {
	*journal.Journal
	ID      string
	Records [][]byte // what it held when it was opened
}

// OpenCheckpoint opens the agent's journal. An empty journal gets a new id,
// which is part of the boot nonce: a node that lost its checkpoint must not be
// taken for the node it was before.
func (f *Files) OpenCheckpoint() (c Checkpoint, err error) {
	dir, err := datadir.OpenJournal(f.Dir, "checkpoint")
	if err != nil {
		return c, err
	}
	path := f.CheckpointDir()
	c.Journal, c.Records, err = journal.Open(dir.WithRoomAhead(), journal.Options{
		Repair: fmt.Sprintf("to continue without it, which ends this node's tasks: systemctl stop dcos; mv %s %s.damaged && systemctl start dcos", path, path),
	})
	if err != nil {
		return c, fmt.Errorf("open the agent's checkpoint in %s: %w", path, err)
	}
	idFile := filepath.Join(f.Dir, "checkpoint-id")
	if len(c.Records) == 0 {
		if err := os.Remove(idFile); err != nil && !os.IsNotExist(err) {
			return Checkpoint{}, errors.Join(fmt.Errorf("renew the checkpoint's id: %w", err), c.Close())
		}
	}
	if c.ID, err = datadir.ID(idFile, ""); err != nil {
		return Checkpoint{}, errors.Join(err, c.Close())
	}
	return c, nil
}

// CheckExpiry returns an error if the agent in a data directory needs a join token to get a
// certificate again.
func CheckExpiry(dataDir string) error {
	if c, err := auth.LoadCredentials(filepath.Join(dataDir, "agent"), dcos.RoleAgent); err == nil {
		return auth.CheckExpiry(c, time.Now())
	}
	return nil
}
