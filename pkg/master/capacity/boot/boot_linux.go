// Package boot is what every master does for rented machines: it writes their user data, sends them the
// binary, and tells the leader how far they have come and when their cloud takes them back. Only
// machines that a pool waits for get the binary. It never calls a provider.
package boot

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/machine/fleet"
)

// Limits of what machines without dcos may ask of a master.
const (
	bootConns        = 256
	bootConnsPerHost = 32
	bootAnswerTime   = 5 * time.Second  // for everything but the binary
	bootSendTime     = 30 * time.Minute // for the binary
	maxLastWords     = 400              // bytes
)

// goArch has Go's names for the processors that dcos is built for, by those of uname -m.
var goArch = map[string]string{"x86_64": "amd64", "aarch64": "arm64"}

// bootServer answers the user data of pools' machines: it sends the binary, and takes the last words
// of an installation that has failed.
type bootServer struct {
	rental func(token auth.Token, instance string) (*dcos.Rental, error)
	note   func(ctx context.Context, r *dcos.Rental, words string)
	own    string // the running binary
	dir    string // has those for other processors
	log    *slog.Logger

	mu   sync.Mutex
	sums map[string]digested // guarded by mu; by processor
}

// digested is the SHA-256 of a file.
type digested struct {
	of  fs.FileInfo
	sum string
}

// Serve serves the machines of pools until ctx ends. l must be part of the peer port, whose certificate
// is always the cluster's own.
func (m Machines) Serve(ctx context.Context, l net.Listener) error {
	s := &bootServer{
		rental: func(token auth.Token, instance string) (*dcos.Rental, error) {
			return m.Files.Keys().RentalFor(m.Raft.View(), token, instance)
		},
		// An upgrade replaces the file before it ends this process.
		note: m.noteRental, own: "/proc/self/exe", dir: filepath.Join(m.Config.DataDir, "binaries"), log: m.Log, sums: map[string]digested{},
	}
	return api.Serve(ctx, api.LimitConns(l, bootConns, bootConnsPerHost), s.handler(), false, m.Log)
}

func (s *bootServer) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET "+fleet.BootSum+"{arch}", s.guarded(s.sendSum))
	mux.Handle("GET "+fleet.BootBinary+"{arch}", s.guarded(s.sendBinary))
	mux.Handle("POST "+fleet.BootFailed, s.guarded(s.takeFailure))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, end := http.NewResponseController(w), time.Now().Add(bootAnswerTime)
		_, _ = c.SetReadDeadline(end), c.SetWriteDeadline(end.Add(bootAnswerTime)) // a dead connection fails at its next use
		w.Header().Set("Connection", "close")
		mux.ServeHTTP(w, r)
	})
}

// guarded lets only machines that a pool waits for reach h. Their rental is nil if a group has not
// listed them yet.
func (s *bootServer) guarded(h func(http.ResponseWriter, *http.Request, *dcos.Rental) error) http.Handler {
	return api.Handle(s.log, api.WriteProblem, func(w http.ResponseWriter, r *http.Request) error {
		token, err := auth.ParseToken(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
		if err != nil {
			return fmt.Errorf("%w: this port serves only the machines of pools; the API has another", dcos.ErrUnauthenticated)
		}
		rental, err := s.rental(token, r.Header.Get(fleet.BootInstance))
		if err != nil && !errors.Is(err, auth.ErrUnlisted) {
			return err
		}
		return h(w, r, rental)
	})
}

func (s *bootServer) sendSum(w http.ResponseWriter, r *http.Request, rental *dcos.Rental) error {
	sum, err := s.sum(r.PathValue("arch"))
	if err != nil {
		s.note(r.Context(), rental, "it has no binary: "+lastWords(err.Error()))
		return err
	}
	if rental != nil && rental.Progress == "" {
		s.note(r.Context(), rental, "it has asked a master for the binary, and has not been heard from since: see /var/log/cloud-init-output.log on such a machine")
	}
	fmt.Fprintln(w, sum)
	return nil
}

func (s *bootServer) sendBinary(w http.ResponseWriter, r *http.Request, _ *dcos.Rental) error {
	f, err := s.open(r.PathValue("arch"))
	if err != nil {
		return err
	}
	defer f.Close()
	c := http.NewResponseController(w)
	_, _ = c.SetReadDeadline(time.Time{}), c.SetWriteDeadline(time.Now().Add(bootSendTime)) // a dead connection fails at its next use
	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(w, r, "", time.Time{}, f)
	return nil
}

func (s *bootServer) takeFailure(w http.ResponseWriter, r *http.Request, rental *dcos.Rental) error {
	text, err := io.ReadAll(io.LimitReader(r.Body, 16<<10))
	if err != nil {
		return fmt.Errorf("%w: read the machine's last words: %w", dcos.ErrInvalid, err)
	}
	s.note(r.Context(), rental, "its installation has failed: "+lastWords(string(text)))
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// lastWords makes one short, printable line of text.
func lastWords(text string) string {
	text = strings.Join(strings.FieldsFunc(text, func(c rune) bool { return c == ' ' || !unicode.IsPrint(c) }), " ")
	return english.Cut(text, maxLastWords)
}

// open opens the binary for a processor, which is named as by uname -m. The name of another
// processor's file has the version, so that an upgrade does not leave an old one in use.
func (s *bootServer) open(arch string) (*os.File, error) {
	name, known := goArch[arch]
	if !known {
		return nil, fmt.Errorf("%w: dcos is not built for %.20q: choose a type with an x86_64 or aarch64 processor", dcos.ErrNotFound, arch)
	}
	if name == runtime.GOARCH {
		return os.Open(s.own)
	}
	path := filepath.Join(s.dir, "dcos-"+config.Version+"-"+name)
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("%w: its processor is %s, unlike the masters': put the dcos for that at %s on every master, or choose another type", dcos.ErrNotFound, name, path)
	}
	have, err := fleet.ArchOf(f, path)
	if err == nil && have != arch {
		err = fmt.Errorf("%w: %s is not built for %s: replace it", dcos.ErrInvalid, path, name)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// sum returns the SHA-256 of the binary for a processor.
func (s *bootServer) sum(arch string) (string, error) {
	f, err := s.open(arch)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", fmt.Errorf("read the binary: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if d, ok := s.sums[arch]; ok && os.SameFile(d.of, info) && d.of.ModTime().Equal(info.ModTime()) {
		return d.sum, nil
	}
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", fmt.Errorf("read the binary: %w", err)
	}
	s.sums[arch] = digested{info, fmt.Sprintf("%x", h.Sum(nil))}
	return s.sums[arch].sum, nil
}
