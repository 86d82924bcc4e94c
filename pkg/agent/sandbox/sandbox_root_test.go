//go:build root

package sandbox

import (
	"errors"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestUnknownUsersAreRefused(t *testing.T) {
	t.Parallel()
	s := newBoxes(t)
	for _, user := range []string{"no-such-user", "4294967295", "1:4294967295", "99999999999999999999", "-1"} {
		if _, err := s.Create("a", user); !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("user %q: %v", user, err)
		}
	}
}
