package dispatch

// scalesByUse reports whether a node runs an app that scales by its CPUs or memory, so that
// the next beat should have fresh figures. At the slowest beat, every beat has them anyway.
func (c *Core) scalesByUse(s *session) bool {
	if s.every >= maxBeat {
		return false
	}
	for t := range c.view.TasksOn(s.node()) {
		if row, ok := c.view.App(t.App); ok && row.App.Scaled() && (row.App.Autoscale.CPU > 0 || row.App.Autoscale.Memory > 0) {
			return true
		}
	}
	return false
}
