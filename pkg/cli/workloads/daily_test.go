package workloads

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func TestAppListShowsTheSizesOfAServicesPods(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"/", "/db"} {
		rows := []client.Service{
			{ID: "/db", Kind: cmdline.KindService, Instances: 2, Running: 2},
			{ID: "/db/a-0", Service: "/db", Instances: 1, Need: client.Resources{CPUs: 0.5, Mem: 256}},
			{ID: "/db/b-0", Service: "/db", Instances: 1, Need: client.Resources{CPUs: 2, Mem: 256}},
		}
		var out strings.Builder
		err := printServices(&cmdline.Env{Out: &out}, false, cmdline.NamedBy(name, rows, nil))
		if got := strings.Join(strings.Fields(out.String()), " "); err != nil || !strings.HasSuffix(got, "2/2 0.5-2 256 -") {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}
