package cluster

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/machine/fleet"
)

func TestAConnectionFollowsTheMastersToAnotherPort(t *testing.T) {
	t.Parallel()
	file, err := fleet.Read([]byte("masters: [10.0.0.1, {address: 10.0.0.2, settings: {api_port: 444}}, 10.0.0.3]\nsettings: {api_port: 443}"))
	if err != nil {
		t.Fatal(err)
	}
	for old, want := range map[string]string{
		"https://10.0.0.1:8443":  "https://10.0.0.1:443",
		"https://10.0.0.2:8443":  "https://10.0.0.2:444",
		"https://balancer:8443":  "https://balancer:8443",
		"https://10.0.0.3:443":   "https://10.0.0.3:443",
		"https://10.0.0.30:8443": "https://10.0.0.30:8443",
	} {
		if got := currentURL(old, file); got != want {
			t.Errorf("%s becomes %s, want %s", old, got, want)
		}
	}
}
