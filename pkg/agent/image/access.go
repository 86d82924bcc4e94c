package image

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// taskClient is the registry client for one task. Tasks of one app with the same logins
// share running pulls, and so do all tasks without logins of their own. Teams pull apart from the others.
type taskClient struct {
	client
	key string     // identifies the isolation, and the app if it has logins
	app dcos.AppID // "" if it has no logins
}

// clientFor returns the client for an app's logins, or for those of the node.
func (s *Store) clientFor(logins *dcos.Logins, isolation *Isolated) (taskClient, error) {
	c, kind := s.client, ""
	if isolation != nil {
		c.isolation, kind = isolation, " walled "
	}
	if logins == nil {
		return taskClient{client: c, key: kind}, nil
	}
	own, err := ownLogins(logins)
	if err != nil {
		return taskClient{}, err
	}
	return taskClient{client: c.with(own), key: kind + fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, logins.App, own))), app: logins.App}, nil
}

// mayUse reports whether the task may have an image in the store without the consent of
// its registry.
func (c taskClient) mayUse(m manifest) bool {
	return len(m.only) == 0 || slices.Contains(m.only, c.app)
}

// maxOnly bounds tag.Only. An app that drops out asks the registry again.
const maxOnly = 64

// name records what a name stands for, and that the registry has given it to a client.
func (s *Store) name(as taskClient, n name.Reference, m manifest) error {
	s.naming.Lock()
	defer s.naming.Unlock()
	next := tag{Name: n.Name(), Digest: m.Digest, Root: m.root}
	var old tag
	switch known := readJSON(s.namePath(n), &old) == nil && old.Digest == m.Digest; {
	case as.app == "", known && len(old.Only) == 0: // every app could have it
	case known:
		next.Only = append(slices.DeleteFunc(old.Only, func(a dcos.AppID) bool { return a == as.app }), as.app)
		next.Only = next.Only[max(0, len(next.Only)-maxOnly):]
	default:
		next.Only = []dcos.AppID{as.app}
	}
	return writeJSON(s.namePath(n), next)
}
