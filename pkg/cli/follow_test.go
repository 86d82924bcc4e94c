package cli

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestAutoscaleWaitsForItsDeploymentUnlessToldNotTo(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false) // without a scheduler no deployment ends
	w.attach()
	w.run(cmdline.ExitOK, clock, "marathon", "app", "add", "--no-wait")
	_, errs := w.run(cmdline.ExitOK, "", "autoscale", "set", "clock", "--max", "3", "--cpu", "50", "--force", "--timeout", "1ms")
	contains(t, errs, "may not have finished")
	if _, errs = w.run(cmdline.ExitOK, "", "autoscale", "off", "clock", "--force", "--no-wait"); errs != "" {
		t.Errorf("it has waited: %s", errs)
	}
}

// tapped is an answer whose bytes are written to a tap too.
type tapped struct {
	http.ResponseWriter
	tap io.Writer
}

func (w tapped) Write(p []byte) (int, error) { return io.MultiWriter(w.tap, w.ResponseWriter).Write(p) }
func (w tapped) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func TestAWaitHearsOfItsAppWithoutASnapshotOfAll(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var streamed bytes.Buffer
	master, change := w.handler(), sync.OnceFunc(func() {
		e, _, _ := w.env("", "scale", "/clock", "2", "--force", "--no-wait")
		Run(ctx, e)
	})
	front := httptest.NewServer(http.HandlerFunc(func(to http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/dcos/v1/stream" {
			change()
			r.Header.Del("Accept-Encoding")
			to = tapped{to, &hook{&streamed, "/clock", cancel}}
		}
		master.ServeHTTP(to, r)
	}))
	defer front.Close()
	e, _, _ := w.env(clock, "marathon", "app", "add", "--wait", "--timeout", "1m")
	attached, err := cmdline.Target(e)
	if err != nil {
		t.Fatal(err)
	}
	e.Environ = []string{"DCOS_URL=" + front.URL, "DCOS_ACS_TOKEN=" + attached.Token}
	Run(ctx, e)
	front.Close()
	if got := streamed.String(); !strings.Contains(got, `"key":"/clock"`) || strings.Contains(got, `"snapshot"`) {
		t.Errorf("the stream had: %s", got)
	}
}
