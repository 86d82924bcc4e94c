package cluster

import (
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/rekey"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) addKeys(rt *endpoint.Router) {
	rt.Get("keys", "/", s.showKeys, endpoint.Shows[client.Keys]("Show the cluster's CA and the progress of a rotation")).By(api.LeaderUnlessStale)
	rt.Get("keys/successors", endpoint.Anybody, s.successors, endpoint.Shows[[]client.Successor]("List the CAs of rotations, each signed by the one before"))
	change := func(verb, summary string, body any, decide func(*http.Request, state.View) (rekey.Change, error)) {
		h := func(w http.ResponseWriter, r *http.Request) error { return s.changeKeys(w, r, decide) }
		rt.Post("keys/"+verb, "/", h, api.Doc{Summary: summary, Body: body, Answers: api.JSON(http.StatusAccepted, client.KeyChange{})})
	}
	change("rotate", "Start to replace all keys of the cluster", client.KeyRotation{}, func(r *http.Request, v state.View) (rekey.Change, error) {
		var in client.KeyRotation
		if err := api.ReadJSON(r, &in); err != nil {
			return rekey.Change{}, err
		}
		return rekey.Begin(v, s.ClusterKeys(), in, s.State.Time(), s.Random)
	})
	change("finish", "End the grace period of a rotation", nil, func(_ *http.Request, v state.View) (rekey.Change, error) { return rekey.Finish(v) })
	change("skip", "Let a rotation continue without some nodes or services", client.KeySkip{}, func(r *http.Request, v state.View) (rekey.Change, error) {
		var in client.KeySkip
		if err := api.ReadJSON(r, &in); err != nil {
			return rekey.Change{}, err
		}
		return rekey.Skip(v, in.IDs)
	})
}

var errNoClusterKeys = fmt.Errorf("%w: this master does not have the cluster's keys yet: try again", dcos.ErrUnavailable)

func (s *server) showKeys(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	if s.ClusterKeys() == nil {
		return errNoClusterKeys
	}
	api.WriteJSON(w, http.StatusOK, rekey.Describe(v.Rotation(), s.ClusterKeys()))
	return nil
}

func (s *server) successors(w http.ResponseWriter, _ *http.Request) error {
	if s.ClusterKeys() == nil {
		return errNoClusterKeys
	}
	out := []client.Successor{}
	err := s.ClusterKeys().Successors(func(certificate, signature []byte) {
		out = append(out, client.Successor{Certificate: certificate, Signature: signature})
	})
	if err == nil {
		api.WriteJSON(w, http.StatusOK, out)
	}
	return err
}

func (s *server) changeKeys(w http.ResponseWriter, r *http.Request, decide func(*http.Request, state.View) (rekey.Change, error)) error {
	// Whoever chooses the cluster secret has every permission.
	if err := auth.MayGrant(api.PrincipalOf(r.Context()), auth.System().Grants); err != nil {
		return fmt.Errorf("rotate the cluster's keys: %w", err)
	}
	dry, err := api.DryRun(r)
	if err != nil {
		return err
	}
	keys := s.ClusterKeys()
	if keys == nil || s.OfferKeys == nil {
		return errNoClusterKeys
	}
	v, err := s.State.Feed.Read(r.Context())
	if err != nil {
		return fmt.Errorf("read the state: %w", err)
	}
	c, err := decide(r, v)
	if err != nil {
		return err
	}
	for m := range v.Masters() {
		if c.Keys != nil && !s.Alive(m.ID) {
			c.Would = append(c.Would, "wait for master "+m.Name+", which does not answer")
		}
	}
	if dry {
		return endpoint.DryRun(w, c.Would...)
	}
	propose := func() error {
		_, err := s.State.Propose(r, c.Command)
		return err
	}
	if c.Keys == nil {
		c.Keys, err = keys.Newest(), propose()
	} else {
		err = s.OfferKeys(r.Context(), c.Keys, propose)
	}
	if err != nil {
		return err
	}
	token, _ := auth.FromHeader(r.Header.Get("Authorization")) // a cookie's token is not for scripts to read
	w.Header().Set("Cache-Control", "no-store")
	api.WriteJSON(w, http.StatusAccepted, client.KeyChange{Keys: rekey.Describe(c.Command.Rotation, s.ClusterKeys()), Token: keys.SignAgain(token, c.Keys)})
	return nil
}

// KeyAttention returns the problems of the cluster's keys.
func KeyAttention(s *endpoint.Server, v state.View, now dcos.Time) []client.Attention {
	return rekey.Problems(v.Rotation(), s.ClusterKeys(), now)
}

// KeyMetrics adds the metrics of the cluster's keys.
func KeyMetrics(s *endpoint.Server, x *endpoint.Exposition, v state.View) {
	if keys := s.ClusterKeys(); keys != nil {
		x.Add("dcos_ca_expiry_seconds", "When the cluster's CA expires, in seconds since 1970.", float64(keys.Expiry().Unix()), "")
		x.Add("dcos_key_rotation_waiting", "Machines and services for which a rotation of the keys waits.", float64(v.Rotation().Waiting.Count), "")
	}
}
