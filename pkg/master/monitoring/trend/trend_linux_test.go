package trend

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/master/cluster/masterdir"
	"github.com/dcos-go/dcos/pkg/master/cluster/member"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
)

func testMaster(t *testing.T) *member.Member {
	t.Helper()
	c, log := config.Config{DataDir: t.TempDir(), Advertise: "127.0.0.1"}, slog.New(slog.DiscardHandler)
	files, err := masterdir.Open(t.Context(), c, true, c.Advertise, log)
	if err != nil {
		t.Fatal(err)
	}
	return &member.Member{Config: c, Files: files, Log: log}
}

// remember records an hour of use of 20 nodes and of the cluster.
func remember(u *Use) {
	p := usage.Unknown()
	p[usage.CPUs] = 2
	for at := time.Now().Add(-time.Hour); at.Before(time.Now()); at = at.Add(usage.Hour.Step()) {
		u.store.Add(at, usage.Key{Of: usage.Cluster}, p)
		u.store.Add(at, usage.Key{Of: usage.Traffic, ID: "/shop"}, p)
		for i := range 20 {
			u.store.Add(at, usage.Key{Of: usage.Node, ID: string(rune('a' + i))}, p)
		}
	}
}

// knows returns how many values of the last hour a history has for a node.
func knows(u *Use, node string) (n int) {
	_, points := u.Window(usage.Key{Of: usage.Node, ID: node}, usage.Hour)
	for _, p := range points {
		if p.Known(usage.CPUs) {
			n++
		}
	}
	return n
}

func TestTheHistoryOfUseIsThereAfterARestart(t *testing.T) {
	m := testMaster(t)
	u := NewUse(m)
	remember(u)
	u.save()
	next := NewUse(m)
	next.load()
	if n := knows(next, "t"); n < 238 || next.complete.IsZero() {
		t.Errorf("%d values are left after a restart, complete up to %s", n, next.complete)
	}
	if _, ok := next.Newest(usage.Key{Of: usage.Traffic, ID: "/shop"}); !ok {
		t.Error("the requests of an app are lost in a restart")
	}
	b, err := os.ReadFile(next.file())
	if err != nil {
		t.Fatal(err)
	}
	b[len(b)/2] ^= 1
	if err := os.WriteFile(next.file(), b, 0o600); err != nil {
		t.Fatal(err)
	}
	damaged := NewUse(m)
	damaged.load()
	if first, last := knows(damaged, "a"), knows(damaged, "t"); first < 238 || last != 0 || !damaged.complete.IsZero() {
		t.Errorf("from a file with damage in the middle, the first node has %d values and the last %d, complete up to %s", first, last, damaged.complete)
	}
}

func TestOnlyMastersCopyTheHistoryOfUse(t *testing.T) {
	m := testMaster(t)
	u := NewUse(m)
	remember(u)
	table, err := api.NewTable(u.Routes())
	if err != nil {
		t.Fatal(err)
	}
	get := func(kind auth.Kind, query string) *httptest.ResponseRecorder {
		who := auth.System()
		who.ID, who.Kind = "x", kind
		w := httptest.NewRecorder()
		api.New(api.Config{Table: table, Auth: api.Trusted(who), Log: m.Log}).ServeHTTP(w, httptest.NewRequest(http.MethodPost, useRoute+query, nil))
		return w
	}
	if w := get(auth.KindUser, "?since=0"); w.Code != http.StatusForbidden {
		t.Errorf("an administrator gets %d", w.Code)
	}
	if w := get(auth.KindNode, ""); w.Code != http.StatusUnprocessableEntity {
		t.Errorf("without a time a master gets %d", w.Code)
	}
	other := NewUse(m)
	if err := other.merge(bytes.NewReader(get(auth.KindNode, "?since=0").Body.Bytes())); err != nil || knows(other, "t") < 238 {
		t.Errorf("the copy has %d values, %v", knows(other, "t"), err)
	}
}
