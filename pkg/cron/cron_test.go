package cron_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/cron"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const layout = "2006-01-02T15:04"

func utc(t *testing.T, text string) dcos.Time {
	t.Helper()
	at, err := time.Parse(layout, text)
	if err != nil {
		t.Fatal(err)
	}
	return dcos.TimeOf(at)
}

// follows checks that the times after the first of a list, which is in UTC, are the others.
func follows(t *testing.T, name string, s *cron.Schedule, list string) {
	t.Helper()
	times := strings.Fields(list)
	for i, want := range times[1:] {
		got := "never"
		if at := s.Next(utc(t, times[i])); at != 0 {
			got = at.Std().Format(layout)
		}
		if got != want {
			t.Errorf("%s: after %s comes %s, want %s", name, times[i], got, want)
		}
	}
}

func TestExpressionsNameTheirTimes(t *testing.T) {
	for _, tt := range []struct{ expression, zone, times string }{
		{"*/20 3-4 * * *", "", "2027-01-01T04:30 2027-01-01T04:40 2027-01-02T03:00"},
		{"0 0 * jan,Jul 7", "UTC", "2027-01-25T00:00 2027-01-31T00:00 2027-07-04T00:00"},
		{"0 0 ? * FRI-SUN", "", "2027-01-01T00:00 2027-01-02T00:00 2027-01-03T00:00 2027-01-08T00:00"},
		{"0 0 13 * FRI", "", "2027-01-08T00:00 2027-08-13T00:00 2028-10-13T00:00"},
		{"0 9 1-7 * MON", "", "2027-01-01T00:00 2027-01-04T09:00 2027-02-01T09:00"},
		{"0 0 L-1 2 *", "", "2027-01-01T00:00 2027-02-27T00:00 2028-02-28T00:00"},
		{"0 0 1W * *", "", "2027-04-02T00:00 2027-05-03T00:00 2027-06-01T00:00"},  // 1 May is a Saturday
		{"0 0 31W * *", "", "2027-09-01T00:00 2027-10-29T00:00 2027-12-31T00:00"}, // 31 October is a Sunday
		{"0 0 * 2 MON#5", "", "2027-01-01T00:00 2044-02-29T00:00 2072-02-29T00:00 2112-02-29T00:00"},
		{"0 0 1 1 * 2030,2150", "", "2027-01-01T00:00 2030-01-01T00:00 2150-01-01T00:00 never"},
		{"0 0 1 1 * 2030,2150", "Europe/Berlin", "2027-01-01T00:00 2029-12-31T23:00 2149-12-31T23:00 never"},
		{"0 12 * * *", "Europe/Berlin", "2048-12-30T00:00 2048-12-30T11:00 2048-12-31T11:00 2049-01-01T11:00"},
		{"0 9 * * *", "IST", "2027-01-01T00:00 2027-01-01T03:30"},
		{"0 9 * * *", "GMT-8", "2027-01-01T00:00 2027-01-01T17:00"},
		{"0 9 * * *", "+05:45", "2027-01-01T00:00 2027-01-01T03:15"},
		// On 28 March Berlin goes from 2:00 to 3:00, on 31 October from 3:00 to 2:00.
		{"10,30 2 * * *", "Europe/Berlin", "2027-03-27T01:30 2027-03-28T01:00 2027-03-29T00:10"},
		{"0 2,3 * * *", "Europe/Berlin", "2027-03-27T12:00 2027-03-28T01:00 2027-03-29T00:00"},
		{"30 2 * * *", "Europe/Berlin", "2027-10-30T12:00 2027-10-31T00:30 2027-11-01T01:30"},
		{"30 2 * * *", "Europe/Berlin", "2027-10-31T01:10 2027-11-01T01:30"},
		{"30 * * * *", "Europe/Berlin", "2027-10-30T23:30 2027-10-31T00:30 2027-10-31T01:30 2027-10-31T02:30"},
		{"30 * * * *", "Europe/Berlin", "2027-03-27T23:30 2027-03-28T00:30 2027-03-28T01:30"},
	} {
		s, err := cron.Parse(tt.expression, tt.zone)
		if err != nil {
			t.Errorf("%q in %q: %v", tt.expression, tt.zone, err)
			continue
		}
		follows(t, tt.expression+" "+tt.zone, s, tt.times)
	}
}

