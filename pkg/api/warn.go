package api

import (
	"net/http"
	"strconv"

	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// Strict reports whether a write should be refused if its definition has unknown fields
// or parts without effect.
func Strict(r *http.Request) (bool, error) { return Flag(r.URL.Query(), "strict", false) }

// Reading returns how definitions are read in a state.
func Reading(v state.View, strict bool) *app.Reading {
	_, public := v.Role(app.PublicRole)
	cluster, _ := v.Cluster()
	return &app.Reading{Strict: strict, HasPublicRole: public, NoEdges: cluster.Level < traffic.Level, Now: v.Time(), State: &v}
}

// maxWarnings bounds the warnings of an answer, since clients limit its headers.
const maxWarnings = 40

// Warn tells the client what an accepted write asks for but does not get.
func Warn(w http.ResponseWriter, texts ...string) {
	for _, text := range texts {
		switch n := len(w.Header().Values("Warning")); {
		case n > maxWarnings:
			return
		case n == maxWarnings:
			text = "further warnings are left out"
		}
		w.Header().Add("Warning", "299 - "+strconv.QuoteToASCII(text))
	}
}
