// Package builds runs builds in the cluster's builders, which it installs when they are first needed.
//
// A build lasts as long as its request, and lives in the leader's memory. Only its image is stored.
package builds

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"iter"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/build"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	keptBuilds = 20 // of each builder, once they have ended
	keptOutput = 64 << 10
	aliveEvery = 15 * time.Second
)

type server struct {
	*endpoint.Server
	mu   sync.Mutex
	last []*record // guarded by mu, like their rows; oldest first
}

// record is what other requests see of a build.
type record struct {
	row    client.Build
	output []byte
	image  dcos.ImageName
	files  *io.PipeWriter
}

// Routes adds a master's routes.
func Routes(rt *endpoint.Router, shared *endpoint.Server) {
	s := &server{Server: shared}
	rt.Post("builds", "/apps", s.start, api.Doc{
		Summary: "Build an image, and keep it", Details: "The build ends with the request. An event with `want` asks for files.",
		Body: (*client.NewBuild)(nil), Answers: []api.Answer{{Status: http.StatusOK, Media: "text/event-stream", Body: (*client.BuildEvent)(nil), Many: true}},
	}).Stream().Upload(build.MaxRequest)
	rt.Put("builds/{id}/files", "/apps", s.receive, endpoint.Does("Send the contents of the files that a build wants, one after the other", nil)).
		ChangesNoState().By(api.LeaderOnly).Stream().Upload(build.MaxContext)
	rt.Get("builds", "/apps", s.list, endpoint.Lists[client.Build]("List the last builds under this leader")).By(api.LeaderOnly)
	rt.Get("builds/{id}", "/logs", s.show, endpoint.Shows[client.Build]("Show a build with the end of its output")).By(api.LeaderOnly)
}

func (s *server) start(w http.ResponseWriter, r *http.Request) error {
	b := &building{server: s, record: &record{}, r: r, events: make(chan client.BuildEvent)}
	dry, err := api.DryRun(r)
	if err = cmp.Or(err, api.ReadJSON(r, &b.order.NewBuild)); err != nil {
		return err
	}
	v := s.State.Feed.View()
	if err := b.admit(v); err != nil {
		return err
	}
	install, err := b.installation(v)
	switch would := fmt.Sprintf("build %s with %s", b.image, b.builder); {
	case err != nil:
		return err
	case dry && install != nil:
		return endpoint.DryRun(w, "install the package buildkit as "+string(b.builder), would)
	case dry:
		return endpoint.DryRun(w, would)
	case install != nil:
		_, err := s.State.Propose(api.AsMaster(r), install)
		if err != nil && wantedOptions(s.State.Feed.View(), b.builder) != nil { // another build may have been faster
			return fmt.Errorf("install the builder: %w", err)
		}
	}
	if events, err := api.StartEvents(w); err == nil { // or the client is gone
		b.stream(r.Context(), events, install != nil)
	}
	return nil
}

// admit checks a request, and completes its order.
func (b *building) admit(v state.View) error {
	who := api.PrincipalOf(b.r.Context())
	b.image, _ = dcos.OwnImage(b.order.Image)
	if err := cmp.Or(b.image.Check(), api.MayReach(b.r, b.image.Path())); err != nil {
		return err
	} else if b.image.Digest != "" {
		return fmt.Errorf("%w: image: give a tag in place of the digest", dcos.ErrInvalid)
	} else if err := build.Check(&b.order.NewBuild); err != nil {
		return fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
	}
	if err := b.chooseBuilder(v, who); err != nil {
		return err
	}
	for name, s := range b.order.Secrets {
		if s.Source == "" {
			continue
		}
		id, err := dcos.ParseSecretID(s.Source)
		if err = cmp.Or(err, auth.AllowSecret(who, id, auth.ActionExec)); err == nil {
			s.Value, err = secret.Value(v, b.ClusterKeys(), b.image.Path(), id)
		}
		if b.order.Secrets[name] = (client.BuildSecret{Value: s.Value}); err != nil {
			return fmt.Errorf("secret %s of the build: %w", name, err)
		}
	}
	b.order.Copies = copies(v)
	return b.State.Try(b.r, state.PutImage{Image: dcos.StoredImage{Repository: b.image.Repository, Digest: "sha256:" + strings.Repeat("0", 64)}})
}

