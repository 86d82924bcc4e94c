package v1

// AddRoutes adds the routes of this package.
func (s *server) AddRoutesZZcapacity(rt *Router) {
	s.addReport(rt)
	s.addPools(rt)
}
