package apply_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func digest(n int) string { return fmt.Sprintf("sha256:%064d", n) }

func (w *world) withImage(image string, more ...string) *client.Apply {
	return w.files("shop", app("/shop/web", append(more, "container: {docker: {image: "+image+"}}")...),
		"{id: /shop/migrate, before: [web], run: {cmd: migrate, cpus: 0.01, docker: {image: "+image+"}}}")
}

// releases applies a request, and checks the image of the app and of its migration.
func (w *world) releases(r *client.Apply, want string, migrates bool) {
	w.t.Helper()
	plan := w.start(r)
	w.Settle()
	job, _ := w.View().Job("shop.migrate")
	if got := w.app("/shop/web").Container.Image; got != want || job.Work.Task.Container.Image != want ||
		migrates != slices.ContainsFunc(plan.Changes, func(d client.Difference) bool { return d.Runs }) {
		w.t.Fatalf("got %s and %s by %+v, want %s", got, job.Work.Task.Container.Image, plan.Changes, want)
	}
}

func TestAMovedTagIsReleasedWithItsMigration(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.tag = digest(1)
	w.releases(w.withImage("web"), "web@"+digest(1), true)
	w.apply(w.withImage("web"))

	w.tag = ""
	w.shows(w.withImage("web"), "web may have moved")
	w.apply(w.withImage("web"))

	w.tag = digest(2)
	w.apply(w.files("shop", w.exported()...))
	kept := w.withImage("web", "labels: {a: b}")
	kept.KeepImages = true
	w.releases(kept, "web@"+digest(1), true)
	w.shows(w.withImage("web", "labels: {a: b}"), "the tag of its image has moved")
	w.releases(w.withImage("web", "labels: {a: b}"), "web@"+digest(2), true)
}

func TestABareTagRestartsNothingUntilItMoves(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.Reports = func(_ *dcos.App, s *dcos.Status) { s.Digests = []string{digest(1)} }
	w.releases(w.withImage("web"), "web", true)
	w.tag = digest(1)
	w.apply(w.withImage("web"))
	w.tag = digest(2)
	w.releases(w.withImage("web"), "web@"+digest(2), true)
}

func TestImagesThatARollbackNeedsAreKeptForYears(t *testing.T) {
	t.Parallel()
	const web = "images.dcos/shop/web"
	w := newWorld(t)
	if _, err := w.plan(w.withImage(web)); err == nil {
		t.Error("an image that was never pushed is taken")
	}
	push := func(n int, tag string, children ...string) {
		w.Do(state.PutImage{Image: dcos.StoredImage{Repository: "shop/web", Digest: digest(n), Children: children}, Tag: tag})
	}
	push(1, "")
	push(2, "latest", digest(1))
	w.releases(w.withImage(web), web+"@"+digest(2), true)
	push(3, "latest")
	push(4, "latest")
	w.releases(w.withImage(web), web+"@"+digest(4), true)
	push(5, "latest")

	for after, want := range map[time.Duration]string{23 * time.Hour: "12345", 25 * time.Hour: "1245", 20_000 * time.Hour: "1245"} {
		v, _, _ := w.View().Try(w.View().Time().Add(after), state.CollectImages{})
		got := ""
		for i := range v.Images() {
			got += i.Digest[len(i.Digest)-1:]
		}
		if got != want {
			t.Errorf("after %s there are %s, want %s", after, got, want)
		}
	}
	for n := 1; n <= 5; n++ {
		_, res, _ := w.View().Try(w.View().Time(), state.RemoveImage{Name: dcos.ImageName{Repository: "shop/web", Digest: digest(n)}})
		if (res.Err() == nil) != (n == 3 || n == 5) {
			t.Errorf("removing %d: %v", n, res.Err())
		}
	}
}

func TestShipImagesGoThatNoRollbackReaches(t *testing.T) {
	t.Parallel()
	const web = "images.dcos/shop/web"
	w := newWorld(t)
	for n := range 60 {
		w.Do(state.PutImage{Image: dcos.StoredImage{Repository: "shop/web", Digest: digest(n)}, Tag: "latest"})
		w.releases(w.withImage(web), web+"@"+digest(n), true)
	}
	if gone := w.View().ExpiredImages(w.View().Time().Add(25 * time.Hour)); len(gone) != 9 || gone[8].Digest != digest(8) {
		t.Errorf("%d images have expired, want the first 9", len(gone))
	}
}
