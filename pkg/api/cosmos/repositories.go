package cosmos

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/repository"
	"github.com/dcos-go/dcos/pkg/outbound"
	"github.com/dcos-go/dcos/pkg/state"
)

// bundled is the name of the repository that comes with dcos.
const bundled = "Bundled"

// readTime bounds how long a search waits for the newest list of repositories. It
// then uses the one that this master knows.
const readTime = 2 * time.Second

// packages returns the packages of all repositories.
func (s *server) packages(r *request) *catalog.Catalog {
	if r.packages == nil {
		r.packages = s.Repositories.Packages(r.http.Context(), s.newest(r))
	}
	return r.packages
}

func (s *server) newest(r *request) state.View {
	ctx, cancel := context.WithTimeout(r.http.Context(), readTime)
	defer cancel()
	v, err := s.State.Feed.Read(ctx)
	if err != nil {
		return s.State.Feed.View()
	}
	return v
}

// requested returns the package that a request contains or names. Work on it ends with
// the request.
func (s *server) requested(r *request) (*catalog.Package, error) {
	p, err := s.find(r)
	if err != nil {
		return nil, err
	}
	return p.Until(r.patience()), nil
}

// workTime bounds the work on a package's template and schema for a client that keeps
// waiting. Real packages need milliseconds.
const workTime = 20 * time.Second

// patience returns a function that tells when to give up work that begins now.
func (r *request) patience() func() error {
	end := time.Now().Add(workTime)
	return func() error {
		if err := r.http.Context().Err(); err != nil {
			return fmt.Errorf("%w: %w", dcos.ErrUnavailable, err)
		}
		if time.Now().After(end) {
			return fmt.Errorf("%w: it takes longer than %s: simplify it, or give smaller options", dcos.ErrInvalid, workTime)
		}
		return nil
	}
}

func (s *server) find(r *request) (*catalog.Package, error) {
	if r.body.Package == nil {
		return s.release(r)
	}
	if err := mayRunAnything(r); err != nil {
		return nil, err
	}
	p, err := catalog.Parse("uploaded", r.body.Package)
	if err != nil {
		return nil, fmt.Errorf("package: %w", err)
	}
	if name := r.body.PackageName; name != "" && name != p.Name {
		return nil, fmt.Errorf("%w: the request is for package %.80s and contains package %s", dcos.ErrInvalid, name, p.Name)
	}
	return p, nil
}

// mayRunAnything returns an error unless the user may create any app. A package of
// one's own can contain any, and the options of most others name an image or a command.
func mayRunAnything(r *request) error {
	return auth.Allow(api.PrincipalOf(r.http.Context()), auth.Permission{Path: "/apps", Action: auth.ActionWrite})
}

func (s *server) repositories(r *request) (any, error) {
	v := s.newest(r)
	s.Repositories.Packages(r.http.Context(), v) // reads those that were not read lately
	return s.listed(v), nil
}

// listed returns all repositories in their order.
func (s *server) listed(v state.View) client.RepositoryList {
	out := client.RepositoryList{Repositories: []client.Repository{}}
	at := 0
	for i, row := range v.Repositories() {
		status := s.Repositories.Status(row)
		out.Repositories = append(out.Repositories, client.Repository{Name: row.Name, URI: row.URI, Packages: status.Packages, Problem: status.Problem})
		if row.Place < 0 {
			at = i + 1
		}
	}
	out.Repositories = slices.Insert(out.Repositories, at, client.Repository{Name: bundled, URI: "bundled"})
	return out
}

func (s *server) addRepository(r *request) (any, error) {
	dryRun, err := api.DryRun(r.http)
	if err != nil {
		return nil, err
	}
	row, err := s.newRepository(&r.body)
	if err != nil {
		return nil, err
	}
	if err := mayRunAnything(r); err != nil {
		return nil, err
	}
	if _, err := position(s.State.Feed.View(), &row, r.body.Index); err != nil {
		return nil, err
	}
	if err := s.Repositories.Try(r.http.Context(), &row); err != nil {
		return nil, unreadable(&row, err)
	}
	if dryRun {
		return client.DryRun{DryRun: true, Would: []string{fmt.Sprintf("add package repository %s with %d packages", row.Name, s.Repositories.Status(&row).Packages)}}, nil
	}
	_, err = s.State.Decide(r.http, func(v state.View) (state.Command, error) {
		at, err := position(v, &row, r.body.Index)
		return state.PutRepository{Repository: row, At: at}, err
	})
	if err != nil {
		return nil, err
	}
	return s.listed(s.State.Feed.View()), nil
}

// newRepository returns the row of the repository that a request describes.
func (s *server) newRepository(req *client.PackageRequest) (dcos.Repository, error) {
	row := dcos.Repository{Name: req.Name, URI: "uploaded:" + req.Name, Content: req.Content}
	if req.Name == "" || req.URI == "" && req.Content == nil {
		return row, &apiError{typ: "RepoNameOrUriMissing", message: "a repository needs a name and an address"}
	}
	if req.Content != nil {
		if req.URI != "" {
			return row, fmt.Errorf("%w: a repository has either an address or content", dcos.ErrInvalid)
		}
		return row, row.Check()
	}
	u, err := repository.ParseAddress(req.URI)
	if u == nil {
		return row, &apiError{typ: "RepositoryUriSyntax", message: err.Error()}
	}
	shown, whole := repository.Shown(u)
	if err != nil {
		return row, &apiError{typ: "UnsupportedRepositoryUri", message: err.Error(), data: map[string]string{"uri": shown}}
	}
	if row.URI = shown; !whole {
		if row.Sealed, err = s.ClusterKeys().Seal(auth.ForRepositories, []byte(req.URI), rand.Reader); err != nil {
			return row, err
		}
	}
	return row, row.Check()
}

