package node

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/dcos-go/dcos/pkg/agent/mounter"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/facts"
)

// openMounter completes c with an agent's directories. Mount points lie outside its data directory,
// so that whoever deletes that does not reach into a volume.
func openMounter(dataDir string, c mounter.Config) (_ *mounter.Mounter, err error) {
	c.Records, c.Points = filepath.Join(dataDir, "agent", "mounts"), "/run/dcos-mounts-"+string(c.Node)
	if dir := os.Getenv("XDG_RUNTIME_DIR"); dir != "" && os.Geteuid() != 0 {
		c.Points = filepath.Join(dir, filepath.Base(c.Points))
	}
	if c.Boot, err = facts.BootNonce(); err != nil {
		return nil, err
	}
	return mounter.Open(c)
}

// offerDrivers adds the drivers of network volumes to the node, and returns their mounter.
func (a *localAgent) offerDrivers() (*mounter.Mounter, error) {
	drivers, _ := a.c.Drivers() // the configuration was checked
	for _, d := range drivers {
		a.node.Drivers = append(a.node.Drivers, d.Offer())
	}
	return openMounter(a.c.DataDir, mounter.Config{Node: a.node.ID, Drivers: drivers, Shelter: a.runtime.Shelter, Log: a.log})
}

// purgeMounts unmounts the network volumes of an agent whose tasks have ended.
func purgeMounts(ctx context.Context, dataDir string, id dcos.NodeID) error {
	m, err := openMounter(dataDir, mounter.Config{Node: id, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	return m.Purge(ctx)
}
