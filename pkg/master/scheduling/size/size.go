// Package size works out what apps should reserve from what they use, and what nodes can
// lend to best-effort work.
//
// A Sizer keeps a bounded history of each app and gives Advice for all of them. It proposes a
// size only where a setting allows that. A size is never above what the app asks for, rises as
// soon as use does, and falls slowly. Without figures it stays as it is. The package has no
// clock and no files, and nothing in it is safe for concurrent use.
package size

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// LowerEvery is the time between a change of a size and its next fall. It is a quarter of
	// the app's history while that is shorter.
	LowerEvery = time.Hour
	// A size changes only by more than these percentages.
	cpuBand, memBand = 5, 2

	// reportsEvery is the longest silence between two reports that counts as measured.
	reportsEvery = time.Minute
	// longestStep is the most that one Step adds to a history, whatever the clock says.
	longestStep = 15 * time.Minute
	// batch bounds the items of one command.
	batch = 256
)

// Use is what some instances of an app use.
type Use struct {
	Tasks    int64 // how many were measured
	CPUMilli int64 // their sum, in thousandths of a core
	PeakMem  int64 // the most that one of them used, in bytes; 0 if that is not known
}

// Figures collects what is reported between two steps.
type Figures map[dcos.AppID]Use

// Add adds a report. It ignores one without tasks, or with figures that cannot be true.
func (f Figures) Add(app dcos.AppID, u Use) {
	if u.Tasks <= 0 || u.Tasks > dcos.MaxInstances || u.CPUMilli < 0 || u.CPUMilli > mostCPU || u.PeakMem < 0 || u.PeakMem > mostMem {
		return
	}
	sum := f[app]
	f[app] = Use{sum.Tasks + u.Tasks, sum.CPUMilli + u.CPUMilli, max(sum.PeakMem, u.PeakMem)}
}

// Sizer holds the histories of all apps.
type Sizer struct {
	apps    map[dcos.AppID]*app
	stepped dcos.Time
	serial  uint64 // see Serial
}

// app is what a Sizer knows about one app.
type app struct {
	history
	// program identifies what was measured, and born is the version at which that began.
	program uint64
	born    dcos.Version
	// heir means that the app had a size before this history began.
	heir bool

	room    room
	config  dcos.Version  // the last configuration that is known to run program
	heard   dcos.Time     // when the last figures came
	size    dcos.Size     // in the state
	sizedAt time.Duration // how long the history was when that size was first seen
	serial  uint64        // of the last change that other masters should hear of
}

// New returns a Sizer without any history.
func New() *Sizer { return &Sizer{apps: map[dcos.AppID]*app{}} }

// Begin starts the clock: the figures of the next Step stand for the time from now on.
func (s *Sizer) Begin(now dcos.Time) { s.stepped = now }

// Step adds the figures since the last call to the histories, and returns the commands that
// make sizes follow them. The figures stand for the time since that call, or since Begin.
// Apps without figures keep their histories and their sizes.
func (s *Sizer) Step(v state.View, now dcos.Time, figures Figures) []state.Command {
	var step time.Duration
	if s.stepped != 0 {
		step = min(max(now.Sub(s.stepped), 0), longestStep)
	}
	s.stepped = now
	s.serial++
	var sizes []state.AppSize
	known := 0
	for row := range v.Apps() {
		u, reported := figures[row.App.ID]
		a := s.follow(row, reported)
		if a == nil {
			continue
		}
		known++
		switch {
		case !reported:
		case a.measured == 0 && rollsOut(v, row): // the figures are partly those of another program
			if outgrown(v, row, u) {
				sizes = append(sizes, state.AppSize{App: row.App.ID, Config: row.App.LastConfigChange, Size: covering(row, u)})
			}
		default:
			s.record(a, now, step, u)
		}
		if next, ok := a.next(v, row, now); ok {
			sizes = append(sizes, next)
		}
	}
	if known < len(s.apps) {
		s.Forget(v)
	}
	return setSizes(sizes)
}

// Resize returns the commands that give some apps the sizes that Step would give them.
func (s *Sizer) Resize(v state.View, rows []*state.AppRow) []state.Command {
	var sizes []state.AppSize
	for _, row := range rows {
		if next, ok := s.known(row).next(v, row, s.stepped); ok {
			sizes = append(sizes, next)
		}
	}
	return setSizes(sizes)
}

