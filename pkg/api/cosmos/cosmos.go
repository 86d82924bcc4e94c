// Package cosmos serves the HTTP API of Cosmos, the package manager of DC/OS:
// it searches the catalog and installs, lists and uninstalls packages.
//
// It keeps Cosmos' documents, media types and error types. A package and its
// app are installed together or not at all. Package catalog renders templates
// with options, and package app parses the result.
package cosmos

import (
	"context"
	"encoding/json"
	"log/slog"
	"mime"
	"net/http"
	"net/url"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/master/workloads/repository"
	"github.com/dcos-go/dcos/pkg/state"
)

// Config holds what the API needs.
type Config struct {
	// Masters is where tasks reach the API.
	Masters url.URL

	State        api.State
	Repositories Repositories
	// ClusterKeys returns the cluster's keys, which seal the secret options of services.
	ClusterKeys func() *auth.ClusterKeys
	// Guesses bounds how often those are compared; nil means no bound.
	Guesses *Guesses
	// MesosPort is where frameworks find the master with plain HTTP, 0 if nowhere.
	// TrustedApps need no login there.
	MesosPort   int
	TrustedApps []string
	Log         *slog.Logger
}

// Repositories provides the packages that can be installed. Package repository
// implements it.
type Repositories interface {
	// Packages returns the packages of all repositories, the bundled ones included.
	Packages(ctx context.Context, v state.View) *catalog.Catalog
	// Try returns an error if a repository that is to be added cannot be read.
	Try(ctx context.Context, row *dcos.Repository) error
	// Status returns what is known of a repository.
	Status(row *dcos.Repository) repository.Status
}

type server struct{ Config }

// call is a call of the API.
type call struct {
	path     string   // below /package/, or absolute
	name     string   // in media types, "service.update" for an installed package
	versions []string // of the response, newest first
	write    bool
	do       func(*request) (any, error)
}

type request struct {
	w        http.ResponseWriter
	http     *http.Request
	body     client.PackageRequest
	packages *catalog.Catalog // see server.packages
}

// Routes returns the API.
func Routes(c Config) api.Dialect {
	s := &server{c}
	d := api.Dialect{Name: "cosmos", WriteError: writeError}
	v1 := []string{"v1"}
	for _, c := range []call{
		{"search", "search", v1, false, s.search},
		{"describe", "describe", []string{"v3"}, false, s.describe},
		{"list-versions", "list-versions", v1, false, s.versions},
		{"render", "render", v1, false, s.render},
		{"install", "install", []string{"v2", "v1"}, true, s.install},
		{"uninstall", "uninstall", v1, true, s.uninstall},
		{"list", "list", v1, false, s.list},
		{"repository/list", "repository.list", v1, false, s.repositories},
		{"repository/add", "repository.add", v1, true, s.addRepository},
		{"repository/move", "repository.move", v1, true, s.moveRepository}, // not in Cosmos
		{"repository/delete", "repository.delete", v1, true, s.deleteRepository},
		{"/cosmos/service/describe", "service.describe", v1, false, s.describeInstalled},
		{"/cosmos/service/update", "service.update", v1, true, s.updatePackage},
	} {
		path := c.path
		if !strings.HasPrefix(path, "/") {
			path = "/package/" + path
		}
		d.Routes = append(d.Routes, c.route(path, s.Log, s.serve(c)))
	}
	d.Routes = append(d.Routes, api.Route{Method: http.MethodGet, Pattern: "/capabilities", Access: api.LoggedIn, Handler: api.Handle(c.Log, writeError, capabilities)})
	return d
}

func (c call) route(path string, log *slog.Logger, h api.Handler) api.Route {
	r := api.Route{Method: http.MethodPost, Pattern: path, Access: api.Permitted, Need: auth.Permission{Path: "/packages", Action: auth.ActionRead}}
	r.Below = !strings.HasPrefix(c.path, "repository/") // all users share them, and their addresses may be private
	if c.write {
		r.Need.Action, r.AnsweredBy, r.DryRun = auth.ActionWrite, api.LeaderOnly, true
	}
	r.Handler = api.Handle(log, writeError, h)
	return r
}

func (s *server) serve(c call) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if t := r.Header.Get("Content-Type"); t != "" {
			if media, _, err := mime.ParseMediaType(t); err != nil || !strings.HasSuffix(media, "json") {
				return &apiError{typ: "UnsupportedContentType", message: "Content-Type " + quote(t) + " is not JSON"}
			}
		}
		req := &request{w: w, http: r}
		body, err := api.ReadBody(r)
		if err != nil {
			return err
		}
		if len(body) > 0 {
			if err := input.CheckJSON(body); err != nil {
				return &apiError{typ: "JsonParsingError", message: "the request body is not JSON: " + err.Error()}
			}
			if err := api.DecodeJSON(body, &req.body); err != nil {
				return &apiError{typ: "JsonDecodingError", message: err.Error(), kind: dcos.ErrInvalid}
			}
		}
		if id := req.body.ManagerID; id != "" {
			return &apiError{typ: "CustomPackageManagerNotFound", message: "there are no custom package managers", data: map[string]any{"managerId": id}}
		}
		out, err := c.do(req)
		if err != nil {
			return err
		}
		b, err := json.Marshal(out)
		if err != nil {
			return err
		}
		w.Header().Set("Content-Type", c.media(r.Header.Get("Accept")))
		_, _ = api.WithVariables(w, r).Write(append(b, '\n')) // the client may be gone
		return nil
	}
}

// media returns the media type of the response: Cosmos' own if the client
// accepts one of them, otherwise plain JSON.
func (c call) media(accept string) string {
	if !strings.Contains(accept, "vnd.dcos.") {
		return "application/json;charset=utf-8"
	}
	version := c.versions[0]
	for _, v := range c.versions {
		if strings.Contains(accept, c.name+"-response+json") && strings.Contains(accept, "version="+v) {
			version = v
			break
		}
	}
	kind := "package."
	if strings.HasPrefix(c.name, "service.") {
		kind = ""
	}
	return "application/vnd.dcos." + kind + c.name + "-response+json;charset=utf-8;version=" + version
}

func capabilities(w http.ResponseWriter, _ *http.Request) error {
	type capability struct {
		Name string `json:"name"`
	}
	b, err := json.Marshal(map[string]any{"capabilities": []capability{{"PACKAGE_MANAGEMENT"}, {"LOGGING"}, {"LOGGING_V2"}, {"METRONOME"}}})
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/vnd.dcos.capabilities+json;charset=utf-8;version=v1")
	_, _ = w.Write(b) // the client may be gone
	return nil
}
