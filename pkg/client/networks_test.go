package client

import (
	"encoding/json"
	"strings"
	"testing"
)

// A definition that is read and sent back must not gain a host port, which everybody reaches.
func TestAMappingKeepsWhetherItHasAHostPort(t *testing.T) {
	t.Parallel()
	for _, host := range []string{``, `"hostPort":0,`, `"hostPort":31000,`} {
		want := strings.Replace(`{"containerPort":80,HOST"servicePort":10000,"protocol":"tcp"}`, "HOST", host, 1)
		var m PortMapping
		if err := json.Unmarshal([]byte(want), &m); err != nil {
			t.Fatal(err)
		}
		if got, err := json.Marshal(m); err != nil || string(got) != want {
			t.Errorf("got %s (%v), want %s", got, err, want)
		}
	}
}
