package workloads

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// clientFile answers with a service's file for clients, passwords included. Each of them needs
// the grant for the value of its secret, and leaves a row in the audit.
func (s *server) clientFile(w http.ResponseWriter, r *http.Request) error {
	id, err := dcos.ParseAppID(r.PathValue("id"))
	if err != nil {
		return err
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	if api.AsksForPast(r) {
		return fmt.Errorf("%w: earlier passwords are not shown: leave t out", dcos.ErrInvalid)
	}
	row, ok := v.Service(id)
	if !ok {
		return fmt.Errorf("service %s: %w: `dcos service list` shows the services", id, dcos.ErrNotFound)
	}
	cfg, _ := v.ServiceConfig(id, row.Target) // the state keeps it
	def, err := service.Open(cfg)
	if err != nil {
		return err
	}
	keys, read := s.ClusterKeys(), map[dcos.SecretID]bool{}
	text, err := def.FilledClientFile(row, r.PathValue("file"), keys.ServiceAuthority, func(sealed []byte) ([]byte, error) {
		secret, _, _ := dcos.SplitOption(sealed)
		if err := auth.AllowSecretValue(api.PrincipalOf(r.Context()), secret); err != nil {
			return nil, err
		}
		if !read[secret] {
			if _, err := s.State.Propose(r, state.ReadSecret{ID: secret}); err != nil {
				return nil, err
			}
			read[secret] = true
		}
		return keys.OpenOption(sealed)
	})
	if err != nil {
		return err
	}
	w.Header().Set("Cache-Control", "no-store")
	api.WriteJSON(w, http.StatusOK, client.ServiceEndpoint{Address: []string{}, DNS: []string{}, File: text})
	return nil
}

// ExpiryAttention returns a row for each service whose instances do not load new certificates.
func ExpiryAttention(v state.View, now dcos.Time) (out []client.Attention) {
	for s := range v.Services() {
		if service.Overdue(s.Certificates, now) {
			out = append(out, client.Attention{
				Severity: "bad", Kind: problem.PlanFailed, Of: "service", IDs: []string{string(s.ID)}, Count: 1,
				Title: "The certificates of " + string(s.ID) + " are not being renewed", Cause: english.Sentence(service.Expiry(s, now)[0]),
				Act:     "See what the plan waits for. An instance that restarts has a new certificate.",
				Command: "dcos service plan status " + strings.Trim(string(s.ID), "/") + " " + service.PlanRenew,
			})
		}
	}
	return out
}
