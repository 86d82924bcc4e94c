//go:build proof

package integration

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

func TestEfficiencyAdviceOutlivesLeadersAndRestarts(t *testing.T) {
	parallel(t)
	c := newCluster(t, 3, 1)
	c.create(t, map[string]any{"id": "/web", "cmd": "exec sleep 86400", "cpus": 0.5, "mem": 128, "rightsize": "all"})
	// advice returns the first answer with a history of at least that many seconds.
	advice := func(least int64) (a client.SizeAdvice) {
		t.Helper()
		eventually(t, 3*time.Minute, "the app has a history", func() error {
			out, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) (client.Rightsizing, error) {
				return api.Rightsizing(ctx, "/web", "")
			})
			if err != nil {
				return err
			}
			if a = out.Apps[0]; a.HistorySeconds < least {
				return fmt.Errorf("it has %d seconds", a.HistorySeconds)
			}
			return nil
		})
		return a
	}
	before := advice(50)
	dead := c.mustLeader(t)
	c.holdDown(t, dead)
	c.otherLeader(t, dead)
	if after := advice(0); after.HistorySeconds < 20 || after.Reserved.CPUs > before.Reserved.CPUs || after.Reserved.CPUs >= 0.5 {
		t.Errorf("the old leader said %+v, the new one %+v", before, after)
	}
	for _, h := range c.masters {
		if h != dead {
			mustRun(t, h, "systemctl", "stop", "dcos")
		}
	}
	for _, h := range c.masters {
		if h != dead {
			mustRun(t, h, "systemctl", "start", "--no-block", "dcos")
		}
	}
	if after := advice(0); after.HistorySeconds < 20 {
		t.Errorf("after a restart of all masters: %+v", after)
	}
}
