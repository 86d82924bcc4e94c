package dcos

import (
	"cmp"
	"fmt"
	"time"
)

// Time is a point in time in milliseconds since 1970 in UTC, the resolution of
// Marathon's versions. The zero value means never.
type Time int64

// TimeOf returns t, truncated to milliseconds.
func TimeOf(t time.Time) Time { return Time(t.UnixMilli()) }

// Std returns t as a time.Time in UTC.
func (t Time) Std() time.Time { return time.UnixMilli(int64(t)).UTC() }

// Add returns t+d.
func (t Time) Add(d time.Duration) Time { return t + Time(d.Milliseconds()) }

// Sub returns the duration t-o.
func (t Time) Sub(o Time) time.Duration { return time.Duration(t-o) * time.Millisecond }

// timeLayout is Marathon's format: UTC, with milliseconds.
const timeLayout = "2006-01-02T15:04:05.000Z"

// String formats t like Marathon. It returns "" for never.
func (t Time) String() string {
	if t == 0 {
		return ""
	}
	return t.Std().Format(timeLayout)
}

// ParseTime parses a time in the format of RFC 3339.
func ParseTime(s string) (Time, error) {
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil {
		return 0, fmt.Errorf("%w: %q is not a time like 2026-01-31T12:00:00.000Z", ErrInvalid, s)
	}
	return TimeOf(t), nil
}

// Version identifies a definition of an app. It is the time at which the
// definition was accepted; the versions of an app are unique and increase.
type Version = Time

// Earlier returns the earlier of two times, where 0 means never.
func Earlier(a, b Time) Time { return min(cmp.Or(a, b), cmp.Or(b, a)) }
