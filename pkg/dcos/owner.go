package dcos

// An app belongs to its user, or to an owner that makes it and looks after it. Code outside
// the owner asks one of these questions, each of which a new kind of owner may answer in
// its own way.

// Owner returns the id of the service that owns the app, or "" if none does.
func (a *App) Owner() AppID {
	if a.Member == nil {
		return ""
	}
	return a.Member.Service
}

// Managed reports whether only its owner changes the app and reports how it fares.
func (a *App) Managed() bool { return a.Member != nil || a.Transient() }

// Transient reports whether the app lasts only as long as its tasks, which its owner, a run or
// a framework, alone makes.
func (a *App) Transient() bool { return a.Run != nil || a.Framework != nil }

// Listed reports whether users see the app among apps and in groups. Of a run or a framework
// they see only the tasks.
func (a *App) Listed() bool { return !a.Transient() }

// MovesItself reports whether the app's tasks leave a node that is drained or lost by the
// app's own strategies. Otherwise its owner decides when. The tasks of runs and frameworks do: they
// end by themselves, at the deadline of the drain, or when they are given up.
func (a *App) MovesItself() bool { return a.Member == nil }

// OwnerKeepsVolumes reports whether the app has one set of volumes, which its owner grows
// and gives up. Other apps have a set for each instance, which users give up.
func (a *App) OwnerKeepsVolumes() bool { return a.Member != nil }

// Named reports whether the app's tasks can be found by its name.
func (a *App) Named() bool { return !a.IsCommand() && !a.Transient() }

// IsInstance reports whether the app is an instance of a service.
func (a *App) IsInstance() bool { return a.Member != nil && a.Member.Run == 0 }

// IsCommand reports whether the app is a command that runs once beside an instance of a
// service.
func (a *App) IsCommand() bool { return a.Member != nil && a.Member.Run != 0 }
