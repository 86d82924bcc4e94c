//go:build cgo

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/backup"
	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/master/cluster/masterdir"
	"github.com/dcos-go/dcos/pkg/master/data/recovery"
)

// restoreState writes the files of the first master of a restored cluster.
func restoreState(ctx context.Context, e *cmdline.Env, o restoreOrder) (none client.Recovery, _ error) {
	set, err := parseSet(o.Set)
	if err != nil {
		return none, err
	}
	text, err := json.Marshal(set)
	if err != nil {
		return none, err
	}
	conf, err := config.Load("master", text, nil, nil)
	if err != nil {
		return none, err
	}
	t := o.Target
	want := rebuild.Request{
		Target: backup.Place{URL: strings.TrimRight(t.URL, "/"), Endpoint: t.Endpoint, Region: t.Region, CA: t.CA, Key: []byte(o.AccessKey)},
		Backup: o.Backup, Secret: o.Secret, Nodes: o.Nodes, Rehearsal: o.Rehearsal, DryRun: o.DryRun,
	}
	if want.Key, err = crypt.ParseRecoveryKey(o.RecoveryKey); err != nil {
		return none, err
	}
	s, err := masterdir.OpenStopped(conf, slog.New(slog.NewTextHandler(e.Err, &slog.HandlerOptions{Level: slog.LevelError})))
	if err != nil {
		return none, err
	}
	defer s.Close()
	v, err := rebuild.Master(ctx, s, conf, want)
	if err != nil {
		return none, err
	}
	return recovery.Describe(v), nil
}

// restoreLocal makes this machine the first master of a restored cluster. A second run goes on where the first has ended.
func restoreLocal(ctx context.Context, e *cmdline.Env, in *installing) error {
	o, p, order := &in.options, installer.DefaultPaths(), in.restore.restoreOrder
	if err := readToken(e, o, in.tokenFile); err != nil {
		return err
	}
	if o.Role == installer.RoleAgent || len(o.Join) > 0 || o.NoStart || in.back || o.Token != "" && !auth.IsClusterSecret(o.Token) {
		return cmdline.Usagef("--restore is for the first master, and cannot be combined with --role agent, --join, a join token, --no-start or --back")
	}
	order.Secret, order.Set, order.DryRun, o.Token, in.tokenFile = o.Token, in.set, o.DryRun, "", ""
	if !installer.Joined(p) {
		var said strings.Builder
		check, quiet := *in, *e
		check.options.DryRun, check.json, quiet.Err = true, false, &said
		err := installLocal(ctx, &quiet, &check)
		if err != nil {
			fmt.Fprint(e.Err, said.String())
			return err
		}
		if in.restore.planned, err = restoreState(ctx, e, order); err != nil {
			return err
		}
	}
	if err := installLocal(ctx, e, in); err != nil {
		return err
	}
	return in.finishRestore(ctx, e, func() (*client.Client, error) { return localAdmin(ctx, p) })
}
