package edge

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/peer/table"
)

func TestALeavingEdgeWaitsForAnUploadThatHasBegun(t *testing.T) {
	t.Run("before", func(t *testing.T) { awaitsUpload(t, false) })
	t.Run("meanwhile", func(t *testing.T) { awaitsUpload(t, true) })
}

func awaitsUpload(t *testing.T, leaving bool) {
	m := newMachine(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	m.serve(m.table(web, table.Backend{Task: "one", Addr: netip.MustParseAddrPort(l.Addr().String())}))
	m.setLeaving(t.Context(), leaving)
	near, err := net.Dial("tcp", loopback.String()+":7980")
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(near, "PUT / HTTP/1.1\r\nHost: %s\r\nTransfer-Encoding: chunked\r\n\r\n", loopback)
	far, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	waits := func(d time.Duration) bool {
		ctx, cancel := context.WithTimeout(t.Context(), d)
		defer cancel()
		m.Finish(ctx)
		return ctx.Err() != nil
	}
	if !waits(inFlight * 5 / 2) {
		t.Error("it does not wait")
	}
	if near.Close(); waits(30 * time.Second) {
		t.Error("it waits for a client that has gone")
	}
}
