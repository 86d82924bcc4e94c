package state

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state/rowfile"
	"github.com/dcos-go/dcos/pkg/state/slots"
)

// Store is the state machine. Only one goroutine may call its methods; the
// Views that it returns may be used by any number.
type Store struct {
	t         *tables // written only by Apply
	view      *tables // copy of t after the last entry; never written
	sums      *rowfile.Hasher
	taskSlots slots.Lookup[dcos.Task]
	changes   []Change // empty; the room in which an entry collects its changes
}

// New returns the empty state at index 0.
func New() *Store { return newStore(newTables()) }

func newStore(t *tables) *Store { return &Store{t: t, view: t.copy(), sums: newHasher()} }

// maxKeptChanges bounds the room that a Store keeps between entries.
const maxKeptChanges = 2048

// handOver returns the changes of an entry for its commit, and keeps their room for the next entry.
func (s *Store) handOver(changes []Change) []Change {
	if len(changes) == 0 {
		return nil
	}
	if cap(changes) > maxKeptChanges {
		s.changes = nil
		return changes
	}
	own := slices.Clone(changes)
	clear(changes)
	s.changes = changes[:0]
	return own
}

// View returns the current state.
func (s *Store) View() View { return View{s.view} }
