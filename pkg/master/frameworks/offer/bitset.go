package offer

import "math/bits"

// bitset is a set of nodes, by slot. It grows as needed.
type bitset []uint64

func (s bitset) word(i int) uint64 {
	if i < len(s) {
		return s[i]
	}
	return 0
}

func (s bitset) has(slot int) bool { return s.word(slot/64)&(1<<(slot%64)) != 0 }

func (s *bitset) grow(words int) {
	if more := words - len(*s); more > 0 {
		*s = append(*s, make(bitset, more)...)
	}
}

func (s *bitset) put(slot int, in bool) {
	switch {
	case in:
		s.grow(slot/64 + 1)
		(*s)[slot/64] |= 1 << (slot % 64)
	case slot/64 < len(*s):
		(*s)[slot/64] &^= 1 << (slot % 64)
	}
}

// addAll adds the members of o.
func (s *bitset) addAll(o bitset) {
	s.grow(len(o))
	for i, w := range o {
		(*s)[i] |= w
	}
}

// keepOnly removes what is not in o.
func (s bitset) keepOnly(o bitset) {
	for i := range s {
		s[i] &= o.word(i)
	}
}

// next returns the first slot that is in all three sets. It begins at from and
// wraps around.
func next(a, b, c bitset, from int) (slot int, ok bool) {
	n := min(len(a), len(b), len(c))
	start := from / 64
	if start < n {
		if w := a[start] & b[start] & c[start] >> (from % 64); w != 0 {
			return from + bits.TrailingZeros64(w), true
		}
	}
	for _, span := range [2][2]int{{start + 1, n}, {0, min(start+1, n)}} {
		for i := span[0]; i < span[1]; i++ {
			if w := a[i] & b[i] & c[i]; w != 0 {
				return i*64 + bits.TrailingZeros64(w), true
			}
		}
	}
	return 0, false
}
