package coverage

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// StatesFolder is the folder of a target that holds a series of states for each cluster and key.
	StatesFolder = "masters"
	stateEvery   = time.Hour
	retryAfter   = 5 * time.Minute
	keepStates   = 48
	keepDays     = 30
)

// ImageBytes returns at most how much the cluster's own images add to a copy of the state, or 0
// if they are no part of it.
func ImageBytes(v state.View, p *dcos.BackupPlan) (sum int64) {
	if !slices.Contains(p.Except, "/"+dcos.OwnRegistry) {
		for i := range v.Images() {
			sum += i.Bytes
		}
	}
	return sum
}

// StatePlace returns the folder of the masters' state. Its name has three parts: one that restored
// clusters inherit, the plan's own, and the id of the key.
func StatePlace(v state.View, p *dcos.BackupPlan) dcos.BackupPlace {
	info, _ := v.Cluster()
	to := p.Target
	to.Key = v.KeyForBackups().ID
	to.URL = fmt.Sprintf("%s/%s/%x-%s-%s", to.URL, StatesFolder, int64(info.CreatedAt), p.Random, to.Key)
	return to
}

// Folders returns the names of the folders for series that the target needs.
func Folders(v state.View, p *dcos.BackupPlan) []string {
	all := []string{path.Base(p.FolderFor(nil))}
	for team := range v.Teams() {
		all = append(all, path.Base(p.FolderFor(team)))
	}
	return all
}

// StateDue reports whether to save the state. Besides each hour, that follows the backups of data, so
// that a restore finds the definitions which belong to it.
func StateDue(v state.View, p *dcos.BackupPlan, now dcos.Time) bool {
	switch since := now.Sub(p.Tried).Abs(); {
	case p.Asked > p.Tried || since >= stateEvery:
		return true
	case p.Problem != "" && (p.Saved == nil || p.Saved.At != p.Tried): // attempts that make copies would push out the old ones
		return since >= retryAfter
	case p.Saved == nil || !slices.Equal(p.Saved.Folders, Folders(v, p)):
		return true
	}
	newer, busy := false, false
	for s := range v.AllSeries() {
		n := len(s.Backups)
		newer, busy = newer || n > 0 && p.Saved.At < s.Backups[n-1].At && s.Backups[n-1].At <= now, busy || s.Attempt != nil
	}
	return newer && (!busy || now.Sub(p.Tried) >= retryAfter)
}

// StateName returns the name of the next copy. Names grow, whatever the clock does.
func StateName(existing []string, now dcos.Time) string {
	for _, name := range existing {
		now = max(now, backups.Began(name).Add(time.Second))
	}
	return backups.Name(now)
}

// KeptStates is backups.Kept for the copies of the state.
func KeptStates(p *dcos.BackupPlan, names []string) (oldest string, also []string) {
	r := *cmp.Or(p.Rules, &dcos.BackupRules{})
	r.Days = max(r.Days, keepDays)
	return backups.Kept(names, keepStates, &r)
}

// Attempt is one to save the state.
type Attempt struct {
	To           dcos.BackupPlace
	Asked, Began dcos.Time
	Saved        *dcos.SavedState // nil unless there is a new copy
	Err          error
}

// Record returns the command that records an attempt, or none if the plan has it or another target.
func (a *Attempt) Record(v state.View) []state.Command {
	old, ok := v.BackupPlan()
	if !ok || old.Tried == a.Began || StatePlace(v, old) != a.To {
		return nil
	}
	p := *old
	p.Tried, p.Saved, p.Problem, p.FailingSince = a.Began, cmp.Or(a.Saved, p.Saved), "", 0
	if p.Asked = 0; old.Asked != a.Asked { // somebody has asked meanwhile
		p.Asked = p.Tried + 1
	}
	if a.Err != nil {
		p.Problem, p.FailingSince = fmt.Sprintf("%.500s", strings.ToValidUTF8(a.Err.Error(), "?")), cmp.Or(old.FailingSince, a.Began)
	}
	return []state.Command{state.PutBackupPlan{Plan: p}}
}
