package balancer

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

var grpc = dcos.Route{Host: "web.test", Protocol: dcos.RouteHTTP2}

func TestATaskEndsAStreamWhileItsClientIsSilent(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.serve(app("/a", grpc, task(t, "one", func(w http.ResponseWriter, r *http.Request) {
		_, _ = r.Body.Read(make([]byte, 1))
		if r.URL.Path == "/crash" {
			panic(http.ErrAbortHandler)
		}
		fmt.Fprint(w, "bye")
		_ = http.NewResponseController(w).Flush()
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
	})))
	for path, want := range map[string]string{"/end": "200 0", "/crash": "502 "} {
		body, say := io.Pipe()
		defer say.Close()
		go fmt.Fprint(say, "x")
		res, err := r.client(true).Do(request(t, "POST", "http://web.test"+path, body))
		if a := read(t, res, err); fmt.Sprint(a.StatusCode, " ", a.Trailer.Get("Grpc-Status")) != want {
			t.Errorf("%s: %v with the trailers %v", path, a, a.Trailer)
		}
	}
	r.counted(2)
}

func TestAFaultOfAGRPCServerCountsAsAnError(t *testing.T) {
	r := newRig(t)
	r.serve(app("/a", grpc, task(t, "one", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery == "late" {
			_ = http.NewResponseController(w).Flush()
			w.Header().Set(http.TrailerPrefix+"Grpc-Status", r.URL.Path[1:])
		} else {
			w.Header().Set("Grpc-Status", r.URL.Path[1:])
		}
	})))
	for path, want := range map[string]uint64{"/0?late": 0, "/5": 0, "/13": 1, "/2?late": 1} {
		do(t, r.client(true), "POST", "http://web.test"+path, strings.NewReader("x"))
		if got := r.counted(1)[stable].Errors; got != want {
			t.Errorf("%s: %d errors, want %d", path, got, want)
		}
	}
}
