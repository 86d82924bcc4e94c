package registry

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// ServeBuilder answers a builder that works for the request's principal. It may add images to one
// repository, and move no tag. That of a team pulls only what all members may, since they share its cache.
func (s *Server) ServeBuilder(w http.ResponseWriter, r *http.Request, image dcos.ImageName) {
	who, v := api.PrincipalOf(r.Context()), s.State.Feed.View()
	mayPull := func(n dcos.ImageName) error {
		if team := v.TeamOf(image.Path()); team != nil && !n.Path().Within(team.Group()) {
			if err := auth.AllowPull(auth.Principal{ID: "the team " + team.Name, Grants: v.TeamUsers(team).Grants}, n.Path()); err != nil {
				return err
			}
		}
		return auth.AllowPull(who, n.Path())
	}
	var err error
	switch m := pathOf().FindStringSubmatch(r.URL.Path); {
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		err = s.serve(w, api.AsMaster(r), mayPull)
	case m == nil, m[1] != image.Repository, m[2] == "manifests" && (r.Method != http.MethodPut || !strings.Contains(m[3], ":")):
		err = fmt.Errorf("%w: a build may only add to %s", dcos.ErrDenied, image.Repository)
	default:
		err = s.serve(w, r, mayPull)
	}
	if err != nil {
		writeError(w, r, err)
	}
}
