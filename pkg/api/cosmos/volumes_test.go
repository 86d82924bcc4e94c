package cosmos

import (
	"fmt"
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/resource"
)

func TestPackageKeepsItsVolumeThroughUpdateAndReinstallation(t *testing.T) {
	t.Parallel()
	cat, err := catalog.Load("bundled", map[string][]byte{
		"D/db/0/package.json": []byte(`{"packagingVersion":"4.0","name":"db","version":"1","maintainer":"m","description":"a database","tags":[]}`),
		"D/db/0/config.json":  []byte(`{"type":"object","properties":{"mem":{"type":"integer","default":32},"size":{"type":"integer","default":10}}}`),
		"D/db/0/marathon.json.mustache": []byte(`{"id":"db","cmd":"serve","cpus":0.1,"mem":{{mem}},
			"container":{"type":"MESOS","volumes":[{"containerPath":"data","mode":"RW","persistent":{"size":{{size}} } }]}}`),
	})
	if err != nil {
		t.Fatal(err)
	}
	c, h := machines(t, cat, "n1", "n2")
	do := func(status int, path string, mem, size int64) {
		t.Helper()
		body := fmt.Sprintf(`{"packageName":"db","appId":"/db","options":{"mem":%d,"size":%d}}`, mem, size)
		if w := apitest.Do(h, "POST", path, body); w.Code != status {
			t.Fatalf("%s %s: %d %s, want %d", path, body, w.Code, w.Body, status)
		}
		if c.Settle(); status != 200 {
			return
		}
		all := slices.Collect(c.View().Volumes())
		if len(all) != 1 || all[0].Size != resource.Whole(size) {
			t.Fatalf("after %s: volumes %+v", path, all)
		}
		if k, ok := c.View().Task(all[0].Task); !ok || k.Need.Mem != resource.Whole(mem) {
			t.Fatalf("after %s: task %+v", path, k)
		}
	}
	do(200, "/package/install", 32, 10)
	do(200, "/cosmos/service/update", 64, 20)
	post(t, h, 200, "uninstall", `{"packageName":"db"}`, new(any))
	c.Settle()
	do(400, "/package/install", 64, 10)
	do(200, "/package/install", 96, 20)
}
