package state

import (
	"fmt"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// BenchmarkFrameworkTask applies the whole life of a command task: its launch, two statuses,
// three acknowledgements and its removal, in entries for 100 tasks on as many of 5,000 nodes.
// Encoding the entries is not measured.
func BenchmarkFrameworkTask(b *testing.B) {
	const nodes, batch = 5000, 100
	s, index := New(), dcos.Index(0)
	apply := func(cmds ...Command) {
		entry := EncodeEntry(epoch0+dcos.Time(index), encode(b, Proposal{Commands: cmds}))
		index++
		b.StartTimer()
		_, results, err := s.Apply(index, entry)
		b.StopTimer()
		if err != nil || results[0].Err() != nil {
			b.Fatal(err, results[0].Err())
		}
	}
	setup := []Command{InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: Level}}, SubscribeFramework{Framework: testFramework("f", 0)}}
	for i := range nodes {
		setup = append(setup, PutNode{Node: testNode(fmt.Sprint("n", i))})
	}
	apply(setup...)
	b.ResetTimer()
	for first := 0; first < b.N; first += batch {
		var accepts []Command
		for i := first; i < min(b.N, first+batch); i++ {
			op := commandTask(fmt.Sprint("task-", i), dcos.Portion{Resources: resource.Set{CPUs: 100, Mem: resource.Whole(32)}})
			op.Launch.Tasks[0].Info = make([]byte, 200)
			accepts = append(accepts, Accept{Framework: "f", ID: fmt.Sprint("offer-", i), Node: dcos.NodeID(fmt.Sprint("n", i%nodes)), Role: "eng", Operations: []Operation{op}})
		}
		apply(accepts...)
		for _, state := range []dcos.TaskState{dcos.TaskRunning, dcos.TaskFinished} {
			var statuses []Command
			for k := range s.View().Tasks() {
				status := dcos.Status{Task: k.ID, Epoch: k.Epoch, Seq: k.StatusSeq + 1, State: state}
				if state.Terminal() {
					status.Exit = &dcos.Exit{}
				}
				statuses = append(statuses, TaskStatuses{Node: k.Node, Statuses: []dcos.Status{status}})
			}
			apply(statuses...)
		}
		for range 3 {
			acks := Acknowledge{Framework: "f"}
			for m := range s.View().FrameworkTasks("f") {
				acks.Tasks = append(acks.Tasks, Ack{ID: m.ID, Update: m.Updates[0].ID})
			}
			apply(acks)
		}
	}
}
