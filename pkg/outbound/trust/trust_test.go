package trust

import (
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

func TestAuthoritiesCountFromWhenTheyAreAddedUntilTheyAreRemoved(t *testing.T) {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog, server.EnableHTTP2 = log.New(io.Discard, "", 0), true
	server.StartTLS()
	defer server.Close()
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	bundle, dir := filepath.Join(t.TempDir(), "bundle"), t.TempDir()
	t.Setenv("SSL_CERT_FILE", bundle)
	t.Setenv("SSL_CERT_DIR", dir)
	client := &http.Client{Transport: Current(&http.Transport{ForceAttemptHTTP2: true})}
	for _, file := range []string{bundle, filepath.Join(dir, "own.pem")} {
		for _, text := range [][]byte{nil, authority, nil} {
			if err := os.WriteFile(file, text, 0o600); err != nil {
				t.Fatal(err)
			}
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, nil)
			if err != nil {
				t.Fatal(err)
			}
			var requests sync.WaitGroup
			for range 8 { // they may share a look at the files
				requests.Go(func() {
					resp, err := client.Do(r.Clone(t.Context()))
					if err == nil {
						resp.Body.Close()
					}
					if (err == nil) != (text != nil) || err == nil && resp.ProtoMajor != 2 {
						t.Errorf("with %d bytes in %s: %+v, %v", len(text), file, resp, err)
					}
				})
			}
			requests.Wait()
		}
	}
}
