// Package rebuild writes the files of the first master of a cluster that comes back from its backups.
// It writes nothing before all checks have passed, and can be repeated after a crash.
package rebuild

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/backup"
	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/master/cluster/masterdir"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/data/coverage"
	"github.com/dcos-go/dcos/pkg/master/data/recovery"
	"github.com/dcos-go/dcos/pkg/peer/join"
	"github.com/dcos-go/dcos/pkg/state"
)

// Request says from which backups a cluster comes back.
type Request struct {
	Target backup.Place
	Key    crypt.RecoveryKey
	Backup string // "" for the newest
	// Secret gives the cluster its id and CA. Without one it keeps its own, unless it is a rehearsal.
	Secret            string
	Nodes             int
	Rehearsal, DryRun bool
}

// Master creates the first master of a cluster that has lost all its machines, and returns its state.
func Master(ctx context.Context, s *masterdir.Stopped, c config.Config, r Request) (none state.View, _ error) {
	t, writable := r.Target, c.SnapshotPaths
	if r.Rehearsal {
		writable = c.HostPaths // its masters write nothing
	}
	if err := cmp.Or(s.CheckVacant(), coverage.CheckDirectory(t.URL, c.HostPaths, writable)); err != nil {
		return none, err
	}
	saved, err := recovery.Load(ctx, t, r.Key, r.Backup)
	if err != nil {
		return none, err
	}
	o := recovery.Order{
		Recovery: dcos.Recovery{At: dcos.TimeOf(time.Now()), From: saved.URL, Backup: saved.Name, Rehearsal: r.Rehearsal, Awaits: r.Nodes, Notes: saved.Skipped},
		Target:   dcos.BackupPlace{URL: t.URL, Endpoint: t.Endpoint, Region: t.Region, CA: t.CA, Within: backups.Within(t.URL, c.HostPaths)},
		Then:     r.Backup != "", AccessKey: t.Key, Old: saved.Keys, Random: rand.Reader,
	}
	password, err := identify(&o, r.Secret)
	if err == nil {
		err = checkAlone(ctx, s, &o, saved.State.Store.View())
	}
	if err != nil {
		return none, err
	}
	o.AdminHash, o.Find = auth.HashPassword(password, []byte(rand.Text())[:auth.SaltSize]), recovery.Finder(ctx, o.New)
	v, err := recovery.Rebuild(saved.State.Store.View(), o)
	if err = cmp.Or(ctx.Err(), err); err != nil || r.DryRun {
		return v, err
	}
	if err := saved.Images(ctx, masterdir.Blobs(c.DataDir)); err != nil {
		return none, err
	}
	if err := datadir.Write(cmp.Or(c.AdminFile, filepath.Join(c.DataDir, "admin")), []byte(dcos.FirstAdmin+"\n"+password+"\n")); err != nil {
		return none, err
	}
	return v, found(ctx, s, v, saved.State.Term, o.New)
}

// identify gives an order the keys and tokens of the new cluster, and returns the first admin's password.
func identify(o *recovery.Order, secretText string) (password string, err error) {
	if secretText == "" {
		if o.New = o.Old.Newest(); o.Rehearsal {
			o.New, err = auth.NewBackdatedClusterKeys(join.NewUUID(), time.Now(), rand.Reader)
		}
		return strings.ToLower(rand.Text()), err
	}
	secret, err := auth.ParseClusterSecret(secretText)
	if err != nil {
		return "", err
	}
	logins, err := secret.Logins(rand.Reader)
	if err != nil {
		return "", err
	}
	o.Tokens = logins.Tokens
	o.New, err = secret.ClusterKeys()
	return secret.AdminPassword(), err
}

// checkAlone refuses to make a second cluster that passes for the first, or does its work.
func checkAlone(ctx context.Context, s *masterdir.Stopped, o *recovery.Order, old state.View) error {
	masters := slices.Collect(old.Masters())
	const advice = "write a list of machines with a new secret, by `dcos install init`"
	switch ca := auth.Fingerprint(o.New.CA.Cert()); {
	case o.Rehearsal && o.New.CA.Cluster() == o.Old.CA.Cluster():
		return fmt.Errorf("%w: a rehearsal must not have the secret of the real cluster: %s", dcos.ErrConflict, advice)
	case o.Rehearsal || len(masters) == 0:
		return nil
	case o.Old.Has(ca) && ca != auth.Fingerprint(o.Old.Newest().CA.Cert()):
		return fmt.Errorf("%w: a rotation of the keys has replaced this cluster secret: use the newest, or %s", dcos.ErrConflict, advice)
	}
	creds, expired := o.Old.Issue(dcos.MasterIdentity(o.Old.CA.Cluster(), masters[0].ID), nil, time.Now(), rand.Reader)
	if expired == nil {
		if alive := s.Answering(ctx, creds, masters); len(alive) > 0 {
			return fmt.Errorf("%w: the cluster still runs on %s: switch its machines off first, or add --rehearsal", dcos.ErrConflict, strings.Join(alive, ", "))
		}
	}
	return nil
}

// found writes the files of a master with a state.
func found(ctx context.Context, s *masterdir.Stopped, v state.View, term dcos.Term, keys *auth.ClusterKeys) error {
	var file bytes.Buffer
	if err := consensus.WriteSnapshot(&file, v, term, nil); err != nil {
		return err
	}
	b, errState := consensus.ReadSnapshot(&file)
	secrets, errKeys := auth.EncodeClusterKeys(keys)
	if err := cmp.Or(errState, errKeys); err != nil {
		return err
	}
	_, err := s.Restore(ctx, b, secrets)
	return err
}
