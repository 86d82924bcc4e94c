package api

import (
	"net/http"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// runnable returns the first error of CanRun for what commands would run.
func (s State) runnable(_ *http.Request, v state.View, cmds ...state.Command) error {
	if s.CanRun == nil {
		return nil
	}
	var apps []dcos.App
	for _, c := range cmds {
		switch c := c.(type) {
		case state.PutApp:
			if c.App.Instances > 0 || !onlyScales(v, &c.App) { // what is already stored can be stopped
				apps = append(apps, c.App)
			}
		case state.PutService:
			if c.Add == nil {
				continue
			}
			def, err := service.Open(c.Add)
			if err != nil {
				return err
			}
			apps = append(apps, def.Outline(v)...)
		default:
			if w := workOf(c); w != nil && !keepsWork(v, c) {
				apps = append(apps, w.Task)
			}
		}
	}
	for i := range apps {
		if err := s.CanRun(v, &apps[i]); err != nil {
			return err
		}
	}
	return nil
}
