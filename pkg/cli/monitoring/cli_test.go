package monitoring

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cluster"
	"github.com/dcos-go/dcos/pkg/client"
)

func TestSummariesReadWell(t *testing.T) {
	t.Parallel()
	killed := client.Event{Op: "upsert", Data: []byte(`{"state":"killed","message":"stopped by the master"}`)}
	for want, got := range map[string]string{
		"killed (stopped by the master)":                                           stateIn(killed),
		"No key rotation in progress; these keys are on 1 of 1 machine":            cluster.GossipStatus(client.GossipKeys{Step: "settled", Members: 1}),
		"Distributing the new key; these keys are on 1 of 2 machines, missing: n2": cluster.GossipStatus(client.GossipKeys{Step: "spread", Members: 2, Waiting: []string{"n2"}}),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
