package node

import (
	"github.com/dcos-go/dcos/pkg/agent/agentdir"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/master/cluster/masterdir"
	"github.com/dcos-go/dcos/pkg/peer/join"
)

// Stopped is the locked data directory of a stopped master.
type Stopped = masterdir.Stopped

// What the command line asks about a data directory.
var (
	OpenStopped = masterdir.OpenStopped
	CheckToken  = join.CheckToken
	CheckExpiry = agentdir.CheckExpiry
	Rented      = datadir.Rented
	Running     = datadir.Running
)
