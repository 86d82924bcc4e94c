package app

import (
	"github.com/dcos-go/dcos/pkg/dcos"
)

// priority reads whose tasks give way to whose. Marathon has no such field.
func (d *draft) priority(path string, v any) {
	if p, err := dcos.ParsePriority(d.anyCase(path, v, dcos.PriorityNames()...)); err == nil {
		d.app.Priority = p
	}
}

// rightsize reads what is allocated by use. Marathon has no such field. It takes true and false
// too, since YAML of some writers makes false of off.
func (d *draft) rightsize(path string, v any) {
	switch v {
	case true:
		d.app.Rightsize = dcos.RightsizeAll
	case false:
		d.app.Rightsize = dcos.RightsizeOff
	default:
		d.app.Rightsize = dcos.Rightsize(d.anyCase(path, v, "off", "cpu", "all", "role"))
	}
}

// spot reads whether spot machines are allowed. Marathon has no such field.
func (d *draft) spot(path string, v any) { d.app.Spot = d.flag(path, v) }

// settlePriority checks priority, spot and rightsize against the rest of a definition.
func (d *draft) settlePriority() {
	a := &d.app
	switch {
	case a.Spot && a.Resident():
		d.rule("/spot", "must not be true with persistent volumes, whose data would be lost with the machine")
	case a.Spot && a.Reach() == dcos.ReachOwn:
		d.warn("/spot", "has no effect: what may write to a directory of the host stays on own machines, unless it has a constraint on "+dcos.FieldPool)
	}
	if a.BestEffort() && a.Resident() {
		d.rule("/priority", "must not be best-effort with persistent volumes, whose instances have their resources reserved; take low instead")
		return
	}
	if a.Rightsize != dcos.RightsizeCPU && a.Rightsize != dcos.RightsizeAll {
		return
	}
	switch { // only warnings: the setting may be there from before
	case a.BestEffort():
		d.warn("/rightsize", "has no effect: nothing is reserved for best-effort tasks")
	case a.Resident():
		d.warn("/rightsize", "has no effect: an instance with persistent volumes keeps the reservation that it asks for")
	}
}

// settleJobRightsize gives the task of a job that names no setting the one that it has, so that
// the same file is no change. before is nil for a new job.
func (d *draft) settleJobRightsize(task, before *dcos.App) {
	const level = 5
	switch {
	case task.Rightsize != dcos.RightsizeUnset && d.belowLevel(level):
		d.rule("/run/rightsize", "needs feature level %d: run `dcos upgrade finish`", level)
	case before == nil:
		task.Rightsize = task.Rightsize.Stored()
	case task.Rightsize == dcos.RightsizeUnset:
		task.Rightsize = before.Rightsize
	case task.Rightsize == dcos.RightsizeRole && before.Rightsize == dcos.RightsizeUnset:
		task.Rightsize = dcos.RightsizeUnset
	}
}

// liftPriority moves the priority of a job into its run, where it belongs. People write it
// in both places.
func (d *draft) liftPriority(job, run *object) {
	v := job.values["priority"]
	if v == nil {
		return
	}
	if run.values["priority"] != nil {
		d.rule("/priority", "must not be given beside run.priority")
	} else if word := d.anyCase("/priority", v, dcos.PriorityNames()...); word != "" {
		run.set("priority", word)
	}
}

// RenderPriority returns the word for a priority, but "" for the normal one.
func RenderPriority(p dcos.Priority) string {
	if p == dcos.PriorityNormal {
		return ""
	}
	return p.String()
}
