//go:build proof

package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// canaryTrial waits until the trial of /shop is as wanted.
func canaryTrial(t *testing.T, s *storefront, wanted func(client.Trial) bool) (trial client.Trial) {
	t.Helper()
	eventually(t, 2*time.Minute, "the trial goes on", func() error {
		return s.ask(t.Context(), func(ctx context.Context, api *client.Client) error {
			row, err := api.Service(ctx, "/shop")
			if err != nil {
				return err
			}
			if row.Care == nil || row.Care.Trial == nil || !wanted(*row.Care.Trial) {
				return fmt.Errorf("the deployment: %+v", row.Care)
			}
			trial = *row.Care.Trial
			return nil
		})
	})
	return trial
}

func TestTrafficGoodCanariesArePromotedWithoutAFailedRequest(t *testing.T) {
	parallel(t)
	s, load := canaryShop(t, 3, map[string]any{"percent": 20})
	s.mustDcos(t, "marathon", "app", "update", "/shop", `env={"REVISION": "2"}`)
	trial := canaryTrial(t, s, func(trial client.Trial) bool { return trial.Canary.Requests+trial.Old.Requests >= 1000 })
	// An equal share would be a third. Five standard deviations are 6.3 per cent.
	if share := 100 * trial.Canary.Requests / (trial.Canary.Requests + trial.Old.Requests); share < 10 || share > 27 {
		t.Errorf("the canary gets %d%% of the requests, want 20%%: %+v", share, trial)
	}
	s.mustDcos(t, "marathon", "deployment", "promote", "/shop")
	s.settled(t, "/shop", 2)

	s.mustDcos(t, "marathon", "app", "update", "/shop", `env={"REVISION": "3"}`, `upgradeStrategy={"canary": {"promoteAfterSeconds": 20}}`, "--no-wait")
	first := canaryTrial(t, s, func(trial client.Trial) bool { return trial.State == client.TrialWatching })
	s.holdDown(t, s.mustLeader(t))
	canaryTrial(t, s, func(trial client.Trial) bool { return trial.Since > first.Since })
	s.settled(t, "/shop", 2)
	if shown := s.mustDcos(t, "marathon", "app", "show", "/shop"); !strings.Contains(shown, `"REVISION": "3"`) {
		t.Errorf("the canary was not promoted: %s", s.mustDcos(t, "why", "/shop"))
	}
	if failures := load.goesOn(t, 100); len(failures) > 0 {
		t.Errorf("requests have failed: %v", failures)
	}
}

func TestTrafficVersionsThatCrashOrStayUnhealthyAreTakenBack(t *testing.T) {
	parallel(t)
	s, load := canaryShop(t, 3, nil)
	canaryFails(t, s, "its tasks failed", "cmd=echo no database >&2; exit 3")
	if why := s.mustDcos(t, "why", "/shop"); !strings.Contains(why, "no database") {
		t.Errorf("dcos why does not show what the new version wrote: %s", why)
	}
	canaryFails(t, s, "only 0 of 2 new instances ran after 10s", `healthChecks=[{"protocol": "HTTP", "path": "/health", "intervalSeconds": 1}]`,
		`upgradeStrategy={"rollback": {"deadlineSeconds": 10}}`)
	old := s.mustLeader(t)
	s.holdDown(t, old)
	s.otherLeader(t, old)
	if why := s.mustDcos(t, "why", "/shop"); !strings.Contains(why, "only 0 of 2 new instances ran") {
		t.Errorf("the next leader does not know the reason: %s", why)
	}
	if failures := load.goesOn(t, 100); len(failures) > 0 {
		t.Errorf("requests have failed: %v", failures)
	}
}
