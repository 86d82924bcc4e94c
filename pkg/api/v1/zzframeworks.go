package v1

// AddRoutes adds the routes of this package.
func (s *server) AddRoutesZZframeworks(rt *Router) {
	s.addFrameworks(rt)
}
