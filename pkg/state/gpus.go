package state

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// gpusOf returns a set with nothing but its GPUs. Unlike amounts, it keeps the shares of
// different GPUs apart.
func gpusOf(s resource.Set) resource.Set { return resource.Set{GPUs: s.GPUs, Shares: s.Shares} }

// withGPUsOf returns s with the GPUs of another set.
func withGPUsOf(s, of resource.Set) resource.Set {
	s.GPUs, s.Shares = of.GPUs, of.Shares
	return s
}

// chooseGPU returns the share that a task gets on a node with room for it: on the fullest GPU
// that has enough left, or else on a whole one, under a number that no live task has.
func (t *tables) chooseGPU(n *dcos.Node, part resource.Scalar) []resource.Share {
	if h, ok := (View{t}).PlaceableOn(n).GPUFor(part); ok {
		return []resource.Share{{GPU: h.GPU, Part: part}}
	}
	var used []int32 // also those of which nothing is left
	for k := range t.tasksOn(n.ID) {
		for _, h := range k.Need.Shares {
			used = append(used, h.GPU)
		}
	}
	gpu := int32(1)
	for slices.Contains(used, gpu) {
		gpu++
	}
	return []resource.Share{{GPU: gpu, Part: part}}
}
