package marathon

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/resource"
)

func TestAppWithAVolumeGrowsAndNeverLeavesItBehind(t *testing.T) {
	t.Parallel()
	c, h := setup(t)
	db := func(cpus float64, volume string, size int) string {
		return fmt.Sprintf(`{"id":"/db","cmd":"serve","cpus":%v,"mem":32,"container":{"type":"MESOS","volumes":[
			{"containerPath":%q,"mode":"RW","persistent":{"size":%d}}]}}`, cpus, volume, size)
	}
	says := func(status int, method, path, body, want string) {
		t.Helper()
		if got := string(must(t, h, status, method, path, body).body); !strings.Contains(got, want) {
			t.Errorf("%s %s: %s, want %q", method, path, got, want)
		}
	}
	must(t, h, 201, "POST", "/v2/apps", db(0.1, "data", 10))
	c.Settle()
	says(200, "PUT", "/v2/apps/db?dryRun=true", db(1000, "data", 10), "runs on unchanged")
	must(t, h, 200, "PUT", "/v2/apps/db", db(0.2, "data", 20))
	c.Settle()
	says(422, "PUT", "/v2/apps/db", db(0.2, "data", 10), "cannot shrink")
	says(422, "PUT", "/v2/apps/db", `{"container":{"type":"MESOS","volumes":[]}}`, "has data in the persistent volumes [data]")
	must(t, h, 200, "DELETE", "/v2/apps/db", "")
	c.Settle()
	says(422, "POST", "/v2/apps", db(0.2, "files", 20), "dcos volume destroy 'db#data#")
	says(422, "PUT", "/v2/apps/db", db(0.2, "files", 20), "keep their names")
	must(t, h, 201, "POST", "/v2/apps", db(0.3, "data", 30))
	c.Settle()
	if all := slices.Collect(c.View().Volumes()); len(all) != 1 || all[0].Task == "" || all[0].Size != resource.Whole(30) {
		t.Errorf("volumes: %+v", all)
	}
}
