//go:build proof

package node

import (
	"crypto/rand"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestMastersWithTheSameFileFoundOneClusterAndTakeInNewMachines(t *testing.T) {
	secret, err := auth.NewClusterSecret(time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	g := &group{t: t, token: secret.Reveal()}
	g.ports.APIPort, g.ports.PeerPort, g.ports.GossipPort = freePort(t), freePort(t), freePort(t)
	same := func(number int) config.Config {
		g.token = secret.Reveal()
		c := g.config(number, "")
		c.Join = []string{g.peer(2), g.peer(1), g.peer(3)}
		return c
	}
	third := g.startIn(same(3))
	g.startIn(same(2))
	g.first = g.startIn(same(1))
	g.login(g.first)
	g.vote(3)
	if s, err := g.api.Cluster(t.Context()); err != nil || s.ID != secret.Cluster() {
		t.Errorf("cluster %+v, %v", s, err)
	}
	if _, err := g.api.Login(t.Context(), dcos.FirstAdmin, secret.AdminPassword()); err != nil {
		t.Errorf("log in with the password that follows from the secret: %v", err)
	}
	for number, gone := range map[int]*masterRun{3: third, 1: g.first} { // 1 has founded the cluster
		gone.stop()
		if err := <-gone.err; err != nil {
			t.Error(err)
		}
		g.joined(g.startIn(same(number)))
		g.vote(3)
	}
	agent, _, err := secret.Token(dcos.RoleAgent)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := auth.Join(t.Context(), g.peer(1), agent, auth.Joining{Role: dcos.RoleAgent, ID: "n-1"}); err != nil {
		t.Errorf("an agent's token: %v", err)
	}
	if _, err := auth.Join(t.Context(), g.peer(1), agent, auth.Joining{Role: dcos.RoleMaster, ID: fmt.Sprintf("%016x", 7)}); !errors.Is(err, dcos.ErrDenied) {
		t.Errorf("a master with an agent's token: %v", err)
	}
}
