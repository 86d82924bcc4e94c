package scheduler

import (
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/state"
)

// Homeless returns the first instance that the write adds to a service and that fits on no
// node, or nil, and how many instances before it have a place. before is the state without
// the write.
func (f *Forecast) Homeless(before state.View) (_ *placement.Outcome, placed int) {
	for _, one := range f.Services {
		for i := range one.Instances {
			o := &one.Instances[i]
			if _, there := before.App(o.App); !there && o.Waiting > 0 {
				return o, placed
			}
			placed++
		}
	}
	return nil, placed
}

// Lacks says why an instance that a command adds to a service would not run, or returns "".
func Lacks(v state.View, now dcos.Time, cmd state.Command) string {
	f, err := Try(v, now, cmd)
	if err != nil {
		return err.Error()
	}
	o, _ := f.Homeless(v)
	switch {
	case o == nil:
		return ""
	case len(o.Reasons) == 0:
		return "no machine has room for it"
	}
	return strings.TrimPrefix(o.Reasons[0], "1: ")
}
