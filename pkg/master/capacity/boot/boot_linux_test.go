package boot

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// booting is a bootServer with one rental, whose instance is "i-1".
type booting struct {
	bootServer
	token  string
	waited dcos.Rental
}

func newBooting(t *testing.T) *booting {
	t.Helper()
	token, _, err := auth.NewToken(dcos.RoleAgent, [32]byte{}, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	b := &booting{token: token.Reveal()}
	b.dir, b.log, b.sums = t.TempDir(), slog.New(slog.DiscardHandler), map[string]digested{}
	b.own = filepath.Join(b.dir, "own")
	b.rental = func(_ auth.Token, instance string) (*dcos.Rental, error) {
		switch instance {
		case "i-1":
			return &b.waited, nil
		case "unlisted":
			return nil, auth.ErrUnlisted
		}
		return nil, dcos.ErrDenied
	}
	b.note = func(_ context.Context, r *dcos.Rental, words string) {
		if r != nil {
			r.Progress = words
		}
	}
	if err := os.WriteFile(b.own, []byte("the binary"), 0o600); err != nil {
		t.Fatal(err)
	}
	return b
}

func (b *booting) ask(method, path, instance, body string) (int, string) {
	r, w := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Authorization", "Bearer "+b.token)
	r.Header.Set("Dcos-Instance", instance)
	b.handler().ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

// processors returns what uname -m prints here, and on the other kind of machine.
func processors() (own, other string) {
	if runtime.GOARCH == "arm64" {
		return "aarch64", "x86_64"
	}
	return "x86_64", "aarch64"
}

func TestOnlyMachinesThatAPoolWaitsForGetTheBinary(t *testing.T) {
	t.Parallel()
	b := newBooting(t)
	own, _ := processors()
	for _, instance := range []string{"i-1", "unlisted"} {
		if _, sum := b.ask(http.MethodGet, "/sha256/"+own, instance, ""); sum != fmt.Sprintf("%x\n", sha256.Sum256([]byte("the binary"))) {
			t.Errorf("%s: the digest is %q", instance, sum)
		}
		if _, got := b.ask(http.MethodGet, "/dcos/"+own, instance, ""); got != "the binary" {
			t.Errorf("%s: the binary is %q", instance, got)
		}
	}
	if status, _ := b.ask(http.MethodGet, "/dcos/"+own, "returned", ""); status != http.StatusForbidden {
		t.Errorf("a machine that nobody waits for: %d", status)
	}
	b.token = ""
	if status, _ := b.ask(http.MethodGet, "/dcos/"+own, "i-1", ""); status != http.StatusUnauthorized {
		t.Errorf("without a token: %d", status)
	}
}

func TestTheRentalSaysWhyItsMachineCannotJoin(t *testing.T) {
	t.Parallel()
	b := newBooting(t)
	_, other := processors()
	says := func(method, path, body, want string) {
		t.Helper()
		if b.ask(method, path, "i-1", body); !strings.Contains(b.waited.Progress, want) {
			t.Errorf("after %s: %q, want %q", path, b.waited.Progress, want)
		}
	}
	file := filepath.Join(b.dir, "dcos-"+config.Version+"-"+goArch[other])
	says(http.MethodGet, "/sha256/riscv64", "", `dcos is not built for "riscv64"`)
	says(http.MethodGet, "/sha256/"+other, "", "put the dcos for that at "+file)
	self, err := os.Executable()
	if err == nil {
		err = os.Symlink(self, file)
	}
	if err != nil {
		t.Fatal(err)
	}
	says(http.MethodGet, "/sha256/"+other, "", file+" is not built for "+goArch[other])
	says(http.MethodPost, "/failed", "failed   healthy\n\x1b[2Jno   cgroups\n", "its installation has failed: failed healthy [2Jno cgroups")
}

func FuzzLastWords(f *testing.F) {
	f.Add("a\nb\xff\u2028" + strings.Repeat("ä", maxLastWords))
	f.Fuzz(func(t *testing.T, text string) {
		got := lastWords(text)
		if len(got) > maxLastWords || !utf8.ValidString(got) || strings.ContainsFunc(got, func(c rune) bool { return !unicode.IsPrint(c) }) {
			t.Errorf("%q", got)
		}
	})
}
