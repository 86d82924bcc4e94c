package cli

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cluster"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func TestTheListOfNodesShowsTheWholeAddressOfAMaster(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	table := cluster.NodeTable([]client.MasterStatus{{ID: "1", Name: "m", API: "[fd00::1]:8443"}}, nil)
	if err := cmdline.PrintRows(&cmdline.Env{Out: &out, Err: &out}, false, []int{1}, table, ""); err != nil {
		t.Fatal(err)
	}
	contains(t, out.String(), " fd00::1 ")
}
