package api_test

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/api"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// replaying is a master that shows an old state until it has a leader.
type replaying struct {
	state.Feed
	old    state.View
	leader time.Time
}

func (f replaying) View() state.View {
	if time.Now().Before(f.leader) {
		return f.old
	}
	return f.Feed.View()
}

func (f replaying) Read(ctx context.Context) (state.View, error) {
	if time.Now().Before(f.leader) {
		return state.View{}, dcos.ErrUnavailable
	}
	return f.Feed.Read(ctx)
}

func TestAStartingMasterChecksTokensAgainstTheNewestState(t *testing.T) {
	t.Parallel()
	c, gone, late := apitest.New(), apitest.User("gone", "a long password", nil), apitest.User("late", "a long password", nil)
	c.Do(state.PutUser{User: gone})
	old := c.View()
	c.Do(state.RemoveUser{ID: gone.ID}, state.PutUser{User: late})
	synctest.Test(t, func(t *testing.T) {
		keys, err := auth.NewClusterKeys("test", time.Now(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		gate := auth.NewGate(func() *auth.ClusterKeys { return keys }, nil)
		for _, one := range []struct {
			user   string
			known  state.View
			leader time.Duration
			want   error
		}{
			{gone.ID, old, time.Second, dcos.ErrUnauthenticated},
			{late.ID, c.View(), time.Second, nil},
			{gone.ID, old, time.Hour, nil}, // without a leader it goes by what it has
		} {
			u, _ := one.known.User(one.user)
			token, err := gate.Issue(u)
			if err != nil {
				t.Fatal(err)
			}
			r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
			r.Header.Set("Authorization", "Bearer "+token)
			feed := replaying{c, old, time.Now().Add(one.leader)}
			if _, err := (api.Credentials{Bearers: gate, Feed: feed, CaughtUp: api.AwaitCatchUp(feed)}).Authenticate(r); !errors.Is(err, one.want) {
				t.Errorf("%s, with a leader after %s: %v, want %v", one.user, one.leader, err, one.want)
			}
		}
	})
}

// lagging is a master that catches up during a read.
type lagging struct {
	state.Feed
	has state.View
}

func (f *lagging) View() state.View { return f.has }

func (f *lagging) Read(ctx context.Context) (v state.View, err error) {
	f.has, err = f.Feed.Read(ctx)
	return f.has, err
}

func TestAReadThatCatchesUpChecksItsTokenAgain(t *testing.T) {
	t.Parallel()
	c := apitest.New()
	c.Do(state.PutUser{User: apitest.User("gone", "a long password", nil)}, state.PutUser{User: apitest.User("kept", "a long password", nil)})
	old := c.View()
	c.Do(state.RemoveUser{ID: "gone"})
	keys, err := auth.NewClusterKeys("test", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	gate := auth.NewGate(func() *auth.ClusterKeys { return keys }, nil)
	for id, want := range map[string]int{"gone": http.StatusUnauthorized, "kept": http.StatusOK} {
		feed := &lagging{c, old}
		read := func(w http.ResponseWriter, r *http.Request) error {
			_, err := api.State{Feed: feed}.View(w, r)
			return err
		}
		h := apitest.Unchecked(api.Credentials{Bearers: gate, Feed: feed}, api.Dialect{Name: "test", WriteError: api.WriteProblem, Routes: []api.Route{
			{Method: http.MethodGet, Pattern: "/read", Access: api.LoggedIn, Handler: api.Handle(apitest.Quiet(), api.WriteProblem, read)},
		}})
		u, _ := old.User(id)
		token, err := gate.Issue(u)
		if err != nil {
			t.Fatal(err)
		}
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/read", nil)
		r.Header.Set("Authorization", "Bearer "+token)
		if h.ServeHTTP(w, r); w.Code != want {
			t.Errorf("%s: %d %s, want %d", id, w.Code, w.Body, want)
		}
	}
}
