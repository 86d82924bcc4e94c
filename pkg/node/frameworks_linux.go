package node

import (
	"crypto/rand"

	"github.com/dcos-go/dcos/pkg/api"
	mesosapi "github.com/dcos-go/dcos/pkg/api/mesos"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/framework"
)

// newFrameworks returns the master's end of the scheduler API.
func (m *master) newFrameworks() *framework.Server {
	return framework.NewServer(framework.Config{
		Proposer: m.raft, Feed: m.raft, Lead: m.member.Lead, Log: m.log, Share: m.sched.Leave,
		ToExecutor: func(container dcos.TaskID, data []byte) { m.dispatch.ToExecutor(container, data) },
		Options: func(id string) framework.Options {
			return framework.Options{
				ID: id, Master: mesosapi.MasterInfo(m.member.Row(), m.c.Region, m.c.Zone), May: api.State{HostPaths: m.c.HostPaths}.MayDefine,
				Seal: func(value []byte) ([]byte, error) {
					return m.files.Keys().SealSecret(dcos.InlineSecret, value, rand.Reader)
				},
			}
		},
	})
}
