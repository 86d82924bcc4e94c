package placement

import (
	"strconv"
	"strings"
	"unicode"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

const (
	// gpuNodeCost is what a node with GPUs costs work without any: more than packing and
	// spreading together. Three times that stays below tierCost.
	gpuNodeCost = 1 << 26
	// openCost is what a share pays for taking a whole GPU: more than packing.
	openCost = 2_000_000
)

// uneven reports whether gpuCost applies to the nodes of a class. Their order by the dominant
// resource is then not their order by cost.
func (s *search) uneven(c *class) bool { return c.total.gpus > 0 && s.need.gpus < resource.Whole(1) }

// gpuCost returns what the GPUs of a node add to its cost, if its class is uneven.
//
// A share costs what it leaves of the GPU that it joins. Work without GPUs costs by whether the
// free GPUs keep their part of the node's CPUs and memory, half of it, or less.
func (s *search) gpuCost(slot int32, c *class) int64 {
	gpus, free := s.x.gpus[slot], &s.x.free[slot]
	if s.need.gpus > 0 {
		if h, ok := gpus.GPUFor(s.need.gpus); ok {
			return perMillion(h.Part-s.need.gpus, resource.Whole(1))
		}
		return openCost
	}
	due := perMillion(gpus.AllGPUs(), c.total.gpus)
	left := min(perMillion(free.cpus-s.need.cpus, c.total.cpus), perMillion(free.mem-s.need.mem, c.total.mem))
	switch {
	case left >= due:
		return gpuNodeCost
	case 2*left >= due:
		return 2 * gpuNodeCost
	}
	return 3 * gpuNodeCost
}

// leastGPUCost returns a lower bound of gpuCost.
func (s *search) leastGPUCost() int64 {
	if s.need.gpus > 0 {
		return 0
	}
	return gpuNodeCost
}

// modelsMatch reports whether each model of a node contains, as whole words, one of those that
// are wanted. So A10 is not A100, and case and punctuation do not matter.
func modelsMatch(have, wanted string) bool {
	words := func(s string) string {
		return " " + strings.Join(strings.FieldsFunc(strings.ToLower(s), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }), " ") + " "
	}
	for model := range strings.SplitSeq(have, dcos.ModelSeparator) {
		found := false
		for one := range strings.SplitSeq(wanted, dcos.ModelSeparator) {
			found = found || strings.Contains(words(model), words(one))
		}
		if !found {
			return false
		}
	}
	return true
}

// atLeast reports whether both texts are numbers, and the first is not the smaller.
func atLeast(have, wanted string) bool {
	x, err1 := strconv.ParseFloat(have, 64)
	y, err2 := strconv.ParseFloat(wanted, 64)
	return err1 == nil && err2 == nil && x >= y
}
