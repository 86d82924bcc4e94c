package slots

import (
	"github.com/dcos-go/dcos/pkg/state/cow"
)

// Index maps pairs of numbers, an owner and an ordinal, to slots. Ordinals are
// mostly consecutive, so neighbours share a chunk. A tree with an entry for
// each row would take six times as much memory.
type Index struct {
	chunks cow.Numbered[chunkKey, *chunk]
}

// chunkKey consists of an owner and the number of a chunk within it.
type chunkKey uint64

// perChunk is the number of slots in a chunk, which takes 128 bytes.
const perChunk = 30

// chunk holds the slots of consecutive ordinals. It is copied on write, like a
// page.
type chunk struct {
	age   uint64
	slots [perChunk]Slot // plus one; 0 means none
}

func chunkOf(owner, ordinal uint32) chunkKey { return chunkKey(owner)<<32 | chunkKey(ordinal/perChunk) }

// Get returns the slot of an owner's ordinal.
func (i *Index) Get(owner, ordinal uint32) (Slot, bool) {
	c, ok := i.chunks.Get(chunkOf(owner, ordinal))
	if !ok || c.slots[ordinal%perChunk] == 0 {
		return noSlot, false
	}
	return c.slots[ordinal%perChunk] - 1, true
}

// writable returns a chunk that may be written at the given age, nil if it does
// not exist.
func (i *Index) writable(age uint64, key chunkKey) *chunk {
	c, ok := i.chunks.Get(key)
	if !ok || c.age == age {
		return c
	}
	next := *c
	next.age = age
	i.chunks.Set(key, &next)
	return &next
}

// Set sets the slot of an owner's ordinal.
func (i *Index) Set(age uint64, owner, ordinal uint32, s Slot) {
	c := i.writable(age, chunkOf(owner, ordinal))
	if c == nil {
		c = &chunk{age: age}
		i.chunks.Set(chunkOf(owner, ordinal), c)
	}
	c.slots[ordinal%perChunk] = s + 1
}

// Remove removes the slot of an owner's ordinal.
func (i *Index) Remove(age uint64, owner, ordinal uint32) {
	key := chunkOf(owner, ordinal)
	c := i.writable(age, key)
	if c == nil {
		return
	}
	c.slots[ordinal%perChunk] = 0
	if c.slots == [perChunk]Slot{} {
		i.chunks.Delete(key)
	}
}

// Slots calls yield for the slots of an owner, ordered by ordinal, until yield
// returns false.
func (i *Index) Slots(owner uint32, yield func(Slot) bool) {
	i.chunks.Ascend(chunkOf(owner, 0), func(key chunkKey, c *chunk) bool {
		if key >= chunkOf(owner+1, 0) {
			return false
		}
		for _, s := range c.slots {
			if s != 0 && !yield(s-1) {
				return false
			}
		}
		return true
	})
}

// Len counts all slots. It reads the whole index.
func (i *Index) Len() int {
	n := 0
	i.chunks.Scan(func(_ chunkKey, c *chunk) bool {
		for _, s := range c.slots {
			if s != 0 {
				n++
			}
		}
		return true
	})
	return n
}

// Copy returns a copy that shares all chunks.
func (i *Index) Copy() Index { return Index{i.chunks.Copy()} }
