package access

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/url"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const acsUsers = "/acs/api/v1/users"

// addACS adds DC/OS' routes for users and service accounts.
func (s *server) addACS(rt *endpoint.Router) {
	rt = rt.With(writeLoginError)
	rt.Get(acsUsers, "/users", s.acsList, endpoint.Undocumented)
	rt.Get(acsUsers+"/{id}", "/users", s.acsShow, endpoint.Undocumented)
	rt.Put(acsUsers+"/{id}", "/users", s.acsWrite, endpoint.Undocumented)
	rt.Patch(acsUsers+"/{id}", "/users", s.acsWrite, endpoint.Undocumented)
	rt.Delete(acsUsers+"/{id}", "/users", s.removeUser, endpoint.Undocumented)
}

type acsUser struct {
	UID          string `json:"uid"`
	URL          string `json:"url"`
	Description  string `json:"description"`
	IsRemote     bool   `json:"is_remote"`
	IsService    bool   `json:"is_service"`
	ProviderType string `json:"provider_type"`
	ProviderID   string `json:"provider_id"`
	PublicKey    string `json:"public_key,omitempty"`
}

func acsRow(u *dcos.User) acsUser {
	out := acsUser{UID: u.ID, URL: acsUsers + "/" + url.PathEscape(u.ID), Description: u.Description, IsService: kindOfUser(u) == client.UserService, ProviderType: "internal"}
	if u.SignsOn() {
		out.IsRemote, out.ProviderType, out.ProviderID = true, "oidc", client.UserSignOn
	}
	if len(u.PublicKey) > 0 {
		out.PublicKey = string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: u.PublicKey}))
	}
	return out
}

// acsList lists people, or with ?type=service the service accounts.
func (s *server) acsList(w http.ResponseWriter, r *http.Request) error {
	kind := r.URL.Query().Get("type")
	if kind != "" && kind != client.UserService {
		return fmt.Errorf("%w: type %.40q, expected service or none", dcos.ErrInvalid, kind)
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	rows := []acsUser{}
	for u := range v.Users() {
		if row := acsRow(u); row.IsService == (kind != "") {
			rows = append(rows, row)
		}
	}
	api.WriteJSON(w, http.StatusOK, map[string]any{"array": rows})
	return nil
}

func (s *server) acsShow(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	u, ok := v.User(r.PathValue("id"))
	if !ok {
		return fmt.Errorf("user %.100q: %w", r.PathValue("id"), dcos.ErrNotFound)
	}
	api.WriteJSON(w, http.StatusOK, acsRow(u))
	return nil
}

func (s *server) acsWrite(w http.ResponseWriter, r *http.Request) error {
	var in struct {
		Description  string `json:"description"`
		Password     string `json:"password"`
		PublicKey    string `json:"public_key"`
		ProviderType string `json:"provider_type"`
	}
	switch err := api.ReadJSON(r, &in); {
	case err != nil:
		return err
	case in.ProviderType != "" && in.ProviderType != "internal":
		return fmt.Errorf("%w: provider_type %.40q, expected internal; `dcos user create sso:NAME` invites a user of the sign-on provider", dcos.ErrInvalid, in.ProviderType)
	case r.Method == http.MethodPatch:
		return s.editUser(w, r, client.UserChange{PublicKey: in.PublicKey, Description: in.Description}, in.Password)
	}
	api.Warn(w, "a new user may do nothing yet: `dcos user grant` gives permissions")
	return s.addUser(w, r, client.User{ID: r.PathValue("id"), Password: in.Password, PublicKey: in.PublicKey, Description: in.Description})
}
