package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// survivorWait is how long a recovery waits for the masters that it takes for lost.
const survivorWait = 3 * time.Second

// Survivors returns the names of the other masters that still answer. The error is dcos.ErrConflict
// if they are a majority, which would go on as a second cluster beside a recovered master.
func (s *Stopped) Survivors(ctx context.Context, masters []*dcos.Master) ([]string, error) {
	creds, err := s.files.load()
	if err != nil {
		return nil, err
	}
	bound, cancel := context.WithTimeout(ctx, survivorWait)
	defer cancel()
	conf := link.Config{Credentials: func() *link.Credentials { return creds }, Log: s.log}
	voters := slices.DeleteFunc(slices.Clone(masters), func(m *dcos.Master) bool { return !m.Voter })
	names := make([]string, len(voters))
	var all sync.WaitGroup
	for i, m := range voters {
		all.Go(func() { // ends with bound
			if c, err := link.Dial(bound, m.Peer, link.ProtoAPI, conf, link.Expect{Role: dcos.RoleMaster, ID: dcos.MasterIdentity("", m.ID).ID}); err == nil {
				names[i] = fmt.Sprintf("%s (%s)", m.Name, m.Peer)
				c.Close()
			}
		})
	}
	all.Wait()
	if names = slices.DeleteFunc(names, func(n string) bool { return n == "" }); len(names) > len(voters)/2 {
		return names, fmt.Errorf("%w: the masters %s still run and are a majority, so a recovery would make two clusters: start this master again, or stop them first",
			dcos.ErrConflict, strings.Join(names, ", "))
	}
	return names, ctx.Err()
}
