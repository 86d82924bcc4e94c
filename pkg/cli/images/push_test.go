package images

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/master/workloads/images"
)

func TestShipAPushThatBreaksOffSaysWhatToDo(t *testing.T) {
	t.Parallel()
	master := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			panic(http.ErrAbortHandler)
		}
		http.NotFound(w, r)
	}))
	defer master.Close()
	api, err := client.New(client.Config{URL: master.URL})
	must(t, err)
	layer := func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("x")), nil }
	p := &pushing{api: api, from: &source{blob: layer}, seen: map[string]bool{}}
	if err := p.blob(t.Context(), "shop/web", images.Part{Digest: fmt.Sprintf("sha256:%064d", 0), Size: 1}); !strings.Contains(fmt.Sprint(err), "repeat it") {
		t.Errorf("got %v", err)
	}
}

func TestShipCtrlCEndsAPushThatWaitsForItsInput(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		in, silent := io.Pipe()
		defer silent.Close()
		ctx, cancel := context.WithCancel(t.Context())
		go func() { synctest.Wait(); cancel() }()
		p := &pushing{e: &cmdline.Env{In: in}}
		defer p.close()
		if _, err := p.open(ctx, "-"); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
	})
}
