package cluster

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/state"
)

// keepOther moves a file out of the way of the new snapshot in part, unless it is empty or
// an earlier snapshot of the same cluster. The backup of a lost cluster must outlast a
// script that saves its empty successor.
func keepOther(e *cmdline.Env, name, part string) error {
	info, err := os.Stat(name)
	switch {
	case err != nil: // if it is not just missing, the rename says so
		return nil
	case !info.Mode().IsRegular():
		return cmdline.Usagef("%s is not a regular file: name a file for the snapshot", name)
	case info.Size() == 0 || supersedes(part, name):
		return nil
	}
	kept := name + ".kept-" + strings.ToLower(rand.Text()[:8])
	if err := os.Rename(name, kept); err != nil {
		return cmdline.FileError(err)
	}
	fmt.Fprintf(e.Err, "%s was not an earlier snapshot of this cluster, and is now %s\n", cmdline.Printable(name), cmdline.Printable(kept))
	return nil
}

func supersedes(fresh, old string) bool {
	was, _, _, oldErr := openSnapshot(old)
	now, _, _, err := openSnapshot(fresh)
	if oldErr != nil || err != nil {
		return errors.Is(oldErr, state.ErrNewer) && errors.Is(err, state.ErrNewer) // this version cannot tell
	}
	cluster, _ := now.Store.View().Cluster()
	return was.CheckCluster(cluster.ID) == nil && was.Index <= now.Index
}
