package scale_test

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scale"
)

func TestASchedulesEndIsNotLostWhenSummerTimeBegins(t *testing.T) {
	t.Parallel()
	jump := dcos.TimeOf(time.Date(2026, time.March, 29, 1, 0, 0, 0, time.UTC)) // from 2:00 to 3:00
	for _, c := range []struct {
		from, until string
		lasts       time.Duration // after the jump
	}{
		{"0 2 * * *", "0 3 * * *", time.Hour},
		{"15 2 * * 0", "45 2 * * 0", 30 * time.Minute},
		{"30 2 * * *", "0 5 * * *", 2 * time.Hour},
		{"0 3 * * 0", "0 3 * * *", 24 * time.Hour},
		{"0 3 * * *", "30 2 * * *", 23*time.Hour + 30*time.Minute},
	} {
		rule := &dcos.Autoscale{Min: 1, Max: 9, Schedules: []dcos.ScaleWindow{{From: c.from, Until: c.until, Zone: "Europe/Berlin", Min: 5}}}
		end := jump.Add(c.lasts)
		if during, later := scale.Bounds(rule, jump), scale.Bounds(rule, end); during.Min != 5 || during.Until != end || later.Min != 1 {
			t.Errorf("%+v: %+v, and then %+v", c, during, later)
		}
	}
}
