package access

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/state"
)

// secretHandler handles a request about one secret, on which the caller has the route's
// permission.
type secretHandler func(w http.ResponseWriter, r *http.Request, id dcos.SecretID) error

// onSecret calls h if the user may do that with the secret which the path names.
func onSecret(action string, h secretHandler) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		id, err := dcos.ParseSecretID(r.PathValue("id"))
		if err != nil {
			return err
		}
		if err := auth.AllowSecret(api.PrincipalOf(r.Context()), id, action); err != nil {
			return err
		}
		return h(w, r, id)
	}
}

// secretRoutes adds our routes for secrets, and those of DC/OS.
func (s *server) secretRoutes(rt *endpoint.Router) {
	const one = "secrets/{id...}"
	set := endpoint.Takes[client.SecretWrite, client.SecretChange]("Set or generate a secret")
	rt.Get("secrets", auth.SecretsPath, s.secrets, endpoint.Lists[client.Secret]("List the secrets and their users, without values")).Below()
	rt.Get(one, auth.SecretsPath, onSecret(auth.ActionRead, s.showSecret), endpoint.Views[client.Secret]("Show the versions and users of a secret, without values")).Below()
	rt.Put(one, auth.SecretsPath, onSecret(auth.ActionWrite, s.writeSecret), set).Below()
	rt.Delete(one, auth.SecretsPath, onSecret(auth.ActionWrite, s.removeSecret), endpoint.Shows[client.SecretChange]("Remove a secret",
		endpoint.FlagParam("force", "Remove it even if it is in use."), endpoint.FlagParam("purge", "Forget all its values, so that it cannot be restored."))).Below()
	rt.Post(one, auth.SecretsPath, onSecret(auth.ActionWrite, s.restoreSecret), endpoint.Shows[client.SecretChange]("Bring back an earlier value, or a removed secret",
		api.Param{Name: "restore", Type: 0, Text: "The version. 0, the default, undoes the removal of a removed secret, and the last change of any other."})).Below()
	s.secretStoreRoutes(rt)
}

var secretColumns = map[string]api.Column[client.Secret]{
	"id":        endpoint.Text(func(s client.Secret) string { return s.ID }),
	"status":    endpoint.Text(func(s client.Secret) string { return s.Status }),
	"changedAt": endpoint.Text(func(s client.Secret) string { return s.ChangedAt }),
	"users":     endpoint.Number(func(s client.Secret) float64 { return float64(len(s.Users)) }),
}

func readsSecret(r *http.Request, id dcos.SecretID) bool {
	return auth.AllowSecret(api.PrincipalOf(r.Context()), id, auth.ActionRead) == nil
}

// forSecrets returns a view that names only those users of secrets that lie in a group whose apps or
// secrets the caller has a grant for. A secret above the teams may have users in each.
func forSecrets(r *http.Request, v state.View) state.View {
	who := api.PrincipalOf(r.Context())
	reads, writes := auth.ScopeOf(who, endpoint.Need(auth.SecretsPath, auth.ActionRead)), auth.ScopeOf(who, endpoint.Need(auth.SecretsPath, auth.ActionWrite))
	return v.Within(dcos.NewScope(slices.Concat(endpoint.ReadableApps(r), reads, writes)...)).Whole()
}

func (s *server) secrets(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	all := secret.NewSurvey(forSecrets(r, v), s.ClusterKeys())
	ids := slices.DeleteFunc(all.IDs(), func(id dcos.SecretID) bool { return !readsSecret(r, id) })
	list, err := api.Page(r.URL.Query(), v.Index(), ids, func(id dcos.SecretID) string { return string(id) }, all.Describe, secretColumns)
	if err != nil {
		return err
	}
	api.WriteJSON(w, http.StatusOK, list)
	return nil
}

