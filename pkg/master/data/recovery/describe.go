package recovery

import (
	"cmp"
	"maps"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/data/coverage"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// Part returns the row for a backup, whose name may be "".
func Part(of, backup string) client.BackupPart {
	return client.BackupPart{Of: of, Backup: backup, At: backups.Began(backup).String()}
}

// Describe says how far the last recovery has come.
func Describe(v state.View) client.Recovery {
	r := v.Recovery()
	out := client.Recovery{State: "none", At: r.At.String(), From: r.From, Rehearsal: r.Rehearsal, Awaits: r.Awaits, Parts: []client.RecoveredPart{}, Notes: []string{}}
	if r.At == 0 {
		return out
	}
	if v.Sees(state.RootGroup) {
		out.Notes = append(out.Notes, r.Notes...)
	}
	out.State, out.Parts = "done", append(out.Parts, client.RecoveredPart{BackupPart: Part(coverage.StatesFolder, r.Backup), State: "restored"})
	restoring := maps.Collect(v.Restores())
	for _, p := range r.Parts {
		row := client.RecoveredPart{BackupPart: Part(string(p.Of), p.Backup), State: "restored", Logs: p.Logs, LogsTo: p.LogsTo.String()}
		switch {
		case !v.Sees(p.Of):
			continue
		case p.Backup == "":
			row.State = "empty"
		case restoring[p.Of] != nil:
			out.State, row.State, row.Problem = "restoring", "restoring", Problem(v, p.Of)
		case len(backups.Owed(v, p.Of)) > 0:
			row.State = "deferred"
		}
		out.Parts = append(out.Parts, row)
	}
	return out
}

// Problem returns the failure that holds up the restore of a service or app, or "".
func Problem(v state.View, id dcos.AppID) string {
	problem := service.WhyNotRestored(v, id)
	if r, ok := v.VolumeRestore(id); ok {
		problem = r.Problem
	}
	for _, r := range v.RefillsOf(id) {
		problem = cmp.Or(problem, r.Problem)
	}
	return problem
}
