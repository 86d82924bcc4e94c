package image

import (
	"net/http"
	"runtime"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// mislabelled is a layer with the diff id of another.
type mislabelled struct {
	v1.Layer
	as v1.Layer
}

func (l mislabelled) DiffID() (v1.Hash, error) { return l.as.DiffID() }

func TestShipATeamGetsNoLayerByNamingIt(t *testing.T) {
	reg, code := newServer(t), layer(t, file{name: "code", body: "of the shop"})
	digest, _ := code.Digest()
	reg.before = func(w http.ResponseWriter, r *http.Request) bool {
		lacks := strings.HasSuffix(r.URL.Path, "/hollow/blobs/"+digest.String())
		if lacks {
			http.NotFound(w, r)
		}
		return lacks
	}
	team := &Isolated{Store: newStore(t, Config{})}
	pull := func(name string, l v1.Layer) error {
		reg.push(name, imageOf(t, runtime.GOARCH, v1.Config{Cmd: []string{name}}, l))
		reg.blobs.Store(0)
		_, err := team.Ensure(t.Context(), "", reg.host()+"/"+name, false, nil, noWait)
		return err
	}
	for _, name := range []string{"shop/web:1", "shop/copy:1", "shop/web:2"} {
		if err := pull(name, code); err != nil {
			t.Fatal(err)
		}
	}
	if n := reg.blobs.Load(); n != 1 {
		t.Errorf("a second version took %d blobs, expected only its configuration", n)
	}
	if pull("blog/web:1", mislabelled{layer(t, file{name: "other"}), code}) == nil {
		t.Error("the diff id was enough")
	}
	if pull("blog/hollow:1", code) == nil {
		t.Error("the digest was enough")
	}
	whole(t, team.Store, 1)
}
