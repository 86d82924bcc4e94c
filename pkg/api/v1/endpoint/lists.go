package endpoint

import (
	"iter"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Text returns a column of texts.
func Text[T any](f func(T) string) api.Column[T] { return api.Column[T]{Text: f} }

// Number returns a column of numbers.
func Number[T any](f func(T) float64) api.Column[T] { return api.Column[T]{Number: f} }

// Page answers with one page of a list, made from what all returns. That must be
// sorted by key.
func Page[S, T any](s *Server, w http.ResponseWriter, r *http.Request, all func(state.View) iter.Seq[S], key func(S) string, row func(state.View, S) T, columns map[string]api.Column[T]) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	list, err := api.Page(r.URL.Query(), v.Index(), slices.Collect(all(v)), key, func(from S) T { return row(v, from) }, columns)
	if err != nil {
		return err
	}
	api.WriteJSON(w, http.StatusOK, list)
	return nil
}

// RowsOf returns a row for each element of all.
func RowsOf[S, T any](v state.View, all iter.Seq[S], row func(state.View, S) T) []T {
	var out []T
	for from := range all {
		out = append(out, row(v, from))
	}
	return out
}

// Bind gives a function that makes rows its server.
func Bind[S, T any](s *Server, row func(*Server, state.View, S) T) func(state.View, S) T {
	return func(v state.View, from S) T { return row(s, v, from) }
}

// TimeOf returns the time for which a view is shown: the present, unless the
// request asks for the past.
func (s *Server) TimeOf(v state.View, r *http.Request) dcos.Time {
	now := s.State.Time()
	if !api.AsksForPast(r) {
		return now
	}
	at, _ := api.ParseMoment(r.URL.Query().Get("t"), now) // there would be no view otherwise
	return max(at, v.Time())
}
