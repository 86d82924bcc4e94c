package provision_test

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/cloud/account"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/provision"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// rig is a provisioner with a real state, and a provider whose Start does what a test wants.
type rig struct {
	cloud.Provider
	*testing.T
	provisioner *provision.Provisioner
	start       func(context.Context, cloud.Launch) error
	commits     chan state.Commit

	mu       sync.Mutex
	store    *state.Store
	secrets  []string // with which a provider was opened
	launches []cloud.Launch
	stopped  []string
}

func newRig(t *testing.T, start func(context.Context, cloud.Launch) error) *rig {
	r := &rig{T: t, start: start, store: state.New(), commits: make(chan state.Commit, 1000)}
	r.must(state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "test", Level: state.Level}})
	r.provisioner = provision.NewProvisioner(provision.Config{
		Proposer: r, Feed: r, Log: slog.New(slog.DiscardHandler),
		Open: func(c cloud.Config) (cloud.Provider, error) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.secrets = append(r.secrets, string(c.Secret))
			return r, nil
		},
		Secret: func(v state.View, id dcos.SecretID) ([]byte, error) {
			s, _ := v.Secret(id)
			return s.Current().Sealed, nil
		},
		UserData: func(_ state.View, _ *dcos.Pool, rental *dcos.Rental) (string, error) { return "for " + rental.ID, nil },
	})
	var running sync.WaitGroup
	runtime := &control.Runtime{Proposer: r, Feed: r, Log: slog.New(slog.DiscardHandler)}
	running.Go(func() { runtime.Run(t.Context(), r.provisioner.Controller()) })
	t.Cleanup(running.Wait)
	return r
}

func (r *rig) must(cmds ...state.Command) {
	r.Helper()
	if res, err := r.Propose(r.Context(), state.Origin{}, cmds...); err != nil || res.Err() != nil {
		r.Fatal(err, res.Err())
	}
}

func (r *rig) Propose(_ context.Context, _ state.Origin, cmds ...state.Command) (state.Result, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p, err := state.EncodeProposal(state.Proposal{Commands: cmds})
	if err != nil {
		return state.Result{}, err
	}
	commit, results, err := r.store.Apply(r.store.View().Index()+1, state.EncodeEntry(dcos.TimeOf(time.Now()), p))
	if err != nil {
		return state.Result{}, err
	}
	r.commits <- commit
	return results[0], nil
}

func (r *rig) View() state.View {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.store.View()
}

func (r *rig) Read(context.Context) (state.View, error) { return r.View(), nil }

func (r *rig) Watch(ctx context.Context, _ dcos.Index) (iter.Seq2[state.Commit, error], error) {
	return func(yield func(state.Commit, error) bool) {
		for more := true; more; {
			select {
			case c := <-r.commits:
				more = yield(c, nil)
			case <-ctx.Done():
				return
			}
		}
	}, nil
}

func (r *rig) List(context.Context) (cloud.Listing, error) { return cloud.Listing{}, nil }

func (r *rig) Start(ctx context.Context, l cloud.Launch) (cloud.Instance, error) {
	r.mu.Lock()
	r.launches = append(r.launches, l)
	r.mu.Unlock()
	return cloud.Instance{ID: "i-" + l.Rental, Rental: l.Rental}, r.start(ctx, l)
}

func (r *rig) Stop(_ context.Context, id string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = append(r.stopped, id)
	return nil
}

// after lets time pass, and returns the words of the pool's troubles.
func (r *rig) after(d time.Duration) (words string) {
	<-time.After(d)
	synctest.Wait()
	for _, tr := range r.View().Troubles("burst") {
		words += tr.Kind + ": " + tr.Words
	}
	return words
}

func poolOfTwo(secret string) state.PutPool {
	p := testPool("burst")
	p.Min, p.Provider.Secret = 2, secret
	return state.PutPool{Pool: p}
}

