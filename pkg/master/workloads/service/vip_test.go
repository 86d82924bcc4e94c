package service

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

func TestAPortOfAServiceNamesAVirtualIP(t *testing.T) {
	t.Parallel()
	cfg := ringConfig()
	with := func(level, value string) {
		cfg.Spec = level + strings.Replace(ring, "storage: 7000", "storage: {port: 7000, vip: '"+value+"'}", 1)
	}
	with("level: 4", "node:9042")
	d := open(t, cfg)
	pod, err := d.Pod(ringService(), Instance{Member: dcos.Member{Service: cfg.Service, Pod: "node", Config: 1}})
	const want = "node.prodcassandra.l4lb.thisdcos.directory:9042"
	if got := fmt.Sprint(traffic.VIPs(&pod)); err != nil || got != "["+want+"]" || d.Endpoints()[0].VIP != "node:9042" {
		t.Errorf("%s, %v, %+v; want %s", got, err, d.Endpoints()[0], want)
	}
	for want, spec := range map[string][2]string{"needs `level: 4`": {"", "node:9042"}, "expected NAME:PORT": {"level: 4", "node"}} {
		with(spec[0], spec[1])
		if _, err := Open(cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", spec, err, want)
		}
	}
}
