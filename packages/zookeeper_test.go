package packages_test

import (
	"strings"
	"testing"
)

func TestZooKeeperGetsItsSettingsAsGivenOrRefusesThem(t *testing.T) {
	t.Parallel()
	d := define(t, "zookeeper", `{"zookeeper": {"a": "Köln\\d", "4lw.commands.whitelist": "dump"}, "nodes": {"java_options": ["-Da=\"b\"\t"]}}`)
	var all strings.Builder
	for _, f := range instance(t, d, "node", 0, "").Pod.Containers[0].Files {
		for _, p := range f.Parts {
			all.WriteString(p.Text)
		}
	}
	for _, want := range []string{`a=K\u00F6ln\\d`, "srvr,stat,dump", `"-Da=\"b\"\t"`} {
		if !strings.Contains(all.String(), want+"\n") {
			t.Errorf("no line with %s in:\n%s", want, &all)
		}
	}
	for options, want := range map[string]string{
		`{"nodes": {"mem": 512, "heap": 600}}`:                               "nodes.heap is 600 MiB, but",
		`{"zookeeper": {"dataDir": "/tmp"}}`:                                 "zookeeper.dataDir is set by the service",
		`{"zookeeper": {"server.9": "x"}}`:                                   "zookeeper.server.9 is set by the service",
		`{"security": {"users": ["super"]}}`:                                 "choose another name",
		`{"security": {"enabled": true}, "zookeeper": {"sslQuorum": false}}`: "decided by security.enabled",
		`{"zookeeper": {"a\nb": 1}}`:                                         "expected a name of letters",
		`{"zookeeper": {"a": "c:\\users"}}`:                                  "cannot read back",
	} {
		d := define(t, "zookeeper", options)
		if err := d.Check(installed(d)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", options, err, want)
		}
	}
}
