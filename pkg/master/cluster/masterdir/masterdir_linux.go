// Package masterdir owns a master's files: it creates them for a new cluster or by a join, and wipes,
// recovers and restores those of a stopped master. After a crash at any step, the same call completes
// the work. It never runs raft.
package masterdir

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/machine/systemd"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/peer/join"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// Files is what a master keeps on disk, below DATA/master:
//
//	id             its raft member number
//	secrets        the cluster's secrets (auth.SaveClusterKeys)
//	credentials    its certificate (auth.SaveCredentials)
//	raft, snapshots the replicated log and state
//	use            the history of use (usage.Store)
//	level          the feature level of the replicated state (installer.LevelFile)
//	replaced       its number before `dcos master wipe`, until it is a member again
//	wiped          its log and snapshots from before, for as long
type Files struct {
	Dir       string
	ID        dcos.MasterID
	Renewer   *auth.Renewer
	Log       journal.FS
	Snapshots journal.FS
	Joined    *auth.Joined // nil unless this start joined a cluster

	held     atomic.Pointer[auth.ClusterKeys] // nil until loaded
	changing sync.Mutex                       // see ChangeKeys
	awaited  atomic.Pointer[<-chan struct{}]  // see briefly
}

// Keys returns the cluster's secrets with the newest gossip keys.
func (m *Files) Keys() *auth.ClusterKeys { return m.held.Load() }

// Cluster returns the cluster's id.
func (m *Files) Cluster() string { return m.Keys().CA.Cluster() }

// Identity returns who this master is to raft.
func (m *Files) Identity() consensus.Identity {
	return consensus.Identity{Cluster: m.Cluster(), ID: m.ID}
}

