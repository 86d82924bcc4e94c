package membership

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/dcos-go/dcos/pkg/sleep"
)

const (
	maxPacket    = 64 << 10
	socketBuffer = 2 << 20
	socketRetry  = 100 * time.Millisecond // after an error, such as too many open files
)

// transport is a memberlist.Transport on one port. The library's own allocates maxPacket
// bytes for each packet, which is nearly all the garbage of an idle process.
type transport struct {
	tcp     *net.TCPListener
	udp     *net.UDPConn
	packets chan *memberlist.Packet
	streams chan net.Conn
	end     context.CancelFunc
	readers sync.WaitGroup
}

// listen binds a port for TCP and UDP.
func listen(ip net.IP, port int) (*transport, error) {
	tcp, err := net.ListenTCP("tcp", &net.TCPAddr{IP: ip, Port: port})
	if err != nil {
		return nil, err
	}
	t := &transport{tcp: tcp, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn)}
	if t.udp, err = net.ListenUDP("udp", &net.UDPAddr{IP: ip, Port: t.addr().Port}); err != nil {
		return nil, errors.Join(err, tcp.Close())
	}
	_ = t.udp.SetReadBuffer(socketBuffer) // a smaller one loses more of a burst
	ctx, end := context.WithCancel(context.Background())
	t.end = end
	t.readers.Go(func() { t.receive(ctx) }) // until Shutdown
	t.readers.Go(func() { t.accept(ctx) })  // until Shutdown
	return t, nil
}

func (t *transport) addr() *net.TCPAddr { return t.tcp.Addr().(*net.TCPAddr) }

func (t *transport) receive(ctx context.Context) {
	for buf := make([]byte, maxPacket); ctx.Err() == nil; {
		n, from, err := t.udp.ReadFrom(buf)
		if err != nil {
			sleep.For(ctx, socketRetry)
		} else if n > 0 {
			select {
			case t.packets <- &memberlist.Packet{Buf: bytes.Clone(buf[:n]), From: from, Timestamp: time.Now()}:
			case <-ctx.Done():
			}
		}
	}
}

func (t *transport) accept(ctx context.Context) {
	for ctx.Err() == nil {
		c, err := t.tcp.Accept()
		if err != nil {
			sleep.For(ctx, socketRetry)
			continue
		}
		select {
		case t.streams <- c:
		case <-ctx.Done():
			c.Close()
		}
	}
}

// FinalAdvertiseAddr implements memberlist.Transport.
func (t *transport) FinalAdvertiseAddr(host string, port int) (net.IP, int, error) {
	ip := net.ParseIP(host)
	if host == "" {
		ip, port = t.addr().IP, t.addr().Port
	}
	if ip == nil || ip.IsUnspecified() {
		return nil, 0, fmt.Errorf("others cannot reach this machine at %s: set advertise to one of its addresses", ip)
	}
	if short := ip.To4(); short != nil {
		ip = short
	}
	return ip, port, nil
}

// WriteTo implements memberlist.Transport.
func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err == nil {
		_, err = t.udp.WriteToUDPAddrPort(b, to)
	}
	return time.Now(), err
}

// DialTimeout implements memberlist.Transport.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return (&net.Dialer{Timeout: timeout}).DialContext(context.Background(), "tcp", addr)
}

// PacketCh implements memberlist.Transport.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh implements memberlist.Transport.
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// Shutdown implements memberlist.Transport.
func (t *transport) Shutdown() error {
	t.end()
	defer t.readers.Wait()
	return errors.Join(t.tcp.Close(), t.udp.Close())
}
