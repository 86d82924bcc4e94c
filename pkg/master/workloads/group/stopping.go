package group

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// FirstToStop returns those of the apps on a machine that the others can do without. Dependencies
// decide. Since few are declared, apps with data also outlast those without, and apps for every
// node, such as log shippers, outlast all.
func FirstToStop(v state.View, apps []*dcos.App) []*dcos.App {
	g, needed := newGraph(v), map[state.Target]bool{}
	var follow func(state.Target)
	follow = func(t state.Target) {
		for _, other := range g.waitsFor(t) {
			if !needed[other] {
				needed[other] = true
				follow(other)
			}
		}
	}
	for _, a := range apps {
		follow(ownerOf(a))
	}
	var plain, data, everywhere []*dcos.App
	for _, a := range apps {
		switch {
		case needed[ownerOf(a)] && !a.Once:
		case a.EveryNode:
			everywhere = append(everywhere, a)
		case a.Resident() || a.IsInstance():
			data = append(data, a)
		default:
			plain = append(plain, a)
		}
	}
	for _, turn := range [][]*dcos.App{plain, data, everywhere} {
		if len(turn) > 0 {
			return turn
		}
	}
	return apps
}

// ownerOf returns what stands for an app among dependencies.
func ownerOf(a *dcos.App) state.Target {
	switch {
	case a.Member != nil:
		return state.Target{Kind: state.KindService, ID: a.Member.Service}
	case a.Run != nil && a.Run.Job != "":
		return jobTarget(a.Run.Job)
	}
	return appTarget(a.ID)
}
