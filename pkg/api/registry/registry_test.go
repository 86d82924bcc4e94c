package registry_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/registry"
	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/images"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

type world struct {
	*registry.Server
	c *apitest.Cluster
	t *testing.T
}

func newWorld(t *testing.T) world {
	c := apitest.NewAt(state.Level, dcos.Master{ID: 1, Name: "m", Peer: "m:1", API: "m:2", Voter: true, Level: state.Level})
	return world{&registry.Server{State: c.State(), Log: apitest.Quiet(), Copies: &images.Copies{Self: 1, Own: &blob.Store{Dir: t.TempDir()}}}, c, t}
}

// as returns the API for a user with one grant.
func (w world) as(path, action string) http.Handler {
	return apitest.Unchecked(api.Trusted{ID: path, Grants: []dcos.Grant{{Path: path, Actions: []string{action}}}}, w.Routes())
}

func (w world) do(h http.Handler, status int, line string, headers ...string) (location string) {
	w.t.Helper()
	words := append(strings.SplitN(line, " ", 3), "")
	got := apitest.Do(h, words[0], "/registry/v2/"+words[1], words[2], headers...)
	if got.Code != status {
		w.t.Errorf("%s: got %d %s, want %d", line, got.Code, got.Body, status)
	}
	return strings.TrimPrefix(got.Header().Get("Location"), "/v2/")
}

var (
	layer    = blob.Digest([]byte("source"))
	manifest = fmt.Sprintf(`{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json","config":{"digest":%q,"size":6}}`, layer)
)

func TestADigestOpensNothingToAnotherTeam(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	shop, blog := w.as("/apps/shop", "write"), w.as("/apps/blog", "full")
	at := w.do(shop, 202, "POST shop/web/blobs/uploads/")
	w.do(shop, 202, "PATCH "+at+" sou")
	w.do(shop, 416, "PATCH "+at+" sou", "Content-Range: 0-2")
	w.do(blog, 404, "PATCH "+strings.Replace(at, "shop", "blog", 1)+" x")
	w.do(shop, 201, "PUT "+at+"?digest="+layer+" rce", "Content-Range: 3-5")
	w.do(shop, 400, "PUT shop/web/manifests/1 "+strings.Replace(manifest, ":6}", ":7}", 1))
	w.do(shop, 400, "PUT shop/web/manifests/"+layer+" "+manifest)
	w.do(shop, 201, "PUT shop/web/manifests/1 "+manifest)
	w.do(shop, 201, "POST shop/api/blobs/uploads/?from=shop/web&mount="+layer)

	w.do(w.as("/files/shop", "read"), 200, "GET shop/web/blobs/"+layer)
	w.do(w.as("/apps", "read"), 403, "GET shop/web/blobs/"+layer)
	w.do(blog, 403, "GET shop/web/manifests/1")
	w.do(blog, 400, "GET blog/%2e%2e/shop/web/manifests/1")
	w.do(blog, 404, "GET blog/web/blobs/"+layer)
	w.do(blog, 204, "DELETE "+w.do(blog, 202, "POST blog/web/blobs/uploads/?from=shop/web&mount="+layer))
	w.do(blog, 400, "PUT blog/web/manifests/1 "+manifest)
	w.do(blog, 403, "POST public/base/blobs/uploads/")
	w.do(w.as("/", "full"), 201, "PUT public/base/manifests/1 "+manifest)
	w.do(blog, 200, "GET public/base/blobs/"+layer)

	w.c.Do(state.PutNode{Node: apitest.Node("a")}, state.PutNode{Node: apitest.Node("b")},
		state.PutApp{App: dcos.App{ID: "/shop/web", Instances: 1, Container: &dcos.Container{Image: "images.dcos/shop/web:1"}}})
	w.c.Run("/shop/web", "a")
	for node, status := range map[dcos.NodeID]int{"a": 200, "b": 403} {
		for method, path := range map[string]string{"GET": "/v2/shop/web/manifests/1", "POST": "/offer?repository=images.dcos/shop/web&digest=" + layer} {
			got := httptest.NewRecorder()
			if w.ServeAgent(got, httptest.NewRequest(method, path, http.NoBody), node); got.Code != status {
				t.Errorf("%s for agent %s: %d %s", path, node, got.Code, got.Body)
			}
		}
	}
}

