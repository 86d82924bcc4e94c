package starter

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/batch"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// A command is a request of HTTP/2, which brings flow control and tells when the caller goes. Its
// body is standard input. The answer consists of frames: a kind, four bytes with a number, and for
// output so many bytes.
const (
	frameOutput = iota + 1
	frameErrors
	frameExit
)

// gang is the members that run commands for each other. Without mpi it has only this task.
type gang struct {
	peers []string // HOST:PORT
	rank  int
	key   string // the path of the file
}

func ownGang() gang {
	g := gang{peers: strings.Split(os.Getenv(batch.PeersVariable), ","), key: inSandbox(batch.Key)}
	g.rank, _ = strconv.Atoi(os.Getenv("DCOS_RANK")) // a script on one node has none
	if !exists(batch.Key) || g.rank < 0 || g.rank >= len(g.peers) {
		return gang{peers: []string{"localhost:0"}}
	}
	return g
}

// secure returns TLS for either side. Both prove that they have the one key of the attempt.
func (g gang) secure() (*tls.Config, error) {
	seed, err := os.ReadFile(g.key)
	if err != nil {
		return nil, fmt.Errorf("read the key of the run: %w", err)
	}
	if len(seed) < ed25519.SeedSize {
		return nil, errors.New("the key of the run is too short")
	}
	key := ed25519.NewKeyFromSeed(seed[:ed25519.SeedSize])
	cert, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.Public(), key)
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: key}},
		ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true,
		InsecureSkipVerify: true, //nolint:gosec // VerifyConnection checks the key itself
		VerifyConnection: func(s tls.ConnectionState) error {
			if len(s.PeerCertificates) == 0 || !ed25519.PublicKey(key[ed25519.SeedSize:]).Equal(s.PeerCertificates[0].PublicKey) {
				return errors.New("the other side is no member of this attempt")
			}
			return nil
		},
	}, err
}

func onlyHTTP2() *http.Protocols {
	p := new(http.Protocols)
	p.SetHTTP2(true)
	return p
}

// run runs a process in a member, and returns its exit code. The end of ctx sends it SIGTERM.
func (g gang) run(ctx context.Context, member int, p process) (int, error) {
	switch member {
	case g.rank:
		return p.run(ctx, nil), nil
	case 0:
		return exitBroken, errors.New("the first member takes no commands from the others")
	}
	code, err := g.call(ctx, g.peers[member], p)
	if err != nil {
		return exitBroken, fmt.Errorf("member %d at %s: %w", member, g.peers[member], err)
	}
	return code, nil
}

func (g gang) call(ctx context.Context, peer string, p process) (int, error) {
	config, err := g.secure()
	if err != nil {
		return 0, err
	}
	transport := &http.Transport{
		TLSClientConfig: config, Protocols: onlyHTTP2(), DisableCompression: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return await(ctx, peer, p.errors) },
	}
	defer transport.CloseIdleConnections()
	post := func(path string, query url.Values, body io.Reader) (*http.Response, error) {
		req, err := http.NewRequestWithContext(context.WithoutCancel(ctx), http.MethodPost, "https://"+peer+path+"?"+query.Encode(), body)
		if err != nil {
			return nil, err
		}
		return transport.RoundTrip(req)
	}
	input, feed := io.Pipe() // unlike standard input, it ends a read when it is closed
	go pour(feed, p.input)
	id := []string{rand.Text()}
	res, err := post("/run", url.Values{"id": id, "arg": p.args, "env": p.env, "dir": {p.dir}}, input)
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("it refuses the command: %s", res.Status)
	}
	defer context.AfterFunc(ctx, func() {
		if res, err := post("/stop", url.Values{"id": id}, nil); err == nil { // otherwise the answer breaks off too
			res.Body.Close()
		}
	})()
	return readFrames(res.Body, p.output, p.errors)
}

// await connects to a member, which may still be pulling its image. If it never starts, the
// cluster stops the caller too.
func await(ctx context.Context, peer string, notes io.Writer) (net.Conn, error) {
	dialer, delays := net.Dialer{Timeout: 3 * time.Second}, backoff.New(20*time.Millisecond, time.Second)
	for told := time.Now(); ; {
		conn, err := dialer.DialContext(ctx, "tcp", peer)
		if err == nil || !sleep.For(ctx, delays.Next()) {
			return conn, err
		}
		if time.Since(told) > time.Minute {
			fmt.Fprintf(notes, "dcos: waiting for a member to start: %v\n", err)
			told = time.Now()
		}
	}
}

// readFrames passes output on, and returns the exit code. It needs no more memory for large frames.
func readFrames(from io.Reader, output, errs io.Writer) (int, error) {
	for {
		var head [5]byte
		_, err := io.ReadFull(from, head[:])
		switch n := binary.BigEndian.Uint32(head[1:]); {
		case err != nil:
		case head[0] == frameOutput:
			_, err = io.CopyN(output, from, int64(n))
		case head[0] == frameErrors:
			_, err = io.CopyN(errs, from, int64(n))
		case head[0] == frameExit && n <= exitBroken:
			return int(n), nil
		default:
			err = errors.New("its answer is malformed")
		}
		if err != nil {
			return 0, fmt.Errorf("the command broke off: %w", err)
		}
	}
}
