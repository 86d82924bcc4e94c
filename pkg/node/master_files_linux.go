package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// masterFiles is what a master keeps on disk, below DATA/master:
//
//	id             its raft member number
//	secrets        the cluster's secrets (auth.SaveClusterKeys)
//	credentials    its certificate (auth.SaveCredentials)
//	raft, snapshots the replicated log and state
//	use            the history of use (usage.Store)
//	level          the feature level of the replicated state (installer.LevelFile)
//	replaced       its number before `dcos master wipe`, until it is a member again
//	wiped          its log and snapshots from before, for as long
type masterFiles struct {
	dir     string
	id      dcos.MasterID
	held    atomic.Pointer[auth.ClusterKeys] // nil until loaded
	renewer *auth.Renewer
	log     journal.FS
	snaps   journal.FS
	joined  *auth.Joined // nil unless this start joined a cluster

	changing sync.Mutex                      // see changeKeys
	awaited  atomic.Pointer[<-chan struct{}] // see briefly
}

// secrets returns the cluster's secrets with the newest gossip keys.
func (m *masterFiles) secrets() *auth.ClusterKeys { return m.held.Load() }

func (m *masterFiles) cluster() string { return m.secrets().CA.Cluster() }

func (m *masterFiles) raft() consensus.Identity {
	return consensus.Identity{Cluster: m.cluster(), ID: m.id}
}

// openMaster reads the master's files. If there are none, it creates a cluster
// or joins one. Every step is durable before the next one and is skipped if it
// is already done, so that the next start completes what a crash interrupted.
func openMaster(ctx context.Context, c config.Config, dev bool, advertise string, log *slog.Logger) (*masterFiles, error) {
	m := &masterFiles{dir: filepath.Join(c.DataDir, "master")}
	if err := journal.MakeDir(m.dir, 0o700); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	raft, err := openDir(m.dir, "raft")
	if err != nil {
		return nil, err
	}
	snaps, err := openDir(m.dir, "snapshots")
	if err != nil {
		return nil, err
	}
	m.log, m.snaps = raft, snaps
	id, err := persistentID(filepath.Join(m.dir, "id"), "")
	if err != nil {
		return nil, err
	}
	if m.id, err = masterID(m.dir, id); err != nil {
		return nil, err
	}
	creds, err := m.load()
	old, wiped := m.replaced()
	if errors.Is(err, dcos.ErrNotFound) && m.secrets() != nil { // the certificate is missing: issue a new one
		id := m.id
		if wiped {
			id = old
		}
		if creds, err = m.issue(id, advertise); err == nil {
			err = auth.SaveCredentials(m.dir, creds)
		}
	}
	switch {
	case err == nil && wiped && old == m.id:
		err = permanent{fmt.Errorf("%w: wiping %s was interrupted: run `dcos master wipe` again", dcos.ErrConflict, m.dir)}
	case err == nil && wiped:
		creds, err = m.rejoin(ctx, c, old, creds, advertise, log)
	case err == nil:
		if of, _ := creds.Self.Master(); of != m.id { // the id file was missing or empty, and written again
			err = fmt.Errorf("%s does not match the certificate of master %s: %w; %s", filepath.Join(m.dir, "id"), hex(of), journal.ErrDamaged, consensus.Repair)
		}
	case !errors.Is(err, dcos.ErrNotFound):
		return nil, err
	case wiped:
		err = m.secretsLost()
	case len(c.Join) > 0:
		creds, err = m.join(ctx, c, advertise, log)
	case c.Bootstrap || dev:
		creds, err = m.createCluster(c, advertise)
	default:
		err = permanent{fmt.Errorf("%w: %s holds no master: start a new cluster with --bootstrap, or join one with --join ADDRESS and a token", dcos.ErrInvalid, m.dir)}
	}
	if err != nil {
		return nil, err
	}
	m.renewer = auth.NewRenewer(creds, m.dir, log)
	return m, nil
}

// load reads the secrets and the certificate. The secrets are written last, so
// if they exist, everything does.
func (m *masterFiles) load() (*link.Credentials, error) {
	secrets, err := auth.LoadClusterKeys(m.dir)
	if err != nil {
		return nil, err
	}
	m.held.Store(secrets)
	return auth.LoadCredentials(m.dir, dcos.RoleMaster)
}

