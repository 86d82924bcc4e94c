package sim

// onOverlay returns the fields that put a user's app on the overlay. Some apps share their
// blocks, and each has a port with and one without a host port.
func onOverlay(app int) string {
	networks := `{}`
	if app == 3 {
		networks += `,{"name":"team"}`
	}
	return `,"networks":[` + networks + `],"container":{"type":"MESOS","portMappings":[{"containerPort":80},{"containerPort":81,"hostPort":0}]}`
}
