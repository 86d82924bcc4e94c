package secret

import (
	"crypto/sha256"
	"maps"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// MaxGuesses is with how many wrong values one value of a secret is compared.
const MaxGuesses = 16

// Guesses bounds what writers learn about values from requests that leave no row in the audit: dry
// runs, and those that fail. The zero value is ready. It is not safe for concurrent use.
type Guesses struct {
	wrong map[guessed]map[[sha256.Size]byte]bool
}

type guessed struct {
	id      dcos.SecretID
	changed dcos.Index
}

// Holds is like the function Holds. After too many wrong values it compares no more until the
// secret is set again, and same is false.
func (g *Guesses) Holds(v state.View, keys Keys, id dcos.SecretID, value []byte) (same, compared bool) {
	s, exists := v.Secret(id)
	if !exists {
		return false, true
	}
	key := guessed{id, s.Changed}
	if len(g.wrong[key]) >= MaxGuesses {
		return false, false
	}
	if Holds(v, keys, id, value) {
		return true, true
	}
	if g.wrong == nil {
		g.wrong = map[guessed]map[[sha256.Size]byte]bool{}
	}
	if g.wrong[key] == nil {
		maps.DeleteFunc(g.wrong, func(old guessed, _ map[[sha256.Size]byte]bool) bool {
			now, ok := v.Whole().Secret(old.id)
			return old.changed <= v.Index() && (!ok || now.Changed > old.changed)
		})
		g.wrong[key] = map[[sha256.Size]byte]bool{}
	}
	g.wrong[key][sha256.Sum256(value)] = true
	return false, true
}
