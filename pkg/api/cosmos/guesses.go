package cosmos

import (
	"bytes"
	"crypto/sha256"
	"maps"
	"sync"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/state"
)

// Guesses is secret.Guesses for the secret options of services. The zero value is ready, and is safe
// for concurrent use.
type Guesses struct {
	mu    sync.Mutex
	wrong map[sealedOption]map[[sha256.Size]byte]bool // guarded by mu
}

type sealedOption struct {
	service      dcos.AppID
	path, sealed string
}

// allow notes a guess, and reports whether the caller may learn if it is the option's value.
func (g *Guesses) allow(v state.View, of *dcos.ServiceConfig, path, value, guess string) bool {
	if g == nil {
		return true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	key := sealedOption{of.Service, path, string(of.Secrets[path])}
	if left := len(g.wrong[key]) < secret.MaxGuesses; !left || guess == value {
		return left
	}
	if g.wrong == nil {
		g.wrong = map[sealedOption]map[[sha256.Size]byte]bool{}
	}
	if g.wrong[key] == nil {
		maps.DeleteFunc(g.wrong, func(o sealedOption, _ map[[sha256.Size]byte]bool) bool { return o.gone(v.Whole()) })
		g.wrong[key] = map[[sha256.Size]byte]bool{}
	}
	g.wrong[key][sha256.Sum256([]byte(guess))] = true
	return true
}

func (o sealedOption) gone(v state.View) bool {
	for c := range v.ServiceConfigs(o.service) {
		if bytes.Equal(c.Secrets[o.path], []byte(o.sealed)) {
			return false
		}
	}
	return true
}
