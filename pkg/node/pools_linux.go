package node

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/cloud/aws"
	"github.com/dcos-go/dcos/pkg/cloud/azure"
	"github.com/dcos-go/dcos/pkg/cloud/command"
	"github.com/dcos-go/dcos/pkg/cloud/openstack"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/capacity/provision"
	"github.com/dcos-go/dcos/pkg/state"
)

// newPools returns what rents and returns machines while this master leads.
func (m *master) newPools() *provision.Provisioner {
	var seen func(state.View)
	if m.dev { // it may be killed at any moment; for other masters, trackMasters is soon enough
		seen = m.noteRented
	}
	return provision.NewProvisioner(provision.Config{
		Proposer: m.raft, Feed: m.raft, Open: m.openProvider, UserData: m.machines.UserData, Log: m.log, Seen: seen,
		Secret: func(v state.View, id dcos.SecretID) ([]byte, error) { return secret.Stored(v, m.files.Keys(), id) },
	})
}

// openProvider returns the provider of a pool.
func (m *master) openProvider(c cloud.Config) (cloud.Provider, error) {
	switch from := c.Pool.Provider; {
	case from.AWS != nil:
		return aws.Open(c)
	case from.Azure != nil:
		return azure.Open(c)
	case from.OpenStack != nil:
		return openstack.Open(c)
	case from.Command != nil:
		return command.Open(c, m.c.PoolPrograms)
	}
	return nil, fmt.Errorf("pool %s has no provider: give it one of aws, azure, openstack and command", c.Pool.Name)
}

func (m *master) noteRented(v state.View) {
	datadir.SaveRented(m.c.DataDir, provision.Unreturned(v), m.log)
}
