package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestTrustedClientsAreNetworksAddressesOrApps(t *testing.T) {
	t.Parallel()
	for entries, want := range map[string]string{
		"[10.0.5.9/24=toil]":              "[{10.0.5.0/24  toil}]",
		"['10.0.5.9 = a', 'fd00::/64=b']": "[{10.0.5.9/32  a} {fd00::/64  b}]",
		"[/batch/scheduler/=toil]":        "/batch/scheduler toil}]",
		"[10.0.5.0/24]":                   "expected NETWORK=USER or /APP=USER",
		"[scheduler=toil]":                "expected NETWORK=USER or /APP=USER",
		"[/=toil]":                        "expected NETWORK=USER or /APP=USER",
		"[10.0.5.0/24=a, 10.0.5.1/24=b]":  "10.0.5.1/24 is listed twice",
	} {
		c, err := Load("master", []byte("mesos_trust: "+entries), nil, nil)
		got := fmt.Sprint(err)
		if err == nil {
			all, _ := c.Trusted()
			got = fmt.Sprint(all)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", entries, got, want)
		}
	}
}
