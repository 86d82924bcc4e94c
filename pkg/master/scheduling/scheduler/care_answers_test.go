package scheduler_test

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/peer/table"
)

func TestCanariesAreJudgedByAllOfTheAppsOwnAnswersAndNoOthers(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		canary, old  table.Use
		tasks, phase string
	}{
		"beside the edge's redirects": {table.Use{Requests: 100, Errors: 20}, table.Use{Requests: 500, Errors: 20, Own: 400}, "2:3", ""},
		"beside the edge's errors":    {table.Use{Requests: 100, Errors: 20}, table.Use{Requests: 500, Errors: 400, Own: 400, OwnErrors: 400}, "1:3", "errors"},
		"with only broken uploads":    {table.Use{Requests: 100, Own: 100}, table.Use{Requests: 100}, "1:3 2:1", "trial"},
		"that refuse everything":      {table.Use{Requests: 10, Refused: 10}, table.Use{Requests: 90}, "1:3", "errors"},
		"that refuse a little more":   {table.Use{Requests: 100, Refused: 35}, table.Use{Requests: 100, Refused: 30}, "2:3", ""},
		"that refuse what has failed": {table.Use{Requests: 100, Refused: 50}, table.Use{Requests: 100, Errors: 50}, "2:3", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, afterAWait, withARoute)
			s.deploy(2, 3)
			row.canary.App, row.canary.Canary, row.old.App = "/web", true, "/web"
			for range 45 {
				s.pass(2 * time.Second)
				s.core.Served(s.now, s.store.View(), []table.Use{row.canary, row.old})
				s.rest()
			}
			s.pass(100 * time.Second)
			s.has(row.tasks, row.phase)
		})
	}
}
