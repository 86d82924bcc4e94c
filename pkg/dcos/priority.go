package dcos

import (
	"fmt"
	"slices"
	"strings"
)

// Priority says whose tasks give way when there is not room for all. A higher number is
// more important.
type Priority int8

// The priorities.
const (
	// PriorityBestEffort tasks book no CPUs and no memory. They borrow what other tasks
	// leave idle, and their agent evicts them when it is needed.
	PriorityBestEffort Priority = iota - 2
	PriorityLow
	PriorityNormal
	PriorityHigh
	PriorityCritical
)

var priorityNames = [...]string{"best-effort", "low", "normal", "high", "critical"}

// PriorityNames returns the words for all priorities, from the lowest.
func PriorityNames() []string { return slices.Clone(priorityNames[:]) }

// ParsePriority returns the priority that String names so.
func ParsePriority(text string) (Priority, error) {
	i := slices.Index(priorityNames[:], text)
	if i < 0 {
		return 0, fmt.Errorf("%w: priority %.64q: expected one of %s", ErrInvalid, text, strings.Join(priorityNames[:], ", "))
	}
	return PriorityBestEffort + Priority(i), nil
}

// String returns the word that users write.
func (p Priority) String() string {
	if !p.valid() {
		return "unknown"
	}
	return priorityNames[p-PriorityBestEffort]
}

func (p Priority) valid() bool { return p >= PriorityBestEffort && p <= PriorityCritical }

// BestEffort reports whether the app's tasks run in what others leave idle.
func (a *App) BestEffort() bool { return a.Priority == PriorityBestEffort }

// Rightsize says which of an app's resources are allocated by their use, not as asked.
type Rightsize string

// The settings for right-sizing.
const (
	// RightsizeUnset leaves it to the app's role, and in a role to the role above. Without
	// any setting, right-sizing is off. A write that says nothing keeps an app's setting.
	RightsizeUnset Rightsize = ""
	// RightsizeRole removes a setting. It is stored as RightsizeUnset.
	RightsizeRole Rightsize = "role"
	RightsizeOff  Rightsize = "off"
	RightsizeCPU  Rightsize = "cpu"
	RightsizeAll  Rightsize = "all" // CPUs and memory
)

// Check returns ErrInvalid unless r is one of the constants.
func (r Rightsize) Check() error {
	switch r {
	case RightsizeUnset, RightsizeRole, RightsizeOff, RightsizeCPU, RightsizeAll:
		return nil
	}
	return fmt.Errorf("%w: rightsize %.64q: expected off, cpu, all or role", ErrInvalid, string(r))
}

// Stored returns the setting as the state keeps it.
func (r Rightsize) Stored() Rightsize {
	if r == RightsizeRole {
		return RightsizeUnset
	}
	return r
}

// Over returns the setting that an app has after a write that names r.
func (r Rightsize) Over(stored Rightsize) Rightsize {
	if r == RightsizeUnset {
		return stored
	}
	return r.Stored()
}

// Allowed returns the part of a size that the setting lets be allocated. The rest is zero.
func (r Rightsize) Allowed(s Size) Size {
	switch r {
	case RightsizeAll:
		return s
	case RightsizeCPU:
		return Size{CPUs: s.CPUs}
	}
	return Size{}
}

// Sizable reports whether the app's tasks can book less than they ask for. Tasks that live
// in reservations cannot, nor those of an owner, and best-effort tasks book nothing.
func (a *App) Sizable() bool { return !a.Managed() && !a.Resident() && !a.BestEffort() }

// checkPriority returns ErrInvalid if the app cannot have its Priority or its Rightsize.
func (a *App) checkPriority() error {
	switch {
	case !a.Priority.valid():
		return fmt.Errorf("%w: app %s: there is no priority %d", ErrInvalid, a.ID, a.Priority)
	case a.BestEffort() && a.Resident():
		return fmt.Errorf("%w: app %s has persistent volumes, so its resources are reserved and it cannot be best-effort", ErrInvalid, a.ID)
	}
	if err := a.Rightsize.Check(); err != nil {
		return fmt.Errorf("app %s: %w", a.ID, err)
	}
	return nil
}
