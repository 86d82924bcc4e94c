package resolver

import "net/netip"

// admit counts a query that has its place in s.queries. It refuses a team that has as many under way
// as there are places left: a slow name server makes each last for seconds.
func (s *server) admit(asker netip.Addr) (leave func(), ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	by, open := s.isolated[asker], s.cache.open
	if by != "" && open[by] > maxQueries-len(s.queries) {
		return nil, false
	}
	open[by]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if open[by]--; open[by] == 0 {
			delete(open, by)
		}
	}, true
}