// Open reads the master's files. If there are none, it creates a cluster
// or joins one. Every step is durable before the next one and is skipped if it
// is already done, so that the next start completes what a crash interrupted.
func Open(ctx context.Context, c config.Config, dev bool, advertise string, log *slog.Logger) (*Files, error) {
	m := &Files{Dir: filepath.Join(c.DataDir, "master")}
	if err := journal.MakeDir(m.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	if err := m.openLog(); err != nil {
		return nil, err
	}
	if err := m.ensureID(); err != nil {
		return nil, err
	}
	creds, err := m.load()
	old, wiped := m.replaced()
	if errors.Is(err, dcos.ErrNotFound) && m.Keys() != nil { // the certificate is missing: issue a new one
		id := m.ID
		if wiped {
			id = old
		}
		if creds, err = m.Issue(id, advertise); err == nil {
			err = auth.SaveCredentials(m.Dir, creds)
		}
	}
	switch {
	case err == nil && wiped && old == m.ID:
		err = systemd.Permanent(fmt.Errorf("%w: wiping %s was interrupted: run `dcos master wipe` again", dcos.ErrConflict, m.Dir))
	case err == nil && wiped:
		creds, err = m.rejoin(ctx, c, old, creds, advertise, log)
	case err == nil:
		if of, _ := creds.Self.Master(); of != m.ID { // the id file was missing or empty, and written again
			err = fmt.Errorf("%s does not match the certificate of master %s: %w; %s", filepath.Join(m.Dir, "id"), Hex(of), journal.ErrDamaged, consensus.Repair)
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
		err = systemd.Permanent(fmt.Errorf("%w: %s holds no master: start a new cluster with --bootstrap, or join one with --join ADDRESS and a token", dcos.ErrInvalid, m.Dir))
	}
	if err != nil {
		return nil, err
	}
	m.Renewer = auth.NewRenewer(creds, m.Dir, log)
	return m, nil
}

// load reads the secrets and the certificate. The secrets are written last, so
// if they exist, everything does.
func (m *Files) load() (*link.Credentials, error) {
	secrets, err := auth.LoadClusterKeys(m.Dir)
	if err != nil {
		return nil, err
	}
	m.held.Store(secrets)
	return auth.LoadCredentials(m.Dir, dcos.RoleMaster)
}

// Issue makes a certificate for the current or former id of this master.
func (m *Files) Issue(id dcos.MasterID, advertise string) (*link.Credentials, error) {
	creds, err := m.Keys().Issue(dcos.MasterIdentity(m.Cluster(), id), link.HostsOf(advertise), time.Now(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("issue a certificate: %w", err)
	}
	return creds, nil
}

// newClusterKeys returns the secrets of a new cluster: those that follow from a secret that
// was chosen beforehand, or random ones.
func newClusterKeys(c config.Config) (*auth.ClusterKeys, error) {
	chosen, err := join.ClusterSecret(c)
	if err != nil {
		return nil, err
	}
	if chosen != nil {
		return chosen.ClusterKeys()
	}
	return auth.NewBackdatedClusterKeys(join.NewUUID(), time.Now(), rand.Reader)
}

// createCluster makes a new cluster with this master as its only member.
func (m *Files) createCluster(c config.Config, advertise string) (*link.Credentials, error) {
	secrets, err := newClusterKeys(c)
	if err != nil {
		return nil, fmt.Errorf("generate the cluster's secrets: %w", err)
	}
	cluster := secrets.CA.Cluster()
	creds, err := secrets.CA.Issue(dcos.MasterIdentity(cluster, m.ID), link.HostsOf(advertise), time.Now(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("issue the first certificate: %w", err)
	}
	// A crash before SaveClusterKeys leaves the empty log of a cluster whose secrets
	// are lost.
	if err := m.clearUnusedLog(); err != nil {
		return nil, err
	}
	if err := consensus.Bootstrap(m.Log, m.Snapshots, consensus.Identity{Cluster: cluster, ID: m.ID}); err != nil {
		return nil, fmt.Errorf("create the log: %w", err)
	}
	if err := auth.SaveCredentials(m.Dir, creds); err != nil {
		return nil, err
	}
	if err := auth.SaveClusterKeys(m.Dir, secrets); err != nil {
		return nil, err
	}
	m.held.Store(secrets)
	return creds, nil
}

// clearUnusedLog empties a log that was created by a start which was
// interrupted before it had written its secrets. It refuses if a master has
// ever run with this log, since it may be the only copy of its cluster.
func (m *Files) clearUnusedLog() error {
	names, err := m.Log.List()
	if err != nil {
		return fmt.Errorf("list %s: %w", m.Dir, err)
	}
	if slices.Contains(names, startsName) {
		return m.secretsLost()
	}
	return m.emptyLog()
}

// startsName is the file next to the raft log in which consensus counts the
// starts of this member. It exists only if the log was used.
const startsName = "incarnation"

func (m *Files) secretsLost() error {
	return systemd.Permanent(fmt.Errorf("%w: %s belongs to a master, but its secrets.pem is gone: restore the file from a backup or copy it from another master of the cluster, see docs/ops/dead-disk.md", dcos.ErrConflict, m.Dir))
}

// join gets a certificate and the cluster's secrets from a master.
func (m *Files) join(ctx context.Context, c config.Config, advertise string, log *slog.Logger) (*link.Credentials, error) {
	if err := m.clearUnusedLog(); err != nil {
		return nil, err
	}
	got, err := join.Cluster(ctx, c, auth.Joining{
		Role: dcos.RoleMaster, ID: dcos.MasterIdentity("", m.ID).ID, Hosts: link.HostsOf(advertise),
		Peer: link.HostPort(advertise, c.PeerPort), API: link.HostPort(advertise, c.APIPort),
		Build: config.Version, Level: config.FeatureLevel,
	}, log)
	if err != nil {
		return nil, err
	}
	if got.ClusterKeys == nil {
		return nil, fmt.Errorf("%w: the answer contains no secrets: join at a master that runs the cluster's version", dcos.ErrInvalid)
	}
	if err := join.SaveMasters(c, got, link.HostPort(advertise, c.PeerPort)); err != nil {
		return nil, err
	}
	if err := consensus.Join(m.Log, consensus.Identity{Cluster: got.ClusterKeys.CA.Cluster(), ID: m.ID}); err != nil {
		return nil, fmt.Errorf("create an empty log: %w", err)
	}
	if err := auth.SaveCredentials(m.Dir, got.Credentials); err != nil {
		return nil, err
	}
	if err := auth.SaveClusterKeys(m.Dir, got.ClusterKeys); err != nil {
		return nil, err
	}
	m.Joined = got
	m.held.Store(got.ClusterKeys)
	return got.Credentials, nil
}

func (m *Files) openLog() (err error) {
	if m.Log, err = datadir.OpenJournal(m.Dir, "raft"); err == nil {
		m.Snapshots, err = datadir.OpenJournal(m.Dir, "snapshots")
	}
	return err
}

// ensureID reads the master's id, or gives it one.
func (m *Files) ensureID() error {
	text, err := datadir.ID(filepath.Join(m.Dir, "id"), "")
	if err == nil {
		m.ID, err = masterID(m.Dir, text)
	}
	return err
}

// masterID parses the content of a master's id file.
func masterID(dir, text string) (dcos.MasterID, error) {
	n, err := strconv.ParseUint(strings.TrimSpace(text), 16, 64)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("%s does not contain a master's id: %w; %s", filepath.Join(dir, "id"), journal.ErrDamaged, consensus.Repair)
	}
	return dcos.MasterID(n), nil
}

// Hex returns a master's id as files and people see it.
func Hex(id dcos.MasterID) string { return fmt.Sprintf("%016x", uint64(id)) }

// Blobs returns where a master keeps the cluster's own images.
func Blobs(dataDir string) string { return filepath.Join(dataDir, "master", "blobs") }
