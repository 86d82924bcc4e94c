package installer

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// joinedName is the file that the unit creates once dcos has started. It is beside the
// configuration, so that it is there when the disk with the data is not.
const joinedName = "joined"

func (p Paths) joinedFile() string { return filepath.Join(p.ConfigDir, joinedName) }

func exists(path ...string) bool {
	_, err := os.Stat(filepath.Join(path...))
	return !errors.Is(err, fs.ErrNotExist)
}

// CheckData returns dcos.ErrConflict if the machine has run as part of a cluster, and the
// data of its master, or else of its agent, is not there. Such a machine must not found a
// cluster: its disk may only be late.
func CheckData(p Paths, master bool) error {
	there := exists(p.DataDir, "agent", "id")
	if master {
		there = exists(p.DataDir, "master", "secrets.pem") || exists(p.DataDir, "master", "raft", "incarnation") // a log that has run
	}
	if there || !exists(p.joinedFile()) || !exists(p.ConfigDir, "config.yaml") {
		return nil
	}
	return fmt.Errorf("%w: this machine has belonged to a cluster, but its data is not in %s: mount its disk. If the data is lost, "+
		"install the machine with --join and a token, or restore a snapshot (docs/ops/restore.md); to start a new, empty cluster, delete %s",
		dcos.ErrConflict, p.DataDir, p.joinedFile())
}

// checkData returns an error if an installation would start without the machine's data.
// conf is its current configuration.
func (o Options) checkData(p Paths, conf []byte) error {
	have, _ := config.Settings(conf) // configFile reports errors
	if dir, ok := have["data_dir"].(string); ok && resolve(dir) != resolve(p.DataDir) && Joined(Paths{DataDir: dir}) {
		return fmt.Errorf("%w: this machine keeps its data in %s (data_dir), but install uses %s and would start empty: stop dcos, and make %[3]s a link to %[2]s",
			dcos.ErrConflict, dir, p.DataDir)
	}
	if len(o.Join) > 0 {
		return nil
	}
	return CheckData(p, installedAs(p, conf) != RoleAgent)
}

// resolve returns a path without links, as far as it exists.
func resolve(path string) string {
	if to, err := filepath.EvalSymlinks(path); err == nil {
		return to
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(resolve(parent), filepath.Base(path))
	}
	return path
}

// disks returns the paths whose mounts the unit waits for, in its syntax. systemd includes
// the mounts above them, but does not follow links.
func (o Options) disks(p Paths) string {
	var out []string
	for _, dir := range []string{"master/raft", "agent/volumes"} {
		path := filepath.Join(p.DataDir, dir)
		out = append(out, path)
		if !o.forPackage && resolve(path) != path {
			out = append(out, strconv.Quote(strings.ReplaceAll(resolve(path), "%", "%%")))
		}
	}
	return strings.Join(out, " ")
}