func TestTheProvisionerStartsMachinesWithTheirUserDataAndOneLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(context.Context, cloud.Launch) error { return nil })
		r.after(time.Minute)
		r.must(poolOfTwo(""))
		if words := r.after(time.Second); words != "" || len(r.launches) != 2 || len(r.secrets) != 1 {
			t.Fatalf("%q, launches %+v, opened %d times", words, r.launches, len(r.secrets))
		}
		for _, l := range r.launches {
			if rental, ok := r.View().Rental(l.Rental); !ok || rental.Instance != "i-"+l.Rental || l.UserData != "for "+l.Rental {
				t.Errorf("%+v for %+v", l, rental)
			}
		}
	})
}

func TestAMissingSecretIsSaidAndANewOneIsUsedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r *rig
		r = newRig(t, func(context.Context, cloud.Launch) error {
			r.mu.Lock()
			defer r.mu.Unlock()
			if r.secrets[len(r.secrets)-1] != "right" {
				return &cloud.Error{Kind: cloud.Login, Words: "wrong keys"}
			}
			return nil
		})
		r.must(poolOfTwo("/cloud"))
		if words := r.after(time.Minute); !strings.Contains(words, "dcos secret set /cloud") {
			t.Fatalf("without the secret: %q", words)
		}
		if _, err := r.provisioner.Check(t.Context(), r.View(), new(poolOfTwo("/cloud").Pool)); !errors.As(err, new(*cloud.Error)) {
			t.Errorf("check: %v", err)
		}
		r.must(state.SetSecret{ID: "/cloud", Sealed: []byte("wrong")})
		if words := r.after(time.Second); words != "login: wrong keys" {
			t.Fatalf("with wrong keys: %q", words)
		}
		r.must(state.SetSecret{ID: "/cloud", Sealed: []byte("right")})
		if words := r.after(time.Second); words != "" || r.View().Machines("burst") != 2 {
			t.Fatalf("with the right keys: %q, %d machines", words, r.View().Machines("burst"))
		}
	})
}

func TestAProviderThatHangsOrPanicsIsATroubleAndItsMachinesStillCount(t *testing.T) {
	for want, start := range map[string]func(context.Context, cloud.Launch) error{
		"did not answer within 60 seconds": func(ctx context.Context, _ cloud.Launch) error { <-ctx.Done(); return ctx.Err() },
		"could not be read (odd)":          func(context.Context, cloud.Launch) error { panic("odd") },
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, start)
			r.must(poolOfTwo(""))
			if words := r.after(provision.CallTimeout + time.Second); !strings.Contains(words, want) || r.View().Machines("burst") != 2 || len(r.launches) != 2 {
				t.Errorf("%q, %d machines, %d launches", words, r.View().Machines("burst"), len(r.launches))
			}
		})
	}
}

func TestAClusterThatEndsReturnsItsMachinesAndNamesThoseNotKnownToBeGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(context.Context, cloud.Launch) error { return nil })
		r.must(poolOfTwo(""))
		r.after(time.Second)
		r.provisioner.Close(t.Context())
		synctest.Wait()
		if left := provision.Unreturned(r.View()); len(r.launches) != 2 || len(r.stopped) != 2 || !strings.Contains(left, r.stopped[0]+" of pool burst") {
			t.Errorf("%d started, %q stopped, and left are:\n%s", len(r.launches), r.stopped, left)
		}
	})
}

func TestARetryAfterOfAnyCloudReachesTheCore(t *testing.T) {
	for _, header := range []string{"3000", time.Now().Add(3000 * time.Second).UTC().Format(http.TimeFormat)} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", header)
			w.WriteHeader(http.StatusTooManyRequests)
		}))
		t.Cleanup(server.Close)
		r := &rig{start: func(ctx context.Context, _ cloud.Launch) error {
			client, _ := account.Client("")
			request, _ := http.NewRequestWithContext(ctx, http.MethodGet, server.URL, http.NoBody)
			answer, err := client.Do(request)
			if err != nil {
				return err
			}
			return errors.Join(answer.Body.Close(), &cloud.Error{Kind: cloud.Throttled})
		}}
		a := provision.Perform(t.Context(), r, provision.Call{Op: provision.OpStart, Rental: &dcos.Rental{}}, "")
		if e := new(cloud.Error); !errors.As(a.Err, &e) || e.Kind != cloud.Throttled || e.RetryAfter.Round(1000*time.Second) != 3000*time.Second {
			t.Errorf("%s: %#v", header, a.Err)
		}
	}
}