// issue makes a certificate for the current or former id of this master.
func (m *masterFiles) issue(id dcos.MasterID, advertise string) (*link.Credentials, error) {
	creds, err := m.secrets().Issue(dcos.MasterIdentity(m.cluster(), id), hostsOf(advertise), time.Now(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("issue a certificate: %w", err)
	}
	return creds, nil
}

// newClusterKeys returns the secrets of a new cluster: those that follow from a secret that
// was chosen beforehand, or random ones.
func newClusterKeys(c config.Config) (*auth.ClusterKeys, error) {
	chosen, err := clusterSecret(c)
	if err != nil {
		return nil, err
	}
	if chosen != nil {
		return chosen.ClusterKeys()
	}
	cluster, err := newUUID()
	if err != nil {
		return nil, err
	}
	return auth.NewBackdatedClusterKeys(cluster, time.Now(), rand.Reader)
}

// createCluster makes a new cluster with this master as its only member.
func (m *masterFiles) createCluster(c config.Config, advertise string) (*link.Credentials, error) {
	secrets, err := newClusterKeys(c)
	if err != nil {
		return nil, fmt.Errorf("generate the cluster's secrets: %w", err)
	}
	cluster := secrets.CA.Cluster()
	creds, err := secrets.CA.Issue(dcos.MasterIdentity(cluster, m.id), hostsOf(advertise), time.Now(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("issue the first certificate: %w", err)
	}
	// A crash before SaveClusterKeys leaves the empty log of a cluster whose secrets
	// are lost.
	if err := m.clearUnusedLog(); err != nil {
		return nil, err
	}
	if err := consensus.Bootstrap(m.log, m.snaps, consensus.Identity{Cluster: cluster, ID: m.id}); err != nil {
		return nil, fmt.Errorf("create the log: %w", err)
	}
	if err := auth.SaveCredentials(m.dir, creds); err != nil {
		return nil, err
	}
	if err := auth.SaveClusterKeys(m.dir, secrets); err != nil {
		return nil, err
	}
	m.held.Store(secrets)
	return creds, nil
}

// clearUnusedLog empties a log that was created by a start which was
// interrupted before it had written its secrets. It refuses if a master has
// ever run with this log, since it may be the only copy of its cluster.
func (m *masterFiles) clearUnusedLog() error {
	names, err := m.log.List()
	if err != nil {
		return fmt.Errorf("list %s: %w", m.dir, err)
	}
	if slices.Contains(names, startsName) {
		return m.secretsLost()
	}
	for _, fs := range []journal.FS{m.log, m.snaps} {
		names, err := fs.List()
		if err != nil {
			return fmt.Errorf("list %s: %w", m.dir, err)
		}
		for _, name := range names {
			if err := fs.Remove(name); err != nil {
				return fmt.Errorf("remove %s: %w", name, err)
			}
		}
	}
	return nil
}

// startsName is the file next to the raft log in which consensus counts the
// starts of this member. It exists only if the log was used.
const startsName = "incarnation"

func (m *masterFiles) secretsLost() error {
	return permanent{fmt.Errorf("%w: %s belongs to a master, but its secrets.pem is gone: restore the file from a backup or copy it from another master of the cluster, see docs/ops/dead-disk.md", dcos.ErrConflict, m.dir)}
}

// join gets a certificate and the cluster's secrets from a master.
func (m *masterFiles) join(ctx context.Context, c config.Config, advertise string, log *slog.Logger) (*link.Credentials, error) {
	if err := m.clearUnusedLog(); err != nil {
		return nil, err
	}
	got, err := joinCluster(ctx, c, auth.Joining{
		Role: dcos.RoleMaster, ID: dcos.MasterIdentity("", m.id).ID, Hosts: hostsOf(advertise),
		Peer: hostPort(advertise, c.PeerPort), API: hostPort(advertise, c.APIPort),
		Build: config.Version, Level: config.FeatureLevel,
	}, log)
	if err != nil {
		return nil, err
	}
	if got.ClusterKeys == nil {
		return nil, fmt.Errorf("%w: the answer contains no secrets: join at a master that runs the cluster's version", dcos.ErrInvalid)
	}
	if err := saveJoinedMasters(c, got, hostPort(advertise, c.PeerPort)); err != nil {
		return nil, err
	}
	if err := consensus.Join(m.log, consensus.Identity{Cluster: got.ClusterKeys.CA.Cluster(), ID: m.id}); err != nil {
		return nil, fmt.Errorf("create an empty log: %w", err)
	}
	if err := auth.SaveCredentials(m.dir, got.Credentials); err != nil {
		return nil, err
	}
	if err := auth.SaveClusterKeys(m.dir, got.ClusterKeys); err != nil {
		return nil, err
	}
	m.joined = got
	m.held.Store(got.ClusterKeys)
	return got.Credentials, nil
}

// newUUID returns a random cluster id.
func newUUID() (string, error) {
	var b [16]byte
	if _, err := rand.Read(b[:]); err != nil {
		return "", fmt.Errorf("generate a cluster id: %w", err)
	}
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[0:4], b[4:6], b[6:8], b[8:10], b[10:16]), nil
}
