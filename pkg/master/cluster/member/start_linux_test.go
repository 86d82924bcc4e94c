package member

import (
	"context"
	"io"
	"log/slog"
	"net"
	"testing"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

func TestAStartIsLaterUnlessItIsThisOneOrAnOlderOne(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		row  dcos.Master
		want bool
	}{
		{dcos.Master{}, false},
		{dcos.Master{Incarnation: 4, Start: 9}, false},
		{dcos.Master{Incarnation: 5, Start: 7}, false}, // this one
		{dcos.Master{Incarnation: 5, Start: 8}, true},  // a copy that counted to the same number
		{dcos.Master{Incarnation: 6, Start: 1}, true},
	} {
		if got := later(&tt.row, start{Incarnation: 5, Nonce: 7}); got != tt.want {
			t.Errorf("%+v: %v", tt.row, got)
		}
	}
}

// The others refuse a master whose clock is behind after a power failure. That
// must not be taken for a removal.
func TestAMasterThatTheOthersRefuseGoesOnAsking(t *testing.T) {
	t.Parallel()
	m, other := testMaster(t), testMaster(t)
	ctx, cancel := context.WithCancel(t.Context())
	port, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- link.NewListener(port, other.Link()).Run(ctx) }() // until ctx ends
	m.Files.Joined = &auth.Joined{Masters: []auth.JoinMaster{{ID: other.Files.ID, Peer: port.Addr().String()}}}
	logs, out := io.Pipe()
	defer logs.Close()
	m.Log = slog.New(slog.NewTextHandler(out, nil))
	ended := make(chan error, 1)
	go func() { // until ctx ends
		ended <- m.ProveStart(ctx)
		out.Close()
	}()
	if _, err := logs.Read(make([]byte, 4096)); err != nil {
		t.Errorf("it logs nothing: %v", err)
	}
	cancel()
	if err := <-ended; err != nil {
		t.Errorf("it has given up: %v", err)
	}
	if err := <-served; err != nil {
		t.Error(err)
	}
}