// stream runs a build, and sends its events.
func (b *building) stream(ctx context.Context, to *api.Events, installed bool) {
	limit := cmp.Or(time.Duration(b.order.TimeoutSeconds)*time.Second, build.DefaultTimeout)
	ctx, b.stop = context.WithCancelCause(ctx)
	defer b.stop(nil)
	defer time.AfterFunc(limit, func() {
		b.stop(fmt.Errorf("%w: the build was stopped after %s: to allow more, give --build-timeout", dcos.ErrConflict, limit))
	}).Stop()
	b.wanted, b.files = io.Pipe()
	defer b.wanted.Close()
	b.stopped = ctx.Done()
	b.begin()
	ended := make(chan client.BuildEvent)
	go func() {
		image, err := b.run(ctx, installed)
		if err != nil {
			err = cmp.Or(context.Cause(ctx), err)
		}
		ended <- b.end(image, err)
	}()
	for last := false; !last; {
		var e client.BuildEvent
		select {
		case e = <-b.events:
		case e, last = <-ended:
		case <-time.After(aliveEvery):
		}
		if e.ID = b.row.ID; to.Send("", "", e) != nil {
			b.stop(nil)
		}
	}
}

func (b *building) begin() {
	b.row = client.Build{
		ID: strings.ToLower(rand.Text()), Image: b.image.String(), Builder: string(b.builder), By: api.PrincipalOf(b.r.Context()).ID,
		State: "running", StartedAt: b.State.Time().String(),
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	kept := 0
	for i, old := range slices.Backward(b.last) {
		if old.row.Builder == b.row.Builder && old.row.EndedAt != "" {
			if kept++; kept >= keptBuilds {
				b.last = slices.Delete(b.last, i, i+1)
			}
		}
	}
	b.last = append(b.last, b.record)
}

func (b *building) end(image string, err error) client.BuildEvent {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.row.State, b.row.EndedAt = "succeeded", b.State.Time().String(); err == nil {
		b.Builds.Succeeded.Add(1)
		return client.BuildEvent{Image: image}
	} else if b.r.Context().Err() != nil {
		err = fmt.Errorf("%w: the command that started the build has ended", dcos.ErrConflict)
	}
	p := api.ProblemOf(err)
	b.Builds.Failed.Add(1)
	b.row.State, b.row.Why = "failed", problem.Words(err, dcos.ErrConflict)
	return client.BuildEvent{Problem: &p}
}

// find returns a copy of the record that a request names.
func (s *server) find(r *http.Request) (record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range s.last {
		if b.row.ID == r.PathValue("id") && api.MayReach(r, b.image.Path()) == nil {
			return *b, nil
		}
	}
	return record{}, fmt.Errorf("%w: build %.40q: the leader knows only the last ones", dcos.ErrNotFound, r.PathValue("id"))
}

func (s *server) receive(w http.ResponseWriter, r *http.Request) error {
	b, err := s.find(r)
	if err != nil {
		return err
	} else if b.row.By != api.PrincipalOf(r.Context()).ID {
		return fmt.Errorf("%w: another user has started this build", dcos.ErrDenied)
	}
	defer b.files.Close()
	if _, err := io.Copy(b.files, r.Body); err != nil {
		return fmt.Errorf("%w: the files have not reached the builder: %w", dcos.ErrConflict, err)
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (s *server) show(w http.ResponseWriter, r *http.Request) error {
	b, err := s.find(r)
	if b.row.Output = string(b.output); err == nil {
		api.WriteJSON(w, http.StatusOK, b.row)
	}
	return err
}

func (s *server) list(w http.ResponseWriter, r *http.Request) error {
	key := func(b client.Build) string { return b.StartedAt + b.ID }
	all := func(v state.View) iter.Seq[client.Build] {
		s.mu.Lock()
		defer s.mu.Unlock()
		var rows []client.Build
		for _, b := range s.last {
			if row := b.row; v.Sees(b.image.Path()) {
				row.Why = "" // it quotes the Dockerfile
				rows = append(rows, row)
			}
		}
		slices.SortFunc(rows, func(a, b client.Build) int { return cmp.Compare(key(a), key(b)) })
		return slices.Values(rows)
	}
	return endpoint.Page(s.Server, w, r, all, key, func(_ state.View, b client.Build) client.Build { return b }, map[string]api.Column[client.Build]{
		"image": endpoint.Text(func(b client.Build) string { return b.Image }),
		"state": endpoint.Text(func(b client.Build) string { return b.State }),
	})
}

// Metrics adds the metrics of builds.
func Metrics(s *endpoint.Server, x *endpoint.Exposition) {
	const name, help = "dcos_builds_total", "Builds that have ended under this master."
	x.Count(name, help, float64(s.Builds.Succeeded.Load()), endpoint.Labels("result", "succeeded"))
	x.Count(name, help, float64(s.Builds.Failed.Load()), endpoint.Labels("result", "failed"))
}