func (s *server) showSecret(w http.ResponseWriter, r *http.Request, id dcos.SecretID) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	out := secret.NewSurvey(forSecrets(r, v), s.ClusterKeys()).Describe(id)
	if out.Status == secret.StatusMissing && len(out.Users) == 0 {
		return v.NoSecret(id)
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// readSecretBody decodes a body with a value. Its errors quote nothing of it.
func readSecretBody(r *http.Request, into any, example string) error {
	body, err := api.ReadBody(r)
	if err == nil && api.DecodeJSON(body, into) != nil {
		return fmt.Errorf("%w: expected a JSON document like %s", dcos.ErrInvalid, example)
	}
	return err
}

func (s *server) writeSecret(w http.ResponseWriter, r *http.Request, id dcos.SecretID) error {
	const forms = `{"value": "TEXT"}, {"base64": "BYTES"} or {"generate": true}`
	var in client.SecretWrite
	if err := readSecretBody(r, &in, forms); err != nil {
		return err
	}
	var decide secretDecision
	switch given := in.Value != nil || in.Base64 != nil; {
	case given == in.Generate || in.Value != nil && in.Base64 != nil:
		return fmt.Errorf("%w: secret %s: expected one of %s", dcos.ErrInvalid, id, forms)
	case given && (in.Length != 0 || in.Replace):
		return fmt.Errorf("%w: secret %s: length and replace need generate", dcos.ErrInvalid, id)
	case in.Value != nil:
		decide = s.setTo(r, id, []byte(*in.Value), state.PutAny)
	case given:
		decide = s.setTo(r, id, in.Base64, state.PutAny)
	default:
		decide = s.generate(id, in)
	}
	return s.changeSecret(w, r, id, decide, http.StatusOK)
}

// secretDecision returns the command for a write, or nil if the secret is as wanted.
type secretDecision func(state.View) (state.Command, error)

func (s *server) setTo(r *http.Request, id dcos.SecretID, value []byte, mode state.PutMode) secretDecision {
	return func(v state.View) (state.Command, error) {
		// A dry run does not compare: it would let callers try guesses without a trace.
		if dry, _ := api.DryRun(r); !dry && mode != state.PutCreate {
			if same, _ := s.Holds(v, id, value); same {
				return nil, nil
			}
		}
		set, err := secret.Set(s.ClusterKeys(), id, value, s.Random)
		set.Mode = mode
		return set, cmp.Or(err, secret.CheckUse(v, id, value))
	}
}

func (s *server) generate(id dcos.SecretID, in client.SecretWrite) secretDecision {
	return func(v state.View) (state.Command, error) {
		set, err := secret.Generate(s.ClusterKeys(), id, in.Length, s.Random)
		if _, exists := v.Secret(id); exists && !in.Replace {
			return nil, err
		} else if exists {
			set.Mode = state.PutAny
		}
		return set, err
	}
}

func (s *server) removeSecret(w http.ResponseWriter, r *http.Request, id dcos.SecretID) error {
	return s.answerRemoval(w, r, id, http.StatusOK)
}

func (s *server) answerRemoval(w http.ResponseWriter, r *http.Request, id dcos.SecretID, status int) error {
	force, err := api.Flag(r.URL.Query(), "force", false)
	if err != nil {
		return err
	}
	purge, err := api.Flag(r.URL.Query(), "purge", false)
	if err != nil {
		return err
	}
	return s.changeSecret(w, r, id, func(state.View) (state.Command, error) {
		return state.RemoveSecret{ID: id, Force: force, Purge: purge}, nil
	}, status)
}

func (s *server) restoreSecret(w http.ResponseWriter, r *http.Request, id dcos.SecretID) error {
	asked, err := strconv.ParseUint(cmp.Or(r.URL.Query().Get("restore"), "0"), 10, 64)
	if body, _ := api.ReadBody(r); err != nil || len(body) > 0 {
		return fmt.Errorf("%w: POST restores a secret, and takes ?restore=VERSION but no body; PUT sets one", dcos.ErrInvalid)
	}
	return s.changeSecret(w, r, id, func(v state.View) (state.Command, error) {
		row, kept := v.KeptSecret(id)
		switch {
		case !kept:
			return nil, v.NoSecret(id)
		case row.RemovedAt == 0 && asked == row.Current().Number:
			return nil, nil
		case asked != 0:
			return secret.Restore(v, s.ClusterKeys(), row, asked)
		case row.RemovedAt != 0:
			return secret.Restore(v, s.ClusterKeys(), row, row.Current().Number)
		case len(row.Versions) == 1:
			return nil, fmt.Errorf("%w: secret %s has no earlier value", dcos.ErrConflict, id)
		}
		return secret.Restore(v, s.ClusterKeys(), row, row.Versions[1].Number)
	}, http.StatusOK)
}

// changeSecret makes a change, or answers a dry run. Only the status 200 comes with a body.
func (s *server) changeSecret(w http.ResponseWriter, r *http.Request, id dcos.SecretID, decide secretDecision, status int) error {
	dry, err := api.DryRun(r)
	if err != nil {
		return err
	}
	if api.AsksForPast(r) {
		return fmt.Errorf("%w: t: a write cannot change the past", dcos.ErrInvalid)
	}
	// That nothing needs to change may only be said of the newest state.
	before, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	before = forSecrets(r, before)
	cmd, err := decide(before)
	if err != nil {
		return err
	}
	after := before
	if cmd != nil {
		var res state.Result
		if after, res, _ = before.Try(s.State.Time(), cmd); res.Err() != nil {
			return res.Err()
		}
	}
	out := s.secretChange(before, after, id)
	if dry {
		return endpoint.DryRun(w, wouldChangeSecret(before, cmd, &out)...)
	}
	if cmd != nil {
		if _, err := s.State.Propose(r, cmd); err != nil {
			return err
		}
		out.Secret = secret.NewSurvey(forSecrets(r, s.State.Feed.View()), s.ClusterKeys()).Describe(id)
	}
	if status != http.StatusOK {
		w.WriteHeader(status)
		return nil
	}
	api.WriteJSON(w, status, out)
	return nil
}

// secretChange compares a secret in two views.
func (s *server) secretChange(before, after state.View, id dcos.SecretID) client.SecretChange {
	old, _ := before.KeptSecret(id)
	now, _ := after.KeptSecret(id)
	out := client.SecretChange{Secret: secret.NewSurvey(after, s.ClusterKeys()).Describe(id), Changed: old != now, Restarts: []string{}, Updates: []string{}}
	if now != nil && now.Changed > before.Index() {
		out.Restarts, out.Updates = secret.Reach(out.Secret)
	}
	return out
}

func wouldChangeSecret(before state.View, cmd state.Command, out *client.SecretChange) []string {
	var would []string
	row := &out.Secret
	switch c := cmd.(type) {
	case state.SetSecret:
		what := "the given value"
		if c.Generated {
			what = "a random value"
		}
		would = append(would, fmt.Sprintf("give secret %s %s, as version %d", row.ID, what, row.Version))
		if len(row.Versions) > 1 {
			would = append(would, fmt.Sprintf("keep version %d, which can be restored", row.Versions[1].Version))
		}
	case state.RestoreSecret:
		would = append(would, fmt.Sprintf("bring back the value of version %d of secret %s", c.Version, row.ID))
	case state.RemoveSecret:
		would = append(would, fmt.Sprintf("remove secret %s, which can be restored until %s", row.ID, row.KeptUntil))
		if old, ok := before.KeptSecret(c.ID); ok && c.Purge {
			would[0] = fmt.Sprintf("forget secret %s and its %s, which only a backup could bring back", row.ID, english.Many(len(old.Versions), "value"))
		}
		for _, u := range row.Users {
			would = append(would, fmt.Sprintf("leave %s %s without it", u.Kind, u.ID))
		}
	default:
		would = append(would, "leave secret "+row.ID+" as it is")
	}
	if len(out.Restarts) > 0 {
		would = append(would, "restart "+strings.Join(out.Restarts, ", "))
	}
	if len(out.Updates) > 0 {
		would = append(would, "change the file in the tasks of "+strings.Join(out.Updates, ", "))
	}
	return would
}

// SecretMetrics counts secrets, and names none.
func SecretMetrics(s *endpoint.Server, x *endpoint.Exposition, v state.View) {
	all, count, stale := secret.NewSurvey(v, s.ClusterKeys()), map[string]int{}, 0
	for _, id := range all.IDs() {
		row := all.Describe(id)
		count[row.Status]++
		for _, u := range row.Users {
			stale += u.Stale
		}
	}
	for _, status := range []string{secret.StatusSet, secret.StatusRemoved, secret.StatusMissing, secret.StatusUnreadable} {
		x.Add("dcos_secrets", "Secrets by status.", float64(count[status]), endpoint.Labels("status", status))
	}
	x.Add("dcos_secret_stale_tasks", "Tasks that need a restart to get the current value, counted for each secret.", float64(stale), "")
	for one := range v.Services() {
		if c := one.Certificates; c != nil {
			x.Add("dcos_service_certificate_expiry_seconds", "Unix time at which the oldest certificate expires that an instance may use.",
				float64(c.InUseUntil.Std().Unix()), endpoint.Labels("service", string(one.ID)))
		}
	}
}
