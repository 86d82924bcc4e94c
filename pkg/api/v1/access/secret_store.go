package access

import (
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/state"
)

// The secrets API of DC/OS. It knows several stores, of which clusters had one.
const (
	storeName   = "default"
	octetStream = "application/octet-stream"
)

func (s *server) secretStoreRoutes(rt *endpoint.Router) {
	const store = "/secrets/v1/secret/" + storeName
	const one = store + "/{id...}"
	rt.Put(one, auth.SecretsPath, onSecret(auth.ActionWrite, s.storeSecret(state.PutCreate, http.StatusCreated)), endpoint.Undocumented).Below()
	rt.Patch(one, auth.SecretsPath, onSecret(auth.ActionWrite, s.storeSecret(state.PutUpdate, http.StatusNoContent)), endpoint.Undocumented).Below()
	rt.Delete(one, auth.SecretsPath, onSecret(auth.ActionWrite, func(w http.ResponseWriter, r *http.Request, id dcos.SecretID) error {
		return s.answerRemoval(w, r, id, http.StatusNoContent)
	}), endpoint.Undocumented).Below()
	for _, pattern := range []string{store, one} { // a list and a value need different grants
		rt.Get(pattern, endpoint.AnyUser, s.readStore, endpoint.Undocumented).By(api.LeaderOnly)
	}
	about := map[string]any{"name": storeName, "description": "The secrets of this cluster", "driver": "dcos", "initialized": true, "sealed": false}
	for pattern, body := range map[string]any{"/secrets/v1/store": map[string]any{"array": []any{about}}, "/secrets/v1/store/" + storeName: about} {
		rt.Get(pattern, endpoint.AnyUser, endpoint.Always(body), endpoint.Undocumented)
	}
}

func (s *server) storeSecret(mode state.PutMode, status int) secretHandler {
	return func(w http.ResponseWriter, r *http.Request, id dcos.SecretID) error {
		value, err := storedValue(w, r)
		if err != nil {
			return err
		}
		return s.changeSecret(w, r, id, s.setTo(r, id, value, mode), status)
	}
}

// storedValue returns the value in a request: the body itself if it is a file.
func storedValue(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	if media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); media == octetStream {
		value, err := io.ReadAll(r.Body) // the server has limited it
		if err != nil {
			return nil, fmt.Errorf("%w: read the value: %w", dcos.ErrInvalid, err)
		}
		return value, nil
	}
	const example = `{"value": "TEXT"}, or a file as ` + octetStream
	var in struct {
		Value *string `json:"value"`
		// The frameworks of DC/OS send these too.
		Author, Created, Description, Labels json.RawMessage
	}
	if err := readSecretBody(r, &in, example); err != nil {
		return nil, err
	}
	if in.Value == nil {
		return nil, fmt.Errorf("%w: expected a JSON document like %s", dcos.ErrInvalid, example)
	}
	if in.Author != nil || in.Created != nil || in.Description != nil || in.Labels != nil {
		api.Warn(w, "author, created, description and labels have no effect: the cluster records who sets a secret, and when")
	}
	return []byte(*in.Value), nil
}

func (s *server) readStore(w http.ResponseWriter, r *http.Request) error {
	list, err := api.Flag(r.URL.Query(), "list", false)
	if err != nil {
		return err
	}
	if list {
		return s.listStore(w, r)
	}
	id, err := dcos.ParseSecretID(r.PathValue("id"))
	if err != nil {
		return err
	}
	if err := auth.AllowSecretValue(api.PrincipalOf(r.Context()), id); err != nil {
		return err
	}
	if _, err := s.State.Propose(r, state.ReadSecret{ID: id}); err != nil { // no value leaves without a row in the audit
		return err
	}
	value, err := secret.Stored(s.State.Feed.View(), s.ClusterKeys(), id)
	if err != nil {
		return err
	}
	w.Header().Set("Cache-Control", "no-store")
	if utf8.Valid(value) && r.Header.Get("Accept") != octetStream {
		api.WriteJSON(w, http.StatusOK, map[string]string{"value": string(value)})
		return nil
	}
	w.Header().Set("Content-Type", octetStream)
	_, _ = w.Write(value) // fails only if the client is gone
	return nil
}

// listStore answers with the secrets below a path that the caller may see, relative to it.
func (s *server) listStore(w http.ResponseWriter, r *http.Request) error {
	if err := auth.AllowBelow(api.PrincipalOf(r.Context()), endpoint.Need(auth.SecretsPath, auth.ActionRead)); err != nil {
		return err
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	names, prefix := []string{}, strings.TrimSuffix("/"+r.PathValue("id"), "/")+"/"
	for row := range v.KeptSecrets() {
		if name, below := strings.CutPrefix(string(row.ID), prefix); below && row.RemovedAt == 0 && readsSecret(r, row.ID) {
			names = append(names, name)
		}
	}
	api.WriteJSON(w, http.StatusOK, map[string][]string{"array": names})
	return nil
}