func setSizes(sizes []state.AppSize) (cmds []state.Command) {
	for part := range slices.Chunk(sizes, batch) {
		cmds = append(cmds, state.SetSizes{Items: part})
	}
	return cmds
}

// follow returns the history of an app, which starts again if the app now runs something else.
// It returns nil for an app that has none, unless create is set.
func (s *Sizer) follow(row *state.AppRow, create bool) *app {
	a := s.apps[row.App.ID]
	switch {
	case a == nil && !create:
		return nil
	case a == nil || !a.describes(row):
		a = &app{program: programOf(row), born: row.App.Version, heir: row.Size != dcos.Size{}, serial: s.serial}
		s.apps[row.App.ID] = a
	}
	a.config = row.App.LastConfigChange
	if a.size != row.Size {
		a.size, a.sizedAt = row.Size, a.measured
	}
	return a
}

// known returns the history of what an app runs now, which may be empty.
func (s *Sizer) known(row *state.AppRow) *app {
	if a := s.apps[row.App.ID]; a != nil && a.describes(row) {
		return a
	}
	return &app{}
}

func (a *app) describes(row *state.AppRow) bool {
	return a.config == row.App.LastConfigChange || a.program == programOf(row)
}

// Forget drops the histories of apps that were removed, as Step does. A state that lags behind
// the histories removes none.
func (s *Sizer) Forget(v state.View) {
	for id, a := range s.apps {
		if _, ok := v.App(id); !ok && a.born <= v.Time() {
			delete(s.apps, id)
		}
	}
}

func (s *Sizer) record(a *app, now dcos.Time, step time.Duration, u Use) {
	if silent := now.Sub(a.heard); silent > step && silent <= reportsEvery {
		step = silent
	}
	hour, peak := a.measured/time.Hour, a.peaks[0]
	a.heard = now
	a.add(step, float64(u.CPUMilli)/float64(u.Tasks), u.PeakMem)
	if hour == 0 || a.measured/time.Hour != hour || a.peaks[0] != peak {
		a.serial = s.serial
	}
}

func rollsOut(v state.View, row *state.AppRow) bool {
	d, ok := v.DeploymentOf(row.App.ID)
	return ok && slices.Contains(d.Steps, dcos.ActionRestart)
}

// outgrown reports whether a task may use more memory than is allocated for it.
func outgrown(v state.View, row *state.AppRow, u Use) bool {
	for k := range v.TasksOf(row.App.ID) {
		if k.Live() && k.Allocation().Gap() > 0 && k.Need.Mem < mebibytes(u.PeakMem) {
			return true
		}
	}
	return false
}

// covering returns an app's size, with its memory raised for a peak.
func covering(row *state.AppRow, u Use) dcos.Size {
	size := row.Size
	if _, kept := cautionAfter(Settles); size.Mem > 0 {
		size.Mem = max(size.Mem, memFor(u.PeakMem, row.App.Need.Mem, kept))
	}
	return size
}

// next returns the size that an app should get now, and whether that is a change.
func (a *app) next(v state.View, row *state.AppRow, now dcos.Time) (state.AppSize, bool) {
	if a.measured == 0 || row.Deleting {
		return state.AppSize{}, false
	}
	mode, _ := v.RightsizeOf(row.App)
	if mode == dcos.RightsizeOff {
		return state.AppSize{}, false
	}
	a.room.look(v, row, now)
	asked, allocated := dcos.SizeOf(row.App.Need), dcos.SizeOf(row.Allocation(row.App).Need)
	advised := a.advise(asked, a.measured)
	least := advised
	if a.heir { // a history that was lost, or a new program, is no reason to book more
		least = a.advise(asked, caution[len(caution)-1].after)
	}
	due := a.measured-a.sizedAt >= min(LowerEvery, a.measured/4)
	next := allocated
	next.CPUs = move(allocated.CPUs, least.CPUs, advised.CPUs, asked.CPUs, cpuBand, due)
	if mode == dcos.RightsizeAll && a.peakMem() > 0 {
		next.Mem = move(allocated.Mem, least.Mem, advised.Mem, asked.Mem, memBand, due)
	}
	return state.AppSize{App: row.App.ID, Config: row.App.LastConfigChange, Size: next}, next != allocated
}
