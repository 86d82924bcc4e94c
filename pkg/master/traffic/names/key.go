package names

import (
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// The keys of the names of masters and of agents. No id has them.
const (
	MastersKey = "/masters"
	AgentsKey  = "/agents"
)

// Key returns a key for finding the names that a change concerns: a name's answer
// depends only on rows for which Keys or a method Update of Index returns the name's key.
func Key(name string) string {
	switch q, _ := parse(name); q.kind {
	case leader, masters, oneMaster:
		return MastersKey
	case agents:
		return AgentsKey
	case virtual:
		return vipKey(q.path)
	case alias:
		return aliasKey(q.path)
	default:
		return label(q.path)
	}
}

// Keys returns the keys of all names to which a row of an app contributes hosts.
func Keys(row *state.AppRow) []string {
	keys := pathsOf(row)
	for i := range keys {
		keys[i] = label(keys[i])
	}
	return append(keys, aliasKeys(row)...)
}

// pathsOf returns the paths that stand for an app's instances: its own, and those of its
// service and pod. Commands that run beside a service's instance have none.
func pathsOf(row *state.AppRow) []string {
	switch m := row.App.Member; {
	case !row.App.Named():
		return nil
	case row.App.IsInstance():
		paths := []string{pathOf(row.App.ID), pathOf(m.Service), m.Pod + "." + pathOf(m.Service)}
		roles, _ := rolePaths(row.App)
		return append(paths, roles...)
	}
	return []string{pathOf(row.App.ID)}
}

// pathOf returns an id's segments in the reverse order, separated by dots.
func pathOf(id dcos.AppID) string {
	parts := strings.Split(strings.TrimPrefix(string(id), "/"), "/")
	slices.Reverse(parts)
	return strings.Join(parts, ".")
}

// maxLabel is the maximum length of a label in DNS.
const maxLabel = 63

// label returns a path as one label, as Mesos-DNS writes it: dots become dashes, and a
// long one is cut. Dashes at the cut give way to the letters and digits that follow.
func label(path string) string {
	whole := strings.ReplaceAll(path, ".", "-")
	if len(whole) <= maxLabel {
		return whole
	}
	cut := strings.TrimRight(whole[:maxLabel], "-") + strings.ReplaceAll(whole[maxLabel:], "-", "")
	return cut[:min(len(cut), maxLabel)]
}

// Index finds apps by their names. A label does not tell how to divide it into an id,
// and may have lost its end.
type Index struct {
	paths   map[dcos.AppID][]string
	aliases map[dcos.AppID][]string // the keys of short names
	apps    map[string][]dcos.AppID // by key
	below   map[string]int          // the number of paths that end in a dot and this one
	vips    map[string]bool         // the named virtual IPs; below counts them by their keys

	taskPaths map[taskRef]string          // of the tasks of frameworks; below counts them too
	tasks     map[string]map[taskRef]bool // by path
}

// NewIndex returns the index of all apps in a view.
func NewIndex(v state.View) *Index {
	x := &Index{
		paths: make(map[dcos.AppID][]string), aliases: make(map[dcos.AppID][]string), apps: make(map[string][]dcos.AppID),
		below: make(map[string]int), vips: make(map[string]bool),
		taskPaths: make(map[taskRef]string), tasks: make(map[string]map[taskRef]bool),
	}
	for f := range v.Frameworks() {
		x.UpdateFramework(v, f.ID)
	}
	for row := range v.AllApps() {
		x.Update(v, row.App.ID)
	}
	for vip := range v.VirtualIPs() {
		x.UpdateVIP(v, vip.Name)
	}
	return x
}

// Update makes the index agree with a view about one app, which may be gone. It returns
// the keys of the names that may have begun or ceased to exist.
func (x *Index) Update(v state.View, id dcos.AppID) (keys []string) {
	var paths, aliases []string
	if row, ok := v.App(id); ok {
		paths, aliases = pathsOf(row), aliasKeys(row)
	}
	keys = x.updateAliases(id, aliases)
	old := x.paths[id]
	if slices.Equal(old, paths) {
		return keys
	}
	for _, path := range old {
		key := label(path)
		x.unfile(key, id)
		keys = append(x.count(keys, path, -1), key)
	}
	for _, path := range paths {
		key := label(path)
		x.apps[key] = append(x.apps[key], id)
		keys = append(x.count(keys, path, 1), key)
	}
	if x.paths[id] = paths; paths == nil {
		delete(x.paths, id)
	}
	return keys
}

// unfile takes an app out from under a key.
func (x *Index) unfile(key string, id dcos.AppID) {
	if x.apps[key] = slices.DeleteFunc(x.apps[key], func(a dcos.AppID) bool { return a == id }); len(x.apps[key]) == 0 {
		delete(x.apps, key)
	}
}

// count counts a path below each of its parents, and appends their keys.
func (x *Index) count(keys []string, path string, by int) []string {
	for _, parent, ok := strings.Cut(path, "."); ok; _, parent, ok = strings.Cut(parent, ".") {
		if x.below[parent] += by; x.below[parent] == 0 {
			delete(x.below, parent)
		}
		keys = append(keys, label(parent))
	}
	return keys
}

// find returns the apps that a query stands for. An app's own name wins over an equal
// one of a pod.
func (x *Index) find(q query) []dcos.AppID {
	matches := func(path string) bool { return path == q.path || q.mangled && label(path) == q.path }
	var own, members []dcos.AppID
	for _, id := range x.apps[label(q.path)] {
		switch paths := x.paths[id]; {
		case matches(paths[0]):
			own = append(own, id)
		case slices.ContainsFunc(paths, matches):
			members = append(members, id)
		}
	}
	if len(own) > 0 && !q.mangled {
		return own
	}
	return append(own, members...)
}
