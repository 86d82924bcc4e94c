package images_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/images"
	"github.com/dcos-go/dcos/pkg/state"
)

// world is a master, whose disk is "", with the agents a and b.
type world struct {
	*apitest.Cluster
	images.Copies
	t     *testing.T
	disks map[dcos.NodeID]*blob.Store
	down  dcos.NodeID
	late  time.Duration
}

func newWorld(t *testing.T) *world {
	w, addrs := &world{Cluster: apitest.New(), t: t, disks: map[dcos.NodeID]*blob.Store{}}, map[dcos.NodeID]string{}
	for _, id := range []dcos.NodeID{"", "a", "b"} {
		w.disks[id] = &blob.Store{Dir: t.TempDir()}
		s := httptest.NewServer(w.disks[id].Routes())
		t.Cleanup(s.Close)
		addrs[id] = s.Listener.Addr().String()
	}
	w.Do(state.PutNode{Node: apitest.Node("a")}, state.PutNode{Node: apitest.Node("b")})
	w.Copies = images.Copies{Self: slices.Collect(w.View().Masters())[0].ID, Own: w.disks[""], Reach: func(h images.Holder) images.Disk {
		return blob.Remote(func(ctx context.Context) (net.Conn, error) {
			if h.Node == w.down {
				return nil, net.ErrClosed
			}
			return new(net.Dialer).DialContext(ctx, "tcp", addrs[h.Node])
		})
	}}
	return w
}

func (w *world) push(text string) error {
	digest := blob.Digest([]byte(text))
	if c := images.Announce(w.View()); c != nil {
		w.Do(c)
	}
	err := errors.Join(w.Own.Put(w.t.Context(), digest, strings.NewReader(text)), w.Secure(w.t.Context(), w.View(), []string{digest}, func(c state.Command) error { w.Do(c); return nil }))
	if err == nil {
		w.Do(state.PutImage{Image: dcos.StoredImage{Repository: "web", Digest: digest}, Tag: text})
	}
	return err
}

func (w *world) files(id dcos.NodeID) []string {
	all, _ := filepath.Glob(w.disks[id].Dir + "/*")
	return all
}

