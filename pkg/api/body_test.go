package api

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// oneConn is a listener that accepts one connection.
type oneConn struct {
	conns chan net.Conn
}

func (l oneConn) Accept() (net.Conn, error) {
	c, ok := <-l.conns
	if !ok {
		return nil, net.ErrClosed
	}
	return c, nil
}

func (l oneConn) Close() error   { close(l.conns); return nil }
func (l oneConn) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

// serveOne returns the client's end of the only connection to a new server.
func serveOne(t *testing.T) (near net.Conn, stop func()) {
	t.Helper()
	near, far := net.Pipe()
	l := oneConn{make(chan net.Conn, 1)}
	l.conns <- far
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() { served <- Serve(ctx, l, server(t, leader{leads: true}), false, slog.New(slog.DiscardHandler)) }()
	return near, func() {
		_ = near.Close() // the test may have closed it already
		cancel()
		if err := <-served; err != nil {
			t.Error(err)
		}
	}
}

func TestABodyIsReadAsItWasSaved(t *testing.T) {
	t.Parallel()
	for sent, want := range map[string]string{"\uFEFF{}": "{}", "\xff\xfe{\x00}\x00": "{}", "{}": "{}"} {
		r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(sent))
		if got, err := ReadBody(r); err != nil || string(got) != want {
			t.Errorf("%q: got %q, %v", sent, got, err)
		}
	}
	_, err := ReadBody(httptest.NewRequest(http.MethodPost, "/", strings.NewReader("{\"a\":\"\xfc\"}")))
	if status, code, _ := StatusOf(err); status != http.StatusBadRequest || code != "invalid" || !strings.Contains(err.Error(), "not UTF-8") {
		t.Errorf("text in Latin-1: %v, status %d %s", err, status, code)
	}
}

func TestABodyThatTricklesInIsRefusedAfterAMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		near, stop := serveOne(t)
		start := time.Now()
		var trickle sync.WaitGroup
		trickle.Go(func() { // one byte every ten seconds: never idle, never done
			head := "PUT /things/a HTTP/1.1\r\nHost: x\r\nAuthorization: admin\r\nContent-Length: 1000\r\n\r\n"
			_, err := near.Write([]byte(head))
			for ; err == nil; _, err = near.Write([]byte("x")) {
				<-time.After(10 * time.Second)
			}
		})
		res, err := http.ReadResponse(bufio.NewReader(near), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = res.Body.Close() }()
		if took := time.Since(start); res.StatusCode != http.StatusRequestTimeout || took != bodyTimeout {
			t.Errorf("status %d after %s, want %d after %s", res.StatusCode, took, http.StatusRequestTimeout, bodyTimeout)
		}
		_ = near.Close()
		trickle.Wait()
		stop()
	})
}

func TestAStrangersBodyHoldsNoConnection(t *testing.T) {
	t.Parallel()
	for _, head := range []string{
		"PUT /things/a HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n", // not authenticated
		"PUT /nope HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n",     // no such route
		"POST /things/a HTTP/1.1\r\nHost: x\r\nAuthorization: admin\r\nTransfer-Encoding: chunked\r\n\r\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			near, stop := serveOne(t)
			start := time.Now()
			if _, err := near.Write([]byte(head)); err != nil {
				t.Fatal(err)
			}
			from := bufio.NewReader(near)
			res, err := http.ReadResponse(from, nil)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := io.Copy(io.Discard, res.Body); err != nil {
				t.Error(err)
			}
			if _, err := from.ReadByte(); !errors.Is(err, io.EOF) || res.StatusCode < 400 {
				t.Errorf("%q: status %d and then %v, want an error status and a closed connection", head, res.StatusCode, err)
			}
			if took := time.Since(start); took > dropPatience+time.Second {
				t.Errorf("%q kept the connection open for %s", head, took)
			}
			stop()
		})
	}
}

func FuzzDecodeJSON(f *testing.F) {
	f.Add([]byte(`{"id":"a"}`))
	f.Fuzz(func(t *testing.T, doc []byte) {
		var into client.PackageRequest
		if err := DecodeJSON(doc, &into); err != nil && !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("%q: %v, want ErrInvalid", doc, err)
		}
	})
}
