package resource

import (
	"cmp"
	"fmt"
	"slices"
)

// oneGPU is a whole GPU in the unit of Share.Part.
const oneGPU Scalar = 1000

// Share is a part of one GPU, more than nothing and less than all of it.
//
// In what a task needs, it is the part that the task takes. In what is free on a node, it is
// what is left of a GPU that tasks share. So two free halves stay two shares, and never
// become a whole GPU.
type Share struct {
	// GPU tells the shared GPUs of a node apart. It is no number of a device. 0 stands for any
	// GPU, as in a definition or in a sum over nodes, and a negative number for one that Minus
	// has taken for such a share.
	GPU  int32  `cbor:"1,keyasint,omitempty"`
	Part Scalar `cbor:"2,keyasint"`
}

// AllGPUs returns the sum of the whole GPUs and the shares.
func (s Set) AllGPUs() Scalar { return Whole(s.GPUs) + s.SharedGPUs() }

// SharedGPUs returns the sum of the shares.
func (s Set) SharedGPUs() (sum Scalar) {
	for _, h := range s.Shares {
		sum += h.Part
	}
	return sum
}

// MostGPUs returns the most that one task can get of what is free: the whole GPUs, or else the
// largest share. A task fits if its AllGPUs is no more than that.
func (s Set) MostGPUs() Scalar {
	most := Whole(s.GPUs)
	if s.GPUs == 0 {
		for _, h := range s.Shares {
			most = max(most, h.Part)
		}
	}
	return most
}

// WithGPUs returns s with that amount of GPUs, whose fraction is a share of any GPU.
func (s Set) WithGPUs(n Scalar) Set {
	if s.GPUs, s.Shares = int64(n/oneGPU), nil; n%oneGPU != 0 {
		s.addShare(Share{Part: n % oneGPU})
	}
	return s
}

// GPUFor returns the shared GPU that has the least left among those with room for a part.
func (s Set) GPUFor(part Scalar) (best Share, ok bool) {
	for _, h := range s.Shares {
		if h.Part >= part && (!ok || h.Part < best.Part) {
			best, ok = h, true
		}
	}
	return best, ok
}

// addShare adds a part, which may be negative, to its GPU. What comes to a whole GPU is carried
// to s.GPUs, and what is missing is borrowed from there.
func (s *Set) addShare(h Share) {
	all := slices.Clone(s.Shares)
	i, found := slices.BinarySearchFunc(all, h, func(a, b Share) int { return cmp.Compare(a.GPU, b.GPU) })
	if found {
		h.Part += all[i].Part
		all = slices.Delete(all, i, i+1)
	}
	if h.Part < 0 {
		s.GPUs, h.Part = s.GPUs-1, h.Part+oneGPU
	} else if h.Part >= oneGPU {
		s.GPUs, h.Part = s.GPUs+1, h.Part-oneGPU
	}
	if h.Part != 0 {
		all = slices.Insert(all, i, h)
	}
	if s.Shares = all; len(all) == 0 {
		s.Shares = nil
	}
}

// takeShare subtracts a share. One of any GPU comes from GPUFor, or else from a whole GPU.
func (s *Set) takeShare(h Share) {
	if h.GPU == 0 {
		if from, ok := s.GPUFor(h.Part); ok {
			h.GPU = from.GPU
		} else if h.GPU = -1; len(s.Shares) > 0 {
			h.GPU = min(s.Shares[0].GPU, 0) - 1
		}
	}
	s.addShare(Share{h.GPU, -h.Part})
}

// sharesBeyond returns the shares of s for which o has no room beside the whole GPUs of s.
func (s Set) sharesBeyond(o Set) (out []Share) {
	left := Set{GPUs: max(o.GPUs-s.GPUs, 0), Shares: o.Shares}
	for _, h := range s.Shares {
		next := left
		if next.takeShare(h); next.GPUs < 0 {
			out = append(out, h)
		} else {
			left = next
		}
	}
	return out
}

// gpuText formats the GPUs: "2", "0.5", or "1+0.3@1+0.5@2" with the shares of certain GPUs.
func (s Set) gpuText() string {
	if len(s.Shares) == 0 || len(s.Shares) == 1 && s.Shares[0].GPU == 0 {
		return s.AllGPUs().String()
	}
	text := fmt.Sprint(s.GPUs)
	for _, h := range s.Shares {
		text += fmt.Sprintf("+%s@%d", h.Part, h.GPU)
	}
	return text
}
