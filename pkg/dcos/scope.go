package dcos

import (
	"slices"
	"strings"
)

// Within reports whether the id is that of the group, or of something below it.
func (id AppID) Within(group AppID) bool {
	rest, ok := strings.CutPrefix(string(id), string(group))
	return group == "/" || ok && (rest == "" || rest[0] == '/')
}

// Scope is a part of the tree of groups: some ids and all below them. They are sorted, and
// none is within another. The zero value holds nothing.
type Scope []AppID

// NewScope returns the scope of these ids. "/" stands for everything.
func NewScope(ids ...AppID) Scope {
	var s Scope
	for _, id := range slices.Sorted(slices.Values(ids)) {
		if !s.Has(id) {
			s = append(s, id)
		}
	}
	return s
}

// All reports whether the scope holds everything, also what belongs to no group.
func (s Scope) All() bool { return len(s) == 1 && s[0] == "/" }

// Has reports whether the scope holds an id.
func (s Scope) Has(id AppID) bool { return slices.ContainsFunc(s, id.Within) }

// Reaches reports whether the scope holds a group or something below it.
func (s Scope) Reaches(group AppID) bool {
	return slices.ContainsFunc(s, func(root AppID) bool { return root.Within(group) || group.Within(root) })
}

// App returns the app that a task, or a container of it, belongs to. It returns "" for an id
// that no task can have.
func (id TaskID) App() AppID {
	instance, _, _, ok := id.Parts()
	at := strings.LastIndex(instance, ".instance-")
	if !ok || at <= 0 || strings.Contains(string(id), "/") {
		return ""
	}
	app := AppID("/" + strings.ReplaceAll(instance[:at], "_", "/"))
	if app.Check() != nil {
		return ""
	}
	return app
}
