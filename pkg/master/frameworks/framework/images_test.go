package framework_test

import "testing"

func TestShipAFrameworkRunsOnlyImagesThatItsUserMayPull(t *testing.T) {
	for image, allowed := range map[string]bool{"public/base": true, "shop/web": false} {
		withLeader(t, func(t *testing.T, l *leader) {
			s := l.subscribe("f", `"role":"dev"`, "User: ann")
			how := `"command":{"value":"true"},"container":{"type":"DOCKER","docker":{"image":"images.dcos/` + image + `"}}`
			if s.call("ACCEPT", acceptCall(s.offer(), launchOf(how, "a"))); allowed {
				s.updates("")
			} else if u := s.updates("a ERROR")[0]; u.GetReason().String() != "REASON_TASK_UNAUTHORIZED" {
				t.Errorf("got %v", u)
			}
		})
	}
}
