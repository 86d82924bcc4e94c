package build

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"time"
)

// Init does not return if a master has started this process in a builder. Otherwise it does nothing.
func Init() {
	if len(os.Args) != 2 || os.Args[1] != Command || os.Getenv(homeVariable) == "" {
		return
	}
	near, far := net.Pipe()
	go io.Copy(far, os.Stdin)  //nolint:errcheck // the agent kills this process when the master is gone
	go io.Copy(os.Stdout, far) //nolint:errcheck // likewise
	r := &run{password: rand.Text(), master: &http.Transport{
		Protocols: Protocol(), MaxConnsPerHost: 1, DisableCompression: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return near, nil },
	}}
	ctx := context.Background()
	digest, err := r.build(ctx)
	result := Result{Digest: digest}
	if err != nil {
		result.Error = err.Error()
	}
	_ = r.ask(ctx, http.MethodPost, "/result", result, func(io.Reader) error { return nil }) // the master misses it
	os.Exit(0)
}

// homeVariable names the directory for contexts. The package buildkit sets it.
const homeVariable = "DCOS_BUILD_HOME"

// run is one build in a builder.
type run struct {
	Order
	*workspace
	master http.RoundTripper
	// registry is where BuildKit finds the master's images. Steps share its network, and lack the password.
	registry, password string
}

func (r *run) ask(ctx context.Context, method, path string, in any, read func(io.Reader) error) error {
	body, _ := json.Marshal(in) // it has only texts and numbers
	req, err := http.NewRequestWithContext(ctx, method, "http://master"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	res, err := r.master.RoundTrip(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	return read(res.Body)
}

func (r *run) build(ctx context.Context) (digest string, err error) {
	err = r.ask(ctx, http.MethodGet, "/order", nil, func(from io.Reader) error { return json.NewDecoder(from).Decode(&r.Order) })
	if err = cmp.Or(err, Check(&r.NewBuild)); err != nil {
		return "", err
	}
	if r.workspace, err = newWorkspace(os.Getenv(homeVariable)); err != nil {
		return "", err
	}
	defer r.remove()
	if err := r.fetch(ctx); err != nil {
		r.remove()
		r.prune(0) // the disk may be full
		return "", err
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	r.registry = l.Addr().String()
	go (&http.Server{Handler: r.proxy(), ReadHeaderTimeout: time.Minute}).Serve(l) //nolint:errcheck // it ends with the process
	pruned := make(chan struct{})
	go func() { r.prune(keptBytes); close(pruned) }()
	defer func() { <-pruned }()
	return r.buildctl(ctx)
}

func (r *run) fetch(ctx context.Context) error {
	lacks, err := r.lay(r.Files)
	if err != nil || len(lacks) == 0 {
		return err
	}
	return r.ask(ctx, http.MethodPost, "/files", lacks, func(from io.Reader) error {
		for _, i := range lacks {
			if err := r.receive(&r.Files[i], from); err != nil {
				return err
			}
		}
		return nil
	})
}

func (r *run) proxy() http.Handler {
	pass := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "master"})
	pass.Transport, pass.ErrorLog = r.master, slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) // BuildKit reports failures
	mux := http.NewServeMux()
	mux.HandleFunc("/v2/", func(w http.ResponseWriter, req *http.Request) {
		if _, password, _ := req.BasicAuth(); password == r.password {
			pass.ServeHTTP(w, req)
			return
		}
		w.Header().Set("Www-Authenticate", fmt.Sprintf("Basic realm=%q", "dcos"))
		w.WriteHeader(http.StatusUnauthorized)
	})
	return mux
}
