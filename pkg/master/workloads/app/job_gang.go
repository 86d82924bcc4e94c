package app

import (
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// gang reads the fields of run that have its tasks run together. w has its array already.
func (d *draft) gang(run *object, w *dcos.Work) {
	var g dcos.Gang
	together, nodes := false, int64(0)
	for key, v := range given(run) {
		switch at := "/run/" + key; key {
		case "nodes":
			nodes, _ = d.whole(at, v, dcos.MaxArrayWindow)
		case "together":
			together = d.flag(at, v)
		case "within":
			g.Within, _ = d.text(at, v)
		case "mpi":
			g.Led = d.flag(at, v)
		}
	}
	switch {
	case nodes > 0 && w.Array != nil:
		d.rule("/run/nodes", "must not be given with array: the members of a run are its elements")
	case nodes > 0:
		w.Array, g.Apart, w.Gang = &dcos.Array{Last: uint32(nodes - 1)}, true, &g
	case g.Led:
		d.rule("/run/mpi", "needs nodes")
	case together:
		w.Gang = &g
	case g.Within != "":
		d.rule("/run/within", "needs nodes or together")
	}
}

// renderGang reverses gang.
func renderGang(w *dcos.Work, out *client.JobWork) {
	g := w.Gang
	if g == nil {
		return
	}
	if out.Together, out.Within, out.MPI = !g.Apart, g.Within, g.Led; g.Apart {
		out.Nodes, out.Array = int(w.Array.Len()), ""
	}
}
