package cmdline

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// fixedAnswer is a master that answers all requests alike.
type fixedAnswer struct {
	status int
	body   string
}

func (a fixedAnswer) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: a.status, Body: io.NopCloser(strings.NewReader(a.body))}, nil
}

func TestAWaitTellsARollbackFromALaterChange(t *testing.T) {
	t.Parallel()
	const awaited, later = "2026-01-01T10:00:00.000Z", "2026-01-01T10:01:00.000Z"
	for name, c := range map[string]struct {
		timeline fixedAnswer
		want     error
	}{
		"a rollback":           {fixedAnswer{http.StatusOK, `{"items":[{"key":"/web","time":"` + later + `"}]}`}, client.ErrTakenBack},
		"the awaited rollback": {fixedAnswer{http.StatusOK, `{"items":[{"key":"/web","time":"` + awaited + `"}]}`}, nil},
		"an older master":      {fixedAnswer{http.StatusBadRequest, `{}`}, nil},
		"an election":          {fixedAnswer{http.StatusServiceUnavailable, `{}`}, dcos.ErrUnavailable},
	} {
		synctest.Test(t, func(t *testing.T) {
			api, err := client.New(client.Config{URL: "http://127.0.0.1", HTTP: &http.Client{Transport: c.timeline}})
			if err != nil {
				t.Fatal(err)
			}
			r := returns{version: awaited}
			if err := r.cancelled(t.Context(), api, client.Service{ID: "/web", Version: later}); !errors.Is(err, c.want) {
				t.Errorf("%s: %v, want %v", name, err, c.want)
			}
		})
	}
}
