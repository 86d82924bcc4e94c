package postgres

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/backup"
	"github.com/dcos-go/dcos/pkg/postgres/quorum"
)

func TestKeepersBelieveAndAnswerOnlyTheirOwnService(t *testing.T) {
	t.Parallel()
	b := &board{config: &config{Secret: "ours"}, own: quorum.Status{Role: quorum.Primary}}
	ask := func(secret string, h http.HandlerFunc) (quorum.Status, error) {
		s := httptest.NewServer(h)
		defer s.Close()
		at := netip.MustParseAddrPort(s.Listener.Addr().String())
		return (&config{Secret: secret, Patience: 600, KeeperPort: int(at.Port())}).ask(t.Context(), at.Addr().String())
	}
	var earlier *http.Request
	if s, err := ask("ours", func(w http.ResponseWriter, r *http.Request) { earlier = r; b.ServeHTTP(w, r) }); err != nil || s.Role != quorum.Primary {
		t.Fatalf("got %+v, %v", s, err)
	}
	if _, err := ask("theirs", b.ServeHTTP); err == nil {
		t.Error("the status of another service is believed")
	}
	if _, err := ask("ours", func(w http.ResponseWriter, _ *http.Request) { b.ServeHTTP(w, earlier) }); err == nil {
		t.Error("the answer to an earlier question is believed")
	}
	w := httptest.NewRecorder()
	if b.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/status", nil)); w.Code == http.StatusOK {
		t.Error("anybody gets the status")
	}
}

func TestAnotherDatabaseAddsNothingToTheBackups(t *testing.T) {
	t.Parallel()
	series, err := backup.Open(backup.Place{URL: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	for _, database := range []string{"old", "old", "new"} {
		if err := claim(t.Context(), series, database); (err == nil) != (database == "old") {
			t.Errorf("%s: %v", database, err)
		}
	}
}

func TestACommitWaitsForAMajority(t *testing.T) {
	t.Parallel()
	all := []quorum.Member{"a", "b", "c", "d", "e"}
	for i, want := range []string{``, `ANY 1 ("b")`, `ANY 1 ("b", "c")`, `ANY 2 ("b", "c", "d")`, `ANY 2 ("b", "c", "d", "e")`} {
		if got := standbyNames(quorum.Voters{Members: all[:i+1]}, "a"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func FuzzReadRows(f *testing.F) {
	f.Add("D\x00\x00\x00\x0f\x00\x02\x00\x00\x00\x01x\xff\xff\xff\xffZ\x00\x00\x00\x05I")
	f.Add("D\x00\x00\x00\x00")
	f.Fuzz(func(t *testing.T, in string) {
		if rows, err := readRows(strings.NewReader(in)); err != nil && rows != nil {
			t.Errorf("got both %q and %v", rows, err)
		}
	})
}

func TestPgBouncerRejectsTheSameNetworksAsTheServer(t *testing.T) {
	t.Parallel()
	c := config{Access: []string{"host all all 10.1.2.3/16 reject", "host a b fd00::1/64 reject"}}
	if got := c.poolerFiles()["access"]; !strings.HasPrefix(got, "host all all 10.1.0.0/16 reject\nhost a b fd00::/64 reject\n") {
		t.Errorf("got %s", got)
	}
}
