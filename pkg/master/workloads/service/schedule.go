package service

import (
	"github.com/dcos-go/dcos/pkg/cron"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// CheckSchedule returns an error unless the text is a schedule as for cron, in UTC.
func CheckSchedule(text string) error {
	_, err := cron.ParseCrontab(text)
	return err
}

// nextTime returns the first time after another that a schedule names, 0 if there is
// none.
func nextTime(schedule string, last dcos.Time) dcos.Time {
	s, err := cron.ParseCrontab(schedule)
	if err != nil {
		return 0
	}
	return s.Next(last)
}
