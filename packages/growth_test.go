package packages_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
)

func TestAServiceThatHasGrownIsLikeOneWithAHigherCount(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, section, pod string }{
		{"cassandra", "nodes", "node"}, {"kafka", "brokers", "broker"}, {"hdfs", "data", "data"}, {"spark", "workers", "worker"},
	} {
		grows := func(p service.PodType) bool { return p.Grow != service.GrowRule{} }
		if slices.ContainsFunc(define(t, c.name, "").Pods, grows) {
			t.Errorf("%s grows without being asked", c.name)
		}
		cfg := *define(t, c.name, fmt.Sprintf(`{%q: {"count": 3, "autoscale": {"max": 5}}}`, c.section)).Config
		cfg.Grown = map[string]dcos.Growth{c.pod: {Count: 4}}
		grown, err := service.Open(&cfg)
		if err != nil {
			t.Fatal(err)
		}
		if p := grown.Pods[slices.IndexFunc(grown.Pods, grows)]; p.Name != c.pod || p.Count != 4 || p.Grow.Max != 5 || p.Grow.CPU+p.Grow.Disk == 0 {
			t.Errorf("%s has %+v", c.name, p)
		}
		byHand := define(t, c.name, fmt.Sprintf(`{%q: {"count": 4}}`, c.section))
		if diff := cmp.Diff(instance(t, byHand, c.pod, 3, ""), instance(t, grown, c.pod, 3, "")); diff != "" {
			t.Errorf("%s (-by hand +grown):\n%s", c.name, diff)
		}
	}
}

func TestASingleBrokerCannotGrow(t *testing.T) {
	t.Parallel()
	d := define(t, "kafka", `{"brokers": {"count": 1, "autoscale": {"max": 5}}}`)
	if err := d.Check(installed(d)); err == nil || !strings.Contains(err.Error(), "set brokers.count to 3") {
		t.Error(err)
	}
}
