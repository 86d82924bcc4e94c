package share

import (
	"math"

	"github.com/dcos-go/dcos/pkg/resource"
)

// amounts holds the kinds of resource that add up over nodes, in the order of
// kinds. GPUs are in thousandths like the others.
type amounts [len(kinds)]resource.Scalar

var kinds = [...]resource.Kind{resource.CPUs, resource.Mem, resource.Disk, resource.GPUs}

// noLimit is more than any cluster has, and leaves room for sums.
const noLimit = math.MaxInt64 / 4

var unlimited = amounts{noLimit, noLimit, noLimit, noLimit}

func amountsOf(s resource.Set) amounts { return amounts{s.CPUs, s.Mem, s.Disk, s.AllGPUs()} }

func limitOf(l resource.Limit) amounts {
	a := unlimited
	for k, most := range [...]*resource.Scalar{l.CPUs, l.Mem, l.Disk} {
		if most != nil {
			a[k] = *most
		}
	}
	if l.GPUs != nil {
		a[3] = resource.Whole(*l.GPUs)
	}
	return a
}

func (a amounts) set() resource.Set {
	return resource.Set{CPUs: a[0], Mem: a[1], Disk: a[2]}.WithGPUs(a[3])
}

func (a amounts) plus(b amounts) amounts {
	for k := range a {
		a[k] += b[k]
	}
	return a
}

func (a amounts) minus(b amounts) amounts { return a.plus(b.times(-1)) }

func (a amounts) times(n int) amounts {
	for k := range a {
		a[k] *= resource.Scalar(n)
	}
	return a
}

// excess returns by how much a exceeds b.
func (a amounts) excess(b amounts) amounts {
	for k := range a {
		a[k] = max(0, a[k]-b[k])
	}
	return a
}
