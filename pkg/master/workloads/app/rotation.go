package app

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// dueForSecrets calls due for the apps that use a secret that has changed.
func (r *Reconciler) dueForSecrets(v state.View, due func(id string)) {
	if len(r.changedSecrets) == 0 {
		return
	}
	changed := func(id dcos.SecretID) bool { return r.changedSecrets[id] }
	for row := range v.Apps() {
		if slices.ContainsFunc(row.App.UsedSecrets(), changed) {
			r.rotating[row.App.ID] = true
			due(string(row.App.ID))
		}
	}
	clear(r.changedSecrets)
}

// rotate returns the commands that bring new values of secrets to an app's tasks. An app that
// a deployment holds restarts after that has ended.
func (r *Reconciler) rotate(v state.View, row *state.AppRow) []state.Command {
	id := row.App.ID
	if !r.rotating[id] {
		return nil
	}
	_, due := v.RestartDue(row)
	_, held := v.DeploymentOf(id)
	switch {
	case due && held:
		return retryStale(v, row)
	case due:
		return []state.Command{state.RestartForSecrets{App: id}}
	case !held:
		delete(r.rotating, id)
	}
	return nil
}

// retryStale replaces the tasks that have an old value and do not work yet. The value may be
// the reason, and their deployment would then never end.
func retryStale(v state.View, row *state.AppRow) (cmds []state.Command) {
	var ids []dcos.TaskID
	for _, id := range row.App.RestartingSecrets() {
		if s, ok := v.Secret(id); ok {
			for _, t := range v.StaleTasks(row.App.ID, s) {
				if !up(t) && t.Unreachable == 0 && !v.Outdated(row, t) {
					ids = append(ids, t.ID)
				}
			}
		}
	}
	slices.Sort(ids)
	for _, part := range inParts(slices.Compact(ids)) {
		cmds = append(cmds, state.StopTasks{Tasks: part, Message: "a secret has changed before the task was ready"})
	}
	return cmds
}
