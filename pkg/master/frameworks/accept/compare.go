package accept

import (
	"bytes"
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// sameExecutor reports whether Mesos takes two stored ExecutorInfos for equal. It ignores labels,
// the order of most lists, and how resources and defaults are written.
func sameExecutor(running, given []byte) bool {
	const factor, slack = 4, 4096 // so that the cost depends on the call, and not on what runs
	return bytes.Equal(running, given) || len(running) <= factor*len(given)+slack && bytes.Equal(essence(running), essence(given))
}

func executorOf(stored []byte) *mesospb.ExecutorInfo {
	return convert.ExecutorInfo(&dcos.FrameworkOf{Info: stored})
}

// essence returns what counts of a stored ExecutorInfo. Its id is left out.
func essence(stored []byte) []byte {
	e := executorOf(stored)
	e.Labels, e.ShutdownGracePeriod = nil, nil
	e.Type = new(cmp.Or(e.GetType(), mesospb.ExecutorInfo_CUSTOM))
	if portions, err := convert.Portions(e.Resources, ""); err == nil {
		e.Resources = convert.Resources(portions, convert.Endpoint(""))
	}
	sortMessages(e.Resources)
	sortMessages(e.Command.GetUris())
	sortMessages(e.Command.GetEnvironment().GetVariables())
	sortMessages(e.Container.GetVolumes())
	sortMessages(e.Container.GetDocker().GetParameters())
	sortMessages(e.Container.GetDocker().GetPortMappings())
	sortMessages(e.Discovery.GetPorts().GetPorts())
	return mesos.JSON.Marshal(e) // which writes the defaults
}

func sortMessages[M interface {
	comparable
	proto.Message
}](list []M) {
	keys := make(map[M][]byte, len(list))
	for _, m := range list {
		keys[m] = mesos.JSON.Marshal(m)
	}
	slices.SortFunc(list, func(a, b M) int { return bytes.Compare(keys[a], keys[b]) })
}
