package scheduler

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// stuck holds the apps with tasks that fit on no node, and the least that such
// a task needs. They are tried again when a node has changed, or when a task has
// ended where one of theirs may fit.
type stuck struct {
	apps  queue[subject]
	need  map[subject]resource.Set
	freed queue[dcos.NodeID] // nodes on which a task has ended
	all   bool               // all apps are to be tried again
}

// maxFreed is how many freed nodes are examined one by one. If there are more,
// all apps are tried again.
const maxFreed = 64

func (s *stuck) push(app subject, need resource.Set) {
	if s.need == nil {
		s.need = make(map[subject]resource.Set)
	}
	s.need[app] = need
	s.apps.push(app)
}

// releaseAll has all apps tried again.
func (s *stuck) releaseAll() { s.all = true }

// releaseOn has the apps tried again that may fit on a node.
func (s *stuck) releaseOn(id dcos.NodeID) {
	if s.apps.len() == 0 || s.all {
		return
	}
	if s.freed.push(id); s.freed.len() > maxFreed {
		s.all = true
	}
}

// release removes the apps that may find a node again, and passes them to
// ready. The index must be up to date.
func (s *stuck) release(x *placement.Index, ready func(subject)) {
	if s.apps.len() == 0 || !s.all && s.freed.len() == 0 {
		s.reset()
		return
	}
	var room []resource.Set
	for s.freed.len() > 0 {
		if free, ok := x.Free(s.freed.pop()); ok {
			room = append(room, free)
		}
	}
	for range s.apps.len() {
		app := s.apps.pop()
		if !s.all && !fitsAny(s.need[app], room) {
			s.apps.push(app)
			continue
		}
		delete(s.need, app)
		ready(app)
	}
	s.reset()
}

func (s *stuck) reset() {
	s.all = false
	for s.freed.len() > 0 {
		s.freed.pop()
	}
}

func fitsAny(need resource.Set, room []resource.Set) bool {
	for i := range room {
		if r := &room[i]; need.CPUs <= r.CPUs && need.Mem <= r.Mem && need.Disk <= r.Disk && need.GPUs <= r.GPUs {
			return true
		}
	}
	return false
}

// least returns the smaller amount of each resource, ports aside. If a is nil it
// returns b's.
func least(a *resource.Set, b resource.Set) *resource.Set {
	if a == nil {
		return &resource.Set{CPUs: b.CPUs, Mem: b.Mem, Disk: b.Disk, GPUs: b.GPUs}
	}
	return &resource.Set{CPUs: min(a.CPUs, b.CPUs), Mem: min(a.Mem, b.Mem), Disk: min(a.Disk, b.Disk), GPUs: min(a.GPUs, b.GPUs)}
}

// freesVolume reports whether a change may end the use of a network volume, or is one of a keeper. That helps on any node.
func freesVolume(v state.View, ch *state.Change) bool {
	if ch.Table == state.TableApps {
		return len(v.Sharers(dcos.AppID(ch.Key))) > 0
	}
	if n, ok := ch.Old.(*dcos.Node); ok {
		return len(n.Strays) > 0
	}
	before, _ := ch.Old.(*dcos.Task)
	if after, _ := ch.New.(*dcos.Task); before == nil || !before.Live() || after != nil && after.Live() || !v.HasNetworkVolumes() {
		return false
	}
	def, ok := v.AppVersion(before.App, before.Version)
	return !ok || len(def.NetworkVolumes()) > 0
}