// position returns the position of a new repository, or an error if it cannot be
// added.
func position(v state.View, row *dcos.Repository, index *int) (uint32, error) {
	all := v.Repositories()
	for _, old := range all {
		switch {
		case old.Name == row.Name && old.Content != nil && row.Content != nil: // it is replaced
			return 0, nil
		case old.Name == row.Name:
			return 0, &apiError{typ: "RepositoryAlreadyPresent", message: "Repository name " + quote(row.Name) + " is already present in the list", data: map[string]string{"name": row.Name}}
		case old.URI == row.URI && old.Sealed == nil && row.Sealed == nil:
			return 0, &apiError{typ: "RepositoryAlreadyPresent", message: "Repository URI " + quote(row.URI) + " is already present in the list", data: map[string]string{"uri": row.URI}}
		}
	}
	if row.Name == bundled {
		return 0, &apiError{typ: "RepositoryAlreadyPresent", message: "Repository name " + quote(row.Name) + " is already present in the list", data: map[string]string{"name": row.Name}}
	}
	last := len(all) + 1 // the bundled one counts
	if index == nil {
		return uint32(last), nil
	}
	if *index < 0 || *index > last {
		return 0, &apiError{
			typ: "RepositoryAddIndexOutOfBounds", message: fmt.Sprintf("Index out of range: %d, expected 0 to %d", *index, last),
			data: map[string]int{"attempted": *index, "max": last},
		}
	}
	return uint32(*index), nil
}

// unreadable explains why a repository was not added.
func unreadable(row *dcos.Repository, err error) error {
	e := &apiError{typ: "RepositoryUriConnection", message: fmt.Sprintf("repository %s was not added: %s: %s", row.Name, row.URI, err), kind: err}
	switch {
	case errors.Is(err, outbound.ErrRedirect):
		e.typ = "UnsupportedRedirect"
	case errors.Is(err, repository.ErrAnswer):
		e.typ = "UniverseClientHttpError"
	case errors.Is(err, repository.ErrFormat):
		e.typ = "UnsupportedContentType"
	}
	return e
}

// moveRepository gives a repository another position. It needs the same rights as
// adding one, since other packages may count afterwards.
func (s *server) moveRepository(r *request) (any, error) {
	name, to := r.body.Name, r.body.Index
	if name == "" || to == nil {
		return nil, fmt.Errorf("%w: expected the name of a repository and its new index", dcos.ErrInvalid)
	}
	if err := mayRunAnything(r); err != nil {
		return nil, err
	}
	dryRun, err := api.DryRun(r.http)
	if err != nil {
		return nil, err
	}
	move := func(v state.View) (state.Command, error) {
		all := v.Repositories()
		i := slices.IndexFunc(all, func(row *dcos.Repository) bool { return row.Name == name })
		switch {
		case name == bundled:
			return nil, fmt.Errorf("%w: the bundled packages stay where they are: move the other repositories before or after them", dcos.ErrInvalid)
		case i < 0:
			return nil, &apiError{typ: "RepositoryNotPresent", message: "there is no repository " + quote(name), data: map[string]string{"name": name}, kind: dcos.ErrNotFound}
		case *to < 0 || *to > len(all): // the bundled one counts
			return nil, fmt.Errorf("%w: index %d, expected 0 to %d", dcos.ErrInvalid, *to, len(all))
		}
		return state.All{Commands: []state.Command{state.RemoveRepository{Name: name}, state.PutRepository{Repository: *all[i], At: uint32(*to)}}}, nil
	}
	if dryRun {
		if _, err := move(s.State.Feed.View()); err != nil {
			return nil, err
		}
		return client.DryRun{DryRun: true, Would: []string{fmt.Sprintf("move package repository %s to index %d", name, *to)}}, nil
	}
	if _, err := s.State.Decide(r.http, move); err != nil {
		return nil, err
	}
	return s.listed(s.State.Feed.View()), nil
}

func (s *server) deleteRepository(r *request) (any, error) {
	name, uri := r.body.Name, r.body.URI
	if name == "" && uri == "" {
		return nil, &apiError{typ: "RepoNameOrUriMissing", message: "a name or an address is needed to remove a repository"}
	}
	if u, err := repository.ParseAddress(uri); uri != "" && err == nil {
		uri, _ = repository.Shown(u)
	}
	dryRun, err := api.DryRun(r.http)
	if err != nil {
		return nil, err
	}
	var found *dcos.Repository
	remove := func(v state.View) (state.Command, error) {
		if name == bundled || name == "" && uri == "bundled" {
			return nil, &apiError{
				typ:     "UnsupportedOperation",
				message: "the bundled packages are part of dcos and stay. A repository that is added at index 0 comes before them: its packages replace those of the same name",
			}
		}
		for _, row := range v.Repositories() {
			if (name == "" || row.Name == name) && (uri == "" || row.URI == uri) {
				found = row
				return state.RemoveRepository{Name: row.Name}, nil
			}
		}
		data := map[string]string{}
		if name != "" {
			data["name"] = name
		}
		if uri != "" {
			data["uri"] = uri
		}
		return nil, &apiError{typ: "RepositoryNotPresent", message: "there is no repository " + quote(name+uri), data: data, kind: dcos.ErrNotFound}
	}
	if dryRun {
		if _, err := remove(s.State.Feed.View()); err != nil {
			return nil, err
		}
		return client.DryRun{DryRun: true, Would: []string{"remove package repository " + found.Name}}, nil
	}
	if _, err := s.State.Decide(r.http, remove); err != nil {
		return nil, err
	}
	return s.listed(s.State.Feed.View()), nil
}
