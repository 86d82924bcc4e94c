package workloads

import (
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) applyRoutes(rt *endpoint.Router) {
	rt.Post("apply", "/apps", s.apply, api.Doc{
		Summary: "Make the cluster match the documents of an application",
		Details: "Checks all documents and starts one group deployment, or changes nothing. Packages, secrets, networks and " +
			"privileged ports need their own grants. The fields of an error have paths like `/documents/2/env/HOME`.",
		Body: (*client.Apply)(nil), Answers: api.JSON(http.StatusOK, (*client.Applied)(nil)),
	}).Upload(apply.MaxBytes)
	rt.Post("apply/file", "/apps", s.applyFile, endpoint.Takes[client.ApplyFile, client.AppliedFile]("Make the cluster match one text: JSON, YAML or a compose file")).
		Details("Reads the text as `dcos apply` would, and then does as the route `apply`. What needs another file is refused. " +
			"The fields of an error have paths like `/text/12`, which end with the line.").Upload(maxFileBody)
	rt.Get("environments", "/apps", s.environments, endpoint.Lists[client.Environment]("List what each source has made, by environment"))
	rt.Get("export", "/apps", s.export, endpoint.Shows[client.Export]("Show definitions as documents that apply unchanged",
		append(api.ViewParams(), endpoint.TextParam("id", "Only what is at or below this path."))...))
	rt.Get("schemas/{kind}", endpoint.AnyUser, schema, endpoint.Shows[map[string]any]("Show the JSON Schema of app, pod, group, job, package or secret, or that of any of them: all"))
}

// maxPlans bounds how often an apply is planned because the state has changed in the meantime.
const maxPlans = 5

func (s *server) apply(w http.ResponseWriter, r *http.Request) error {
	dry, err := api.DryRun(r)
	if err != nil {
		return err
	}
	var request client.Apply
	if err := api.ReadJSON(r, &request); err != nil {
		return err
	}
	applied, err := s.carryOut(w, r, &request, dry)
	if err == nil {
		api.WriteJSON(w, http.StatusOK, applied)
	}
	return err
}

// carryOut plans a request and, unless it is dry, proposes it.
func (s *server) carryOut(w http.ResponseWriter, r *http.Request, request *client.Apply, dry bool) (client.Applied, error) {
	for try := 1; ; try++ {
		// Even the answer that nothing differs must hold for the newest state.
		v, err := s.State.View(w, r)
		if err != nil {
			return client.Applied{}, err
		}
		env := s.applyEnv(r, v)
		env.DryRun = dry
		plan, err := apply.Make(v, request, env)
		if err == nil && plan.Command != nil {
			err = s.State.Admit(r, v, plan.Command)
		}
		if err != nil {
			return client.Applied{}, api.NameRival(r, err)
		}
		if plan.DryRun = dry; !dry && plan.Command != nil {
			res, err := s.State.Propose(r, plan.Command)
			if errors.Is(err, dcos.ErrConflict) && try < maxPlans {
				continue
			} else if err != nil {
				return client.Applied{}, err
			}
			if plan.Deploys {
				plan.Deployment = string(res.Items[0].Deployment)
			}
		}
		return plan.Applied, nil
	}
}

func (s *server) applyEnv(r *http.Request, v state.View) apply.Env {
	who := api.PrincipalOf(r.Context())
	return apply.Env{
		Holds: s.Holds, ReadsApps: auth.ScopeOf(who, endpoint.Need(auth.AppsPath, auth.ActionRead)), ReadsPackages: auth.ScopeOf(who, endpoint.Need(auth.PackagesPath, auth.ActionRead)),
		Now: s.State.Time(), Reading: *api.Reading(v, true), Keys: s.ClusterKeys(), Random: s.Random, Privileges: s.State.Privileges,
		LookUp: func(all []*apply.Lookup) {
			if s.LookUpTags != nil {
				s.LookUpTags(r.Context(), all)
			}
		},
		MayKnow: func(id dcos.SecretID) error { return api.MayKnowSecret(r, id) },
		MaySet: func(id dcos.SecretID) error {
			return auth.AllowSecret(who, id, auth.ActionWrite)
		},
		Package: func(v state.View, p apply.Package) (state.Definition, []string, error) {
			if s.Packages == nil {
				return state.Definition{}, nil, fmt.Errorf("%w: this master has no packages", dcos.ErrInvalid)
			}
			return s.Packages(r, v, p)
		},
		Check: func(v state.View, def state.Definition) ([]string, error) {
			if err := api.MayReach(r, def.Target().ID); err != nil {
				return nil, err
			}
			switch {
			case def.App != nil:
				return api.RouteWarnings(r, v, def.App), s.State.Admit(r, v, state.PutApp{App: *def.App})
			case def.Service != nil:
				return nil, s.State.Admit(r, v, state.PutService{Service: dcos.Service{ID: def.Service.Service}, Add: def.Service})
			case def.Job != nil:
				return nil, s.State.Admit(r, v, state.PutJob{Job: *def.Job})
			}
			return nil, nil
		},
		MayChangePackage: func(id dcos.AppID) error { return endpoint.MayChangePackage(r, id) },
	}
}

func (s *server) environments(w http.ResponseWriter, r *http.Request) error {
	all := func(v state.View) iter.Seq[[]state.Made] { return slices.Values(apply.Environments(v)) }
	row := func(_ state.View, rows []state.Made) client.Environment {
		out := client.Environment{Source: rows[0].Source.Name, Name: rows[0].Source.Environment}
		for _, m := range rows {
			if out.Things = append(out.Things, string(m.Target.ID)); m.Expires != 0 {
				out.ExpiresAt = max(out.ExpiresAt, m.Expires.String())
			}
		}
		return out
	}
	return endpoint.Page(s.Server, w, r, all, func(rows []state.Made) string { return fmt.Sprint(rows[0].Source) }, row, map[string]api.Column[client.Environment]{
		"source": endpoint.Text(func(e client.Environment) string { return e.Source }),
		"name":   endpoint.Text(func(e client.Environment) string { return e.Name }),
	})
}

func (s *server) export(w http.ResponseWriter, r *http.Request) error {
	below := state.RootGroup
	if text := r.URL.Query().Get("id"); strings.Trim(text, "/") != "" {
		var err error
		if below, err = dcos.ParseAppID(text); err != nil {
			return err
		}
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	who := api.PrincipalOf(r.Context())
	out, err := apply.Export(v, below, apply.Sight{
		Keys:     s.ClusterKeys(),
		Packages: auth.ScopeOf(who, endpoint.Need(auth.PackagesPath, auth.ActionRead)),
		Secret:   func(id dcos.SecretID) bool { return auth.AllowSecret(who, id, auth.ActionRead) == nil },
	})
	if err != nil {
		return err
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func schema(w http.ResponseWriter, r *http.Request) error {
	doc, err := manifest.Schema(strings.TrimSuffix(r.PathValue("kind"), ".json"))
	if err != nil {
		return err
	}
	api.WriteJSON(w, http.StatusOK, doc)
	return nil
}
