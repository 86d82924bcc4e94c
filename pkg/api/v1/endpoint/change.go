package endpoint

import (
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/state"
)

// Change proposes a command and answers without a body. A dry run tries it, and answers with would.
func (s *Server) Change(w http.ResponseWriter, r *http.Request, cmd state.Command, would ...string) error {
	return s.Create(w, r, cmd, nil, would...)
}

// Create is Change, and answers with what created returns once the command is applied.
func (s *Server) Create(w http.ResponseWriter, r *http.Request, cmd state.Command, created func() any, would ...string) error {
	if changed, err := s.State.Change(w, r, cmd, would...); !changed {
		return err
	}
	if created == nil {
		w.WriteHeader(http.StatusNoContent)
	} else {
		api.WriteJSON(w, http.StatusCreated, created())
	}
	return nil
}

// ChangePlanned is Change for a command that follows from the state.
func (s *Server) ChangePlanned(w http.ResponseWriter, r *http.Request, plan func(state.View) (state.Command, []string, error)) error {
	dry, err := api.DryRun(r)
	if err != nil {
		return err
	}
	var would []string
	_, err = s.State.Decide(r, func(v state.View) (cmd state.Command, err error) {
		if cmd, would, err = plan(v); err == nil {
			err = s.State.Try(r, cmd)
		}
		if err != nil || dry {
			return nil, err
		}
		return cmd, nil
	})
	switch {
	case err != nil:
		return err
	case dry:
		return DryRun(w, would...)
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// DryRun answers a dry run with what the write would do.
func DryRun(w http.ResponseWriter, would ...string) error {
	api.WriteJSON(w, http.StatusOK, client.DryRun{DryRun: true, Would: would})
	return nil
}