func TestShipOnlyOperatorsChangeBundledImages(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	const ruby = "public/docker.io/library/ruby"
	operator, team := w.as("/apps", "write"), w.as("/apps/public", "full")
	w.do(operator, 201, "POST "+ruby+"/blobs/uploads/?digest="+layer+" source")
	w.do(operator, 201, "PUT "+ruby+"/manifests/1 "+manifest)
	w.do(team, 200, "GET "+ruby+"/manifests/1")
	w.do(team, 201, "PUT public/base/ruby/manifests/1 "+manifest)
	w.do(team, 403, "PUT "+ruby+"/manifests/2 "+manifest)
	w.do(team, 403, "DELETE "+ruby+"/manifests/1")
	if got, _ := w.State.Feed.View().Touches(state.RemoveImage{Name: dcos.BundledName("ruby:1")}); got[0] != state.RootGroup {
		t.Errorf("other routes ask for a grant on %s", got)
	}
}

func TestShipImagesOfATeamStayWithinItsQuota(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.c.Do(state.CreateTeam{Users: state.ChangeUserGroup{Name: "shop"}}, state.PutRole{Role: "shop"},
		state.PutQuota{Role: "shop", Quota: dcos.Quota{Limit: resource.Limit{Disk: new(resource.Whole(1))}}})
	h := w.as("/apps", "write")
	push := func(status int, repository, letter string) {
		t.Helper()
		content := strings.Repeat(letter, 400<<10)
		unsized, got := io.MultiReader(strings.NewReader(content)), httptest.NewRecorder()
		h.ServeHTTP(got, httptest.NewRequest(http.MethodPost, "/registry/v2/"+repository+"/blobs/uploads?digest="+blob.Digest([]byte(content)), unsized))
		if got.Code != status {
			t.Errorf("%s to %s: got %d %s", letter, repository, got.Code, got.Body)
		}
	}
	push(201, "shop/web", "a")
	waiting := w.do(h, 202, "POST shop/web/blobs/uploads/ "+strings.Repeat("w", 400<<10))
	push(201, "shop/api", "a")
	push(403, "shop/api", "b")
	push(403, "shop", "b")
	push(201, "blog/web", "b")
	w.do(h, 204, "DELETE "+waiting)
	push(201, "shop/api", "b")

	w.do(h, 201, "POST shop/web/blobs/uploads/?digest="+layer+" source")
	w.do(h, 201, "PUT shop/web/manifests/1 "+manifest)
	for i := range 1999 {
		w.c.Do(state.PutImage{Image: dcos.StoredImage{Repository: fmt.Sprint("shop/", i), Digest: layer}})
	}
	w.do(h, 201, "PUT shop/web/manifests/2 "+manifest)
	w.do(h, 403, "PUT shop/api/manifests/1 "+manifest)
	w.do(h, 201, "PUT blog/web/manifests/1 "+manifest)
}

func TestFailedUploadsLeaveNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		h := w.as("/apps", "write")
		w.do(h, 400, "POST web/blobs/uploads/?digest="+layer+" other")
		w.do(h, 400, "POST web/blobs/uploads/?digest=../x other")
		cut := io.MultiReader(strings.NewReader("sou"), iotest.ErrReader(io.ErrUnexpectedEOF))
		h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/registry/v2/web/blobs/uploads", cut))
		full, abandoned := w.do(h, 202, "POST web/blobs/uploads/"), w.do(h, 202, "POST web/blobs/uploads/ sou")
		w.Copies.Own.Reserve = 1 << 60
		w.do(h, 413, "PATCH "+full+" source")
		<-time.After(11 * time.Minute)
		w.do(h, 404, "GET "+abandoned)
		if left, err := os.ReadDir(w.Copies.Own.Dir); len(left) > 0 || err != nil {
			t.Errorf("got %v, %v", left, err)
		}
	})
}

func TestMarathonKeepsItsPaths(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]bool{
		"/v2/": true, "/v2/shop/web/blobs/uploads/": true, "/v2/tasks/manifests/tags": true,
		"/v2/apps/blog/tags/list": false, "/v2//groups/blobs/x": false, "/v2/queue/tags/delay": false, "/v2/tasks": false,
	} {
		if registry.Claims(path) != want {
			t.Errorf("%s: want %t", path, want)
		}
	}
}
