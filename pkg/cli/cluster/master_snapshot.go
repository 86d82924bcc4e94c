package cluster

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/state"
)

func snapshotSave(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "save FILE", Short: "Save the state of the cluster to a file", Args: cmdline.ExactArgs(1),
		Long: "Save the current state of the cluster to a file, while the cluster keeps running.\n\n" +
			"The file contains password hashes, so keep it safe. To restore it you also need the cluster's secrets, which\n" +
			"the API does not return: keep a copy of DATA_DIR/master/secrets.pem from one of the masters.",
		Example: "  dcos master snapshot save backup.snap",
	}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		index, err := saveSnapshot(ctx, e, api, args[0])
		if err != nil {
			return err
		}
		if err := inspectSnapshot(e, args[0], *asJSON); !errors.Is(err, state.ErrNewer) {
			return err
		}
		fmt.Fprintf(e.Err, "Saved %s; its checksum is right. To inspect or restore it, use the cluster's version of dcos.\n", cmdline.Printable(args[0]))
		if *asJSON {
			return cmdline.PrintJSON(e, map[string]uint64{"index": index})
		}
		return nil
	})
	return c
}

// saveSnapshot writes a snapshot to a file. The file appears under its name
// only when it is complete, checked and durable.
func saveSnapshot(ctx context.Context, e *cmdline.Env, api *client.Client, name string) (index uint64, err error) {
	part := name + ".part"
	f, err := os.OpenFile(part, os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return 0, cmdline.FileError(err)
	}
	defer func() {
		if err != nil {
			_ = os.Remove(part) // it may have been renamed
		}
	}()
	index, err = api.Snapshot(ctx, f)
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err == nil {
		_, err = consensus.ReadSnapshot(f)
	}
	if err == nil || errors.Is(err, state.ErrNewer) {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return 0, fmt.Errorf("save snapshot: %w", err)
	}
	if err := keepOther(e, name, part); err != nil {
		return 0, err
	}
	if err := os.Rename(part, name); err != nil {
		return 0, err
	}
	dir, err := os.Open(filepath.Dir(name))
	if err != nil {
		return 0, err
	}
	_ = dir.Sync() // not supported on every system
	return index, dir.Close()
}

// snapshotInfo is the output of `snapshot inspect --json`.
type snapshotInfo struct {
	Cluster string         `json:"cluster_id"`
	Name    string         `json:"name"`
	Index   uint64         `json:"index"`
	Term    uint64         `json:"term"`
	Level   uint64         `json:"feature_level"`
	Time    string         `json:"time"`
	Voters  []string       `json:"voters"`
	Rows    map[string]int `json:"rows"`
	Hash    string         `json:"state_hash"`
	Bytes   int64          `json:"bytes"`
	SHA256  string         `json:"sha256"`
}

func snapshotInspect(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "inspect FILE", Short: "Verify a snapshot file and show what it contains; needs no cluster", Args: cmdline.ExactArgs(1),
		Example: "  dcos master snapshot inspect backup.snap\n  dcos master snapshot inspect /var/lib/dcos/master/snapshots/0000000000000001.snap",
	}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = func(_ *cobra.Command, args []string) error { return inspectSnapshot(e, args[0], *asJSON) }
	return c
}

// openSnapshot reads and verifies a snapshot file. It returns the file's
// SHA-256 and size too.
func openSnapshot(name string) (b *consensus.Backup, sum string, size int64, err error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, "", 0, cmdline.FileError(err)
	}
	defer f.Close()
	h := sha256.New()
	if b, err = consensus.ReadSnapshot(io.TeeReader(f, h)); err == nil {
		size, err = f.Seek(0, io.SeekCurrent)
	}
	if errors.Is(err, state.ErrNewer) {
		return nil, "", 0, fmt.Errorf("%s: %w", name, err)
	}
	if err != nil {
		return nil, "", 0, badSnapshot(fmt.Errorf("%s: %w", name, err))
	}
	if st, serr := f.Stat(); serr == nil && st.Size() != size {
		return nil, "", 0, badSnapshot(fmt.Errorf("%s: %w: %d bytes after the end of the snapshot", name, dcos.ErrInvalid, st.Size()-size))
	}
	return b, hex.EncodeToString(h.Sum(nil)), size, nil
}

// badSnapshot adds to err what to do about a damaged snapshot.
func badSnapshot(err error) error {
	return cmdline.Explanation{What: err.Error(), Next: "use another copy of this snapshot or an earlier one; if the cluster is running, save a new one: dcos master snapshot save FILE", Err: err}
}

func inspectSnapshot(e *cmdline.Env, name string, asJSON bool) error {
	b, sum, size, err := openSnapshot(name)
	if err != nil {
		return err
	}
	v := b.Store.View()
	info, _ := v.Cluster()
	out := snapshotInfo{
		Cluster: info.ID, Name: info.Name, Index: uint64(b.Index), Term: uint64(b.Term), Level: info.Level, Time: v.Time().String(),
		Rows: map[string]int{}, Hash: fmt.Sprintf("%016x", v.Hash()), Bytes: size, SHA256: sum, Voters: []string{},
	}
	for _, id := range b.Voters {
		out.Voters = append(out.Voters, fmt.Sprintf("%016x", uint64(id)))
	}
	for range v.Masters() {
		out.Rows["masters"]++
	}
	for range v.Nodes() {
		out.Rows["nodes"]++
	}
	for range v.Apps() {
		out.Rows["apps"]++
	}
	for range v.Tasks() {
		out.Rows["tasks"]++
	}
	for range v.Packages() {
		out.Rows["packages"]++
	}
	for range v.Users() {
		out.Rows["users"]++
	}
	if asJSON {
		return cmdline.PrintJSON(e, out)
	}
	t := cmdline.NewTable("WHAT", "IS")
	t.Add("cluster", out.Cluster+" ("+out.Name+")")
	t.Add("time", out.Time)
	t.Add("index, term", fmt.Sprintf("%d, %d", out.Index, out.Term))
	t.Add("feature level", strconv.FormatUint(out.Level, 10))
	for _, k := range []string{"masters", "nodes", "apps", "tasks", "packages", "users"} {
		t.Add(k, strconv.Itoa(out.Rows[k]))
	}
	t.Add("bytes", strconv.FormatInt(out.Bytes, 10))
	t.Add("SHA-256", out.SHA256)
	return t.Write(e, "")
}
