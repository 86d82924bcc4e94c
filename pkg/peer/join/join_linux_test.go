package join

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
)

func TestAMasterThatHasJoinedKnowsTheOthersAtItsNextStart(t *testing.T) {
	c := config.Config{DataDir: t.TempDir()}
	got := &auth.Joined{Masters: []auth.JoinMaster{{Peer: "10.0.0.1:7444"}, {Peer: "10.0.0.2:7444"}}}
	if err := SaveMasters(c, got, "10.0.0.2:7444"); err != nil {
		t.Fatal(err)
	}
	if all := Masters(c); len(all) != 1 || all[0] != "10.0.0.1:7444" {
		t.Errorf("known are %v", all)
	}
}
