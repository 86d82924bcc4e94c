package auth

import (
	"errors"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestAPasswordThatComesWithEveryRequestIsHashedOnce(t *testing.T) {
	t.Parallel()
	g, users, clock, _ := newGate(t)
	u := users.addUser("toil")
	basic := func(password, host string) (string, error) {
		return g.Basic(t.Context(), users, "toil", password, host)
	}
	if _, err := basic(password, "a"); err != nil {
		t.Fatal(err)
	}
	for range maxWaiting { // from now on, whoever needs the slow hash is turned away
		g.waiting <- struct{}{}
	}
	for _, later := range []time.Duration{0, 0, BearerLife * 2} {
		clock.add(later)
		token, err := basic(password, "a")
		if p, authErr := g.Authenticate(users, token); err != nil || authErr != nil || p.ID != "toil" {
			t.Fatalf("%s later: %v, %v, %v", later, p, err, authErr)
		}
	}
	for i := range 10 {
		if _, err := basic("guess", "b"); !errors.Is(err, errLogin) {
			t.Fatalf("guess %d: %v", i, err)
		}
	}
	if _, err := basic(password, "b"); !errors.Is(err, dcos.ErrExhausted) {
		t.Errorf("the right password after ten guesses: %v, want it refused unseen", err)
	}
	if _, err := basic(password, "a"); err != nil {
		t.Errorf("another host: %v", err)
	}
	for range maxWaiting {
		<-g.waiting
	}
	u.PasswordHash = HashPassword("another long password", make([]byte, SaltSize))
	u.Generation++
	if _, err := basic(password, "a"); !errors.Is(err, errLogin) {
		t.Errorf("the old password: %v", err)
	}
	token, err := g.TokenOf(u)
	if _, authErr := g.Authenticate(users, token); err != nil || authErr != nil {
		t.Errorf("a token of the new generation: %v, %v", err, authErr)
	}
}
