package node

import (
	"errors"
	"net"
	"sync"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

func TestNoMasterIsRecoveredBesideALiveMajority(t *testing.T) {
	t.Parallel()
	m := testMaster(t)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	serve := func(id dcos.MasterID) *dcos.Master {
		creds, err := m.files.issue(id, "127.0.0.1")
		if err != nil {
			t.Fatal(err)
		}
		tcp, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		l := link.NewListener(tcp, m.linkConfig(func() *link.Credentials { return creds }))
		running.Go(func() { _ = l.Run(t.Context()) })
		return &dcos.Master{ID: id, Peer: tcp.Addr().String(), Voter: true}
	}
	s, err := OpenStopped(m.c, m.log)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	masters := []*dcos.Master{{ID: m.files.id, Voter: true}, serve(2), serve(3)}
	if alive, err := s.Survivors(t.Context(), masters); len(alive) != 2 || !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("beside a majority: %v, %v", alive, err)
	}
	masters[2].ID = 4 // another has its address now
	if alive, err := s.Survivors(t.Context(), masters); len(alive) != 1 || err != nil {
		t.Errorf("beside a minority: %v, %v", alive, err)
	}
}
