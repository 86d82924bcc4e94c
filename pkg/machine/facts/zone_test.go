package facts

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// cloud returns the URL of a server that answers like the metadata services of
// three clouds.
func cloud(t *testing.T) string {
	t.Helper()
	need := func(w http.ResponseWriter, r *http.Request, header, value, answer string) {
		if r.Header.Get(header) != value {
			http.Error(w, "no", http.StatusUnauthorized)
			return
		}
		_, _ = w.Write([]byte(answer)) // to a recorder of this test
	}
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /latest/api/token", func(w http.ResponseWriter, r *http.Request) {
		need(w, r, "X-aws-ec2-metadata-token-ttl-seconds", "60", "secret")
	})
	for path, answer := range map[string]string{"region": "eu-west-1", "availability-zone": "eu-west-1a\n"} {
		mux.HandleFunc("GET /latest/meta-data/placement/"+path, func(w http.ResponseWriter, r *http.Request) {
			need(w, r, "X-aws-ec2-metadata-token", "secret", answer)
		})
	}
	mux.HandleFunc("GET /computeMetadata/v1/instance/zone", func(w http.ResponseWriter, r *http.Request) {
		need(w, r, "Metadata-Flavor", "Google", "projects/1234/zones/europe-west1-b")
	})
	mux.HandleFunc("GET /metadata/instance/compute", func(w http.ResponseWriter, r *http.Request) {
		need(w, r, "Metadata", "true", `{"location":"westeurope","zone":"","platformFaultDomain":"2"}`)
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL
}

func TestRegionAndZoneAreFoundInTheCloudsMetadata(t *testing.T) {
	t.Parallel()
	url := cloud(t)
	for how, want := range map[string]place{
		"aws": {"aws/eu-west-1", "aws/eu-west-1a"}, "gcp": {"gcp/europe-west1", "gcp/europe-west1-b"}, "azure": {"azure/westeurope", "azure/2"},
	} {
		if got, err := placeOf(t.Context(), how, url); err != nil || got != want {
			t.Errorf("%s: %+v, %v, want %+v", how, got, err, want)
		}
	}
	odd := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("x")) }))
	defer odd.Close()
	for _, how := range []string{"gcp", "azure"} {
		if got, err := placeOf(t.Context(), how, odd.URL); !errors.Is(err, dcos.ErrUnavailable) {
			t.Errorf("%s, an odd answer: %+v, %v", how, got, err)
		}
	}
}

// Not parallel: a process that another test forks would hold a script open for writing, and
// the kernel would refuse to execute it (https://go.dev/issue/22315).
func TestRegionAndZoneAreFoundByAScript(t *testing.T) {
	script := func(text string) string {
		path := filepath.Join(t.TempDir(), "detect")
		if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text), 0o700); err != nil {
			t.Fatal(err)
		}
		return path
	}
	good := script(`echo '{"fault_domain": {"region": {"name": "home"}, "zone": {"name": "cellar"}}}'`)
	c := config.Config{FaultDomain: good, Zone: "attic"}
	if err := Locate(t.Context(), &c); err != nil || c.Region != "home" || c.Zone != "attic" {
		t.Errorf("region %q, zone %q, %v; the configuration takes precedence", c.Region, c.Zone, err)
	}
	for text, want := range map[string]string{
		"echo nonsense": "it must print", "echo '{}'": "names are missing", "yes | head -c 1000000": "it must print",
		"echo broken >&2; exit 3": "exit status 3: broken: set", "exit 3": "exit status 3: set",
	} {
		c := config.Config{FaultDomain: script(text)}
		if err := Locate(t.Context(), &c); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "set region and zone") {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
	if err := Locate(t.Context(), &config.Config{FaultDomain: "moon"}); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("an unknown source: %v", err)
	}
	if err := Locate(t.Context(), &config.Config{FaultDomain: "/no/such", Region: "r", Zone: "z"}); err != nil {
		t.Errorf("both are configured: %v", err)
	}
}
