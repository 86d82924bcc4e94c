//go:build cgo

package cluster

import (
	"bytes"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/profile"
	"github.com/dcos-go/dcos/pkg/node"
)

func TestADevClusterIsKnownWhileItLives(t *testing.T) {
	t.Parallel()
	var out, errs bytes.Buffer
	e := &cmdline.Env{Out: &out, Err: &errs, Home: t.TempDir()}
	known := profile.Dir(filepath.Join(e.Home, ".dcos"))
	ids := func() (ids []string) {
		t.Helper()
		all, err := known.Clusters()
		if err != nil {
			t.Fatal(err)
		}
		for _, one := range all {
			ids = append(ids, one.ID)
		}
		return ids
	}
	// A killed cluster left its entry, and the new one has the same address.
	if err := known.Write(profile.Cluster{ID: "old", Name: "dcos", URL: "http://127.0.0.1:1", Ephemeral: true}); err != nil {
		t.Fatal(err)
	}
	r := node.Ready{ClusterID: "new", ClusterName: "dcos", URL: "http://127.0.0.1:1", Token: "t"}
	detach, err := register(e, r, true)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff([]string{"new"}, ids()); d != "" {
		t.Errorf("while it runs (-want +got)\n%s", d)
	}
	if one, err := known.Current(e.Get("DCOS_CLUSTER")); err != nil || one.Token != "t" {
		t.Errorf("attached: %+v, %v", one, err)
	}
	detach()
	if d := cmp.Diff([]string(nil), ids()); d != "" {
		t.Errorf("after it has stopped (-want +got)\n%s", d)
	}
	// A cluster with a data directory stays in the list.
	if detach, err = register(e, r, false); err != nil {
		t.Fatal(err)
	}
	detach()
	if d := cmp.Diff([]string{"new"}, ids()); d != "" || errs.Len() > 0 {
		t.Errorf("after a cluster with a data directory has stopped (-want +got)\n%s%s", d, &errs)
	}
}
