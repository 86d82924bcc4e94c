package cmdline

import (
	"cmp"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// LifetimeSeconds reads a duration or a number of days. It returns 0 for anything else.
func LifetimeSeconds(text string) float64 {
	if days, ok := strings.CutSuffix(text, "d"); ok && strings.Trim(days, "0123456789.") == "" {
		return 24 * LifetimeSeconds(days+"h")
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0
	}
	return d.Seconds()
}

// ToTheMinute shortens a time of the API.
func ToTheMinute(at string) string {
	if day, clock, ok := strings.Cut(at, "T"); ok && len(clock) > 5 {
		return day + "T" + clock[:5] + "Z"
	}
	return at
}

// MomentFlag checks a flag with a time and gives it the form of the API. A duration means so
// long ago, and a date or time without a zone is in UTC. It returns 0 if the flag is not set.
func MomentFlag(name string, text *string) (dcos.Time, error) {
	if *text == "" {
		return 0, nil
	}
	for _, layout := range []string{time.DateOnly, time.DateTime, "2006-01-02 15:04"} {
		if at, err := time.Parse(layout, strings.Replace(*text, "T", " ", 1)); err == nil {
			*text = at.Format(time.RFC3339Nano)
		}
	}
	*text = ago(*text)
	at, err := api.ParseMoment(*text, dcos.TimeOf(time.Now()))
	if err != nil {
		return 0, Usagef("--%s: %w", name, err)
	}
	return at, nil
}

// ago adds the minus sign that the API wants before a duration: 10m becomes
// -10m. Other texts are returned unchanged.
func ago(text string) string {
	days, isDays := strings.CutSuffix(text, "d")
	if isDays {
		days += "h"
	}
	if _, err := time.ParseDuration(cmp.Or(days, text)); err == nil && !strings.HasPrefix(text, "-") {
		return "-" + text
	}
	return text
}
