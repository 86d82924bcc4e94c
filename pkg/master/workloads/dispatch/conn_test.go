package dispatch

import (
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// deaf is a connection whose peer does not read. Writes, and the close_notify
// that TLS sends in Close, block until they time out.
type deaf struct {
	net.Conn
	once   sync.Once
	closed chan struct{}
}

const closeTimeout = 5 * time.Second

func newDeaf() *deaf { return &deaf{closed: make(chan struct{})} }

func (d *deaf) Close() error {
	<-time.After(closeTimeout)
	d.once.Do(func() { close(d.closed) })
	return nil
}

func (d *deaf) Write([]byte) (int, error) {
	<-d.closed
	return 0, net.ErrClosed
}

func (d *deaf) SetWriteDeadline(time.Time) error { return nil }

func TestNobodyWaitsForAnAgentThatIsCutOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &conn{raw: newDeaf()}
		start := time.Now()
		for range 2*sendBuffer + 10 {
			c.send(wire.Ack{})
		}
		c.finish()
		if took := time.Since(start); took > 0 {
			t.Errorf("the core was blocked for %s", took)
		}
		c.writer.Wait()
		select {
		case <-c.raw.(*deaf).closed:
		default:
			t.Error("the connection of an agent that does not read is still open")
		}
	})
}

func TestAllConnectionsAreClosedTogetherAtTheEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := NewDispatcher(Config{})
		for i := range 100 {
			d.enter(uint64(i), &conn{raw: newDeaf()})
		}
		start := time.Now()
		var end sync.WaitGroup
		end.Go(d.closeAll)
		synctest.Wait()
		if !d.mu.TryLock() {
			t.Fatal("the lock is held while connections are closed")
		}
		d.mu.Unlock()
		end.Wait()
		if took := time.Since(start); took > closeTimeout {
			t.Errorf("closing 100 connections took %s, want %s", took, closeTimeout)
		}
	})
}
