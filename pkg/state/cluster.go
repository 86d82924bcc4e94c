package state

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// TableCluster holds the cluster.
const TableCluster Table = 1

var clusterObject = object{
	rows: rowKind{
		table: TableCluster, name: "cluster",
		count: func(t *tables) int {
			if t.cluster.ID == "" {
				return 0
			}
			return 1
		},
		scan: func(t *tables, yield func(string, any) bool) {
			if t.cluster.ID != "" {
				yield("", &t.cluster)
			}
		},
		read: func(t *tables, _ string, body []byte) (any, error) {
			row, err := decodeRow[dcos.ClusterInfo](body)
			if err != nil {
				return nil, err
			}
			if row.ID == "" || t.cluster.ID != "" {
				return nil, fmt.Errorf("expected one row, with an id")
			}
			t.cluster = *row
			return row, nil
		},
	},
	commands: []*command{
		define(1, "init-cluster", (*txn).initCluster, nil),
		define(2, "raise-level", (*txn).raiseLevel, func(c RaiseLevel) string { return fmt.Sprint(c.Level) }),
		define(40, "put-gossip", (*txn).putGossip, func(c PutGossip) string { return c.Ring.Step.String() }).since(2),
	},
}

// InitCluster creates the cluster. It is the first command of a log and fails
// with dcos.ErrConflict later.
type InitCluster struct {
	Info dcos.ClusterInfo `cbor:"1,keyasint"`
}

// RaiseLevel raises the feature level, which never goes down. It is refused if
// a master does not support the new level.
type RaiseLevel struct {
	Level uint64 `cbor:"1,keyasint"`
}

// PutGossip records a step of a change of the gossip keys. Its serial must be
// the next one, so that only one of two leaders can continue the change.
type PutGossip struct {
	Ring dcos.GossipRing `cbor:"1,keyasint"`
}

func (InitCluster) isCommand() {}
func (RaiseLevel) isCommand()  {}
func (PutGossip) isCommand()   {}

// Cluster returns what is known about the cluster. The second result is false
// before InitCluster.
func (v View) Cluster() (dcos.ClusterInfo, bool) { return v.t.cluster, v.t.cluster.ID != "" }

func (x *txn) setCluster(info dcos.ClusterInfo) {
	var before any
	if x.t.cluster.ID != "" {
		old := x.t.cluster
		before = &old
	}
	x.t.cluster = info
	x.recordChange(TableCluster, "", before, &info)
	x.settleVIPs() // they depend on the level and the ranges
}

func (x *txn) initCluster(c InitCluster) error {
	info := c.Info
	switch {
	case x.t.cluster.ID != "":
		return fmt.Errorf("%w: the cluster exists already, its id is %s", dcos.ErrConflict, x.t.cluster.ID)
	case info.ID == "" || len(info.ID) > dcos.MaxName || len(info.Name) > dcos.MaxName:
		return fmt.Errorf("%w: a cluster needs an id, and id and name of at most %d bytes", dcos.ErrInvalid, dcos.MaxName)
	}
	info.Level = max(info.Level, 1)
	if err := checkLevel(info.Level); err != nil {
		x.fatal = err
		return err
	}
	info.CreatedAt = x.t.time
	x.setCluster(info)
	return nil
}

// raiseLevel stops the process if this build does not support the new level.
// That can happen to a master that has never reported its level.
func (x *txn) raiseLevel(c RaiseLevel) error {
	info := x.t.cluster
	switch {
	case info.ID == "":
		return fmt.Errorf("%w: there is no cluster yet", dcos.ErrConflict)
	case c.Level < info.Level:
		return fmt.Errorf("%w: the feature level is %d and never goes down", dcos.ErrConflict, info.Level)
	case c.Level == info.Level:
		return nil
	}
	for m := range masterRows.in(x.t).All() {
		if m.Level < c.Level {
			return fmt.Errorf("%w: master %s supports feature level %d, not %d: upgrade it first", dcos.ErrConflict, m.Name, m.Level, c.Level)
		}
	}
	if err := checkLevel(c.Level); err != nil {
		x.fatal = err
		return err
	}
	if info.Level < traffic.Level && c.Level >= traffic.Level {
		x.spareOwnBalancer()
	}
	info.Level = c.Level
	x.setCluster(info)
	x.raiseFloor(x.t.time) // below level 2, removed apps left no floor
	return nil
}

func (x *txn) putGossip(c PutGossip) error {
	info, ring := x.t.cluster, c.Ring
	var serial uint64
	if info.Gossip != nil {
		serial = info.Gossip.Serial
	}
	switch {
	case info.ID == "":
		return fmt.Errorf("%w: there is no cluster yet", dcos.ErrConflict)
	case ring.Serial != serial+1:
		return fmt.Errorf("%w: the gossip keys have changed since then: number %d is next, got %d", dcos.ErrConflict, serial+1, ring.Serial)
	}
	if err := ring.Check(); err != nil {
		return err
	}
	ring.At = x.t.time
	info.Gossip = &ring
	x.setCluster(info)
	return nil
}
