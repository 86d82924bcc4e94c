package cron

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
)

// CheckWindow returns what is wrong with a schedule of an app or pool whose bounds are least and most.
func CheckWindow(w dcos.ScaleWindow, least, most uint32) []dcos.FieldError {
	const narrows = "a schedule narrows the bounds that hold without it"
	var f faults
	switch {
	case w.Min == 0 && w.Max == 0:
		f.add("", "must have a min above 0 or a max: %s", narrows)
	case w.Max != 0 && w.Min > w.Max:
		f.add("/min", "got %d, expected at most its max, which is %d", w.Min, w.Max)
	case w.Min != 0 && (w.Min < least || w.Min > most):
		f.add("/min", "got %d, expected %d to %d: %s", w.Min, least, most, narrows)
	case w.Max != 0 && (w.Max < least || w.Max > most):
		f.add("/max", "got %d, expected %d to %d: %s", w.Max, max(least, 1), most, narrows)
	}
	if _, err := Zone(w.Zone); err != nil {
		f.refuse("/timezone", err)
		return f
	}
	from, until := f.times("/from", w.From, w.Zone), f.times("/until", w.Until, w.Zone)
	if from != nil && reflect.DeepEqual(from, until) {
		f.add("/until", "has the same times as from, so the schedule would never end")
	}
	return f
}

type faults []dcos.FieldError

func (f *faults) add(path, format string, args ...any) {
	*f = append(*f, dcos.FieldError{Path: path, Rule: fmt.Sprintf(format, args...)})
}

func (f *faults) refuse(path string, err error) {
	f.add(path, "%s", problem.Words(err, dcos.ErrInvalid))
}

// times reads the beginnings or the ends of a schedule, or returns nil.
func (f *faults) times(path, expression, zone string) *Schedule {
	if strings.Contains(expression, Or) {
		f.add(path, "has several expressions: give a schedule for each")
		return nil
	}
	s, err := Parse(expression, zone)
	if err == nil {
		// A schedule that is over is no error, or its app could not be changed any more.
		err = Check(expression, zone, 0)
	}
	if err != nil {
		f.refuse(path, err)
		return nil
	}
	return s
}
