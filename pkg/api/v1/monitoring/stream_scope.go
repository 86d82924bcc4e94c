package monitoring

import (
	"crypto/sha256"
	"fmt"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// admit returns an error unless the user may read a topic, or a part of it.
func (st *stream) admit(who auth.Principal, t topic) error {
	if t.name == "cluster" && len(st.sees.Apps) > 0 {
		return nil // its row has only what the user may read
	}
	scope := auth.ScopeOf(who, t.need)
	if !auth.HasGroups(t.need.Path) || len(scope) == 0 || scope.All() {
		return auth.Allow(who, t.need)
	}
	if st.scopes == nil {
		st.scopes = map[string]dcos.Scope{}
	}
	st.scopes[t.name] = scope
	return nil
}

// viewOf returns the view from which the rows of a topic are made.
func (st *stream) viewOf(topic string) state.View {
	if scope, ok := st.scopes[topic]; ok {
		return st.view.Within(scope)
	}
	return st.view
}

// hides reports whether a key names what the user may not see: its deletion is no news for them either.
func (st *stream) hides(topic, key string) bool {
	scope, ok := st.scopes[topic]
	switch {
	case !ok, topic == "deployments", topic == topicEvents: // note asks about the rows of these
		return false
	case topic == "tasks":
		return !scope.Has(dcos.TaskID(key).App())
	case topic == "jobs":
		return !scope.Has(dcos.JobID(key).Path())
	case topic == "services" || topic == "packages":
		return !scope.Has(dcos.AppID(key))
	}
	return true
}

// scopeMark is part of the ids of events, so that a client whose grants have changed begins anew.
func (st *stream) scopeMark() string {
	if st.scopes == nil {
		return ""
	}
	return fmt.Sprintf("-%.4x", sha256.Sum256(fmt.Append(nil, st.scopes)))
}