// repairs checks how many blobs the three machines then have, and how many are missing.
func (w *world) repairs(want string) state.ReportImages {
	w.t.Helper()
	if c := images.Announce(w.View()); c != nil {
		w.Do(c)
	}
	r, _ := w.Repair(w.t.Context(), w.View(), w.View().Time().Add(w.late))
	if w.Do(r); fmt.Sprint(len(w.files("")), len(w.files("a")), len(w.files("b")), len(r.Missing)) != want {
		w.t.Fatalf("got %v %v %v and %+v, want %s", w.files(""), w.files("a"), w.files("b"), r, want)
	}
	return r
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestBlobsOutliveAnyOneMachine(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	must(t, w.push("one"), os.RemoveAll(w.Own.Dir))
	w.repairs("1 1 0 0")

	w.Do(state.SetNodeState{Node: "a", Boot: apitest.Node("a").Boot, State: dcos.NodeLost})
	w.repairs("1 1 1 0")
	w.Do(state.PutNode{Node: apitest.Node("a")})
	if w.down = "b"; w.repairs("1 1 1 0").Problem == "" {
		t.Error("the silent holder is not reported")
	}
	w.down = ""
	w.repairs("1 0 1 0")

	must(t, os.RemoveAll(w.Own.Dir), os.WriteFile(w.files("b")[0], []byte("rot"), 0o600))
	w.repairs("0 0 0 1")
	must(t, w.push("one"))
	w.repairs("1 0 1 0")
}

func TestADamagedBlobIsReplacedWhenItIsRead(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	must(t, w.push("one"), os.WriteFile(w.files("")[0], []byte("rot"), 0o600))
	for _, want := range []string{"", "one"} {
		r, err := w.Open(t.Context(), w.View(), blob.Digest([]byte("one")))
		must(t, err)
		if got, err := io.ReadAll(r); string(got) != want || (err == nil) != (want != "") {
			t.Errorf("got %q, %v", got, err)
		}
		must(t, r.Close())
	}
}

func TestAPushWithoutASecondCopyFailsAndExpires(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	must(t, w.push("one"))
	w.disks["a"].Reserve, w.disks["b"].Reserve = 1<<60, 1<<60
	if err := w.push("two"); !strings.Contains(fmt.Sprint(err), "MiB free") {
		t.Errorf("got %v", err)
	}
	w.repairs("2 1 0 0")
	w.age()
	w.repairs("1 1 0 0")
}

func TestShipAnotherAgentStandsInForAFullOneAndRestoredMastersFindIt(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	must(t, w.push("one"))
	snapshot := w.View()
	w.disks["a"].Reserve = 1 << 60
	must(t, w.push("two"))
	w.repairs("2 0 2 0")

	w.Cluster = apitest.From(snapshot)
	w.Do(snapshot.AfterRestore()...)
	must(t, os.RemoveAll(w.Own.Dir))
	w.repairs("1 0 2 0")
}

func TestShipABuiltImageStaysAfterARestoreAndWhileItsTagIsNamed(t *testing.T) {
	t.Parallel()
	w, tag := newWorld(t), dcos.SourceTag+strings.Repeat("0", dcos.SourceDigits)
	expired := func(days, want int) {
		t.Helper()
		if got := w.View().ExpiredImages(w.View().Time().Add(time.Duration(days) * 24 * time.Hour)); len(got) != want {
			t.Errorf("after %d days, %d images have expired", days, len(got))
		}
	}
	must(t, w.push(tag))
	expired(2, 1)
	w.Do(w.View().AfterRestore()...)
	w.repairs("1 1 0 0")
	expired(2, 0)
	expired(8, 1)
	w.Do(state.PutApp{App: dcos.App{ID: "/web", Container: &dcos.Container{Image: "images.dcos/web:" + tag}}})
	expired(8, 0)
}

// age lets the master restart after the grace period.
func (w *world) age() {
	for _, name := range w.files("") {
		must(w.t, os.Chtimes(name, time.Time{}, time.Now().Add(-images.Grace)))
	}
	w.Own = &blob.Store{Dir: w.Own.Dir}
}

func TestRestoredMastersSpareForAWeekWhatANewerSnapshotNeeds(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	must(t, w.push("one"))
	snapshot := w.View()
	must(t, w.push("two"))
	w.Cluster = apitest.From(snapshot)
	w.Do(snapshot.AfterRestore()...)
	w.age()
	w.repairs("2 2 0 0")
	w.late = 8 * 24 * time.Hour
	w.repairs("1 2 0 0")
}

func TestOnlyOneOfManyAgentsGetsALayerFromItsRegistry(t *testing.T) {
	t.Parallel()
	type turn struct {
		node  dcos.NodeID
		ready <-chan blob.Source
		leave func()
	}
	for seed := range uint64(20) {
		var tracker images.Tracker
		var open []turn
		join := func(id dcos.NodeID) {
			ready, leave := tracker.Join(images.Swarm{}, func(dcos.NodeID) bool { return false })
			open = append(open, turn{id, ready, leave})
		}
		for i := range 1000 {
			join(dcos.NodeID(fmt.Sprint(i)))
		}
		random, downloads := rand.New(rand.NewPCG(seed, 0)), 0
		for range 20 {
			served := slices.DeleteFunc(slices.Clone(open), func(u turn) bool { return len(u.ready) == 0 })
			open = slices.DeleteFunc(open, func(u turn) bool { return len(u.ready) > 0 })
			for _, u := range served {
				if from := <-u.ready; random.IntN(5) == 0 { // the transfer fails
					join(u.node)
				} else if tracker.Offer(images.Swarm{}, blob.Source{Node: u.node}); from.Node == "" {
					downloads++
				}
				u.leave()
			}
		}
		if len(open) > 0 || downloads != 1 {
			t.Errorf("seed %d: %d wait after 20 rounds, and %d have asked the registry", seed, len(open), downloads)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(`{"schemaVersion":2,"config":{"digest":"sha256:1","size":2},"layers":[{"size":-1}],"manifests":[{}]}`, "application/vnd.oci.image.manifest.v1+json")
	f.Add(`{"schemaVersion":2,"manifests":[{}]}`, "application/vnd.oci.image.index.v1+json")
	f.Add(`{"schemaVersion":2,"mediaType":"text/html"}`, "")
	f.Fuzz(func(t *testing.T, doc, kind string) {
		i, _, err := images.Parse([]byte(doc), kind)
		if err == nil && (i.Blobs != nil && i.Children != nil || !strings.HasSuffix(i.MediaType, "+json")) || err != nil && !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("got %+v, %v", i, err)
		}
	})
}
