package installer

import (
	"strings"
	"testing"
	"testing/synctest"
)

func TestInstallEndsWithThePortThatMastersDoNotReach(t *testing.T) {
	for text, want := range map[string]string{
		Healthy + ": agent n1 in session; " + PortClosed + " 7445: open it": "warning  port       masters do not reach its port 7445: open it\n",
		Healthy + ": master, leads; agent n1 in session; " + PortOpen:       "ok       port       masters reach its port\n",
		Healthy + ": agent n1 in session; " + PortUntried + ", forever":     "",

		Healthy + ": master, leads":                      "",
		Healthy + ": agent n1 in session; " + Firewalled: "warning  firewall   " + Firewalled + "\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			reportPort(t.Context(), &machine{text: text}, &Report{Out: &out})
			if out.String() != want {
				t.Errorf("%s: the report ends with %q, want %q", text, &out, want)
			}
		})
	}
}