func TestCrontabsHaveWordsAndZones(t *testing.T) {
	for text, times := range map[string]string{
		"@hourly":                      "2027-01-01T00:00 2027-01-01T01:00",
		"@weekly":                      "2027-01-01T00:00 2027-01-03T00:00",
		"CRON_TZ=Asia/Tokyo @daily":    "2027-01-01T00:00 2027-01-01T15:00",
		"TZ=Asia/Tokyo  0 3 * * 0":     "2027-01-01T00:00 2027-01-02T18:00",
		"0 0 */2 * mon":                "2027-01-01T00:00 2027-01-03T00:00 2027-01-04T00:00",
		"0 0 * * 1/2":                  "2027-01-01T00:00 2027-01-04T00:00",
		"50/5,, 0 * * sun-mon,sun-sun": "2027-01-03T00:50 2027-01-03T00:55 2027-01-04T00:50",
		"0 0 31 2 *":                   "2027-01-01T00:00 never",
	} {
		s, err := cron.ParseCrontab(text)
		if err != nil {
			t.Errorf("%q: %v", text, err)
			continue
		}
		follows(t, text, s, times)
	}
}

func TestBadSchedulesAreRefusedWithTheReason(t *testing.T) {
	for _, tt := range []struct{ expression, zone, want string }{
		{"@daily", "", "expected minute, hour"},
		{"0 0 0 * * * *", "", "expected minute, hour"},
		{"60 * * * *", "", `minute "60": expected a number from 0 to 59`},
		{"* * * * 8", "", `day of the week "8"`},
		{"*/0 * * * *", "", "the step must be"},
		{"* 22-2 * * *", "", "write it as two ranges"},
		{", * * * *", "", "nothing but commas"},
		{"* * * * MON#6", "", "week of the month"},
		{strings.Repeat("1,", 1000) + "1 * * * *", "", "at most 512"},
		{"0 0 31 2 *", "", "never fires"},
		{"0 0 31 4,6 *", "America/New_York", "never fires"},
		{"0 0 * * * 2020", "", "never fires"},
		{"0 0 1 * MON#2", "", "never fires"},
		{"0 0 29 2 * 2029-2031", "", "never fires"},
		{"* * * * *", "Mars/Olympus", `time zone "Mars/Olympus" is not known`},
		{"* * * * *", "Local", "is not known"},
		{"* * * * *", "localtime", "is not known"},
		{"* * * * *", "+19", "is not known"},
	} {
		err := cron.Check(tt.expression, tt.zone, utc(t, "2027-01-01T00:00"))
		if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%.40q in %q: %v, want %q", tt.expression, tt.zone, err, tt.want)
		}
	}
}

func FuzzNextMovesForward(f *testing.F) {
	f.Add("30 2 L,15W * 5#3 2027-2040/2", "Australia/Lord_Howe", uint32(1_800_000_000))
	f.Add("*/7 * * JAN-MAR SUN", "GMT+5:30", uint32(0))
	f.Add("0 0 * * *", "Pacific/Apia", uint32(1_325_200_000)) // which left out a whole day
	f.Fuzz(func(t *testing.T, expression, zone string, second uint32) {
		s, err := cron.Parse(expression, zone)
		if err != nil {
			return
		}
		after := dcos.Time(second) * 1000
		if at := s.Next(after); at != 0 && (at <= after || s.Next(at-1) != at) {
			t.Errorf("after %s comes %s, but %s just before that", after, at, s.Next(at-1))
		}
	})
}

func TestACrontabsExpressionKeepsItsTimesInAJob(t *testing.T) {
	for _, text := range []string{"0 3 1,15 * MON", "0 3 30 2 FRI", "0 3 * * MON", "@weekly", "CRON_TZ=Asia/Tokyo 5 4 13 * 5"} {
		want, err := cron.ParseCrontab(text)
		got, other := cron.Parse(cron.FromCrontab(text))
		if err != nil || other != nil {
			t.Fatal(err, other)
		}
		at := utc(t, "2027-01-01T00:00")
		for range 30 {
			next := got.Next(at)
			if at = want.Next(at); next != at {
				t.Fatalf("%s: got %s, want %s", text, next, at)
			}
		}
	}
	if _, err := cron.ParseCrontab("0 3 * * * | 0 4 * * *"); err == nil {
		t.Error("a crontab takes two expressions")
	}
}

func TestStepsThatFireMoreOftenThanTheyReadAreNamed(t *testing.T) {
	for text, want := range map[string]int{
		"*/90 */48 */45 */18 */14": 5, "TZ=UTC */45 * * * *": 1, "0 0 * * * | 0-59/61 * * * *": 1,
		"*/60 */24 */2 */6 *": 0, "0-45/45 */12 * * *": 0, "@daily": 0, "never": 0, "": 0,
	} {
		if got := cron.Warnings(text); len(got) != want {
			t.Errorf("%s: got %q, want %d", text, got, want)
		}
	}
}
