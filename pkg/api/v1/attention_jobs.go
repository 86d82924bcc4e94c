package v1

import (
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// What problems of jobs and groups are of.
const (
	ofJob   = "job"
	ofGroup = "group"
)

// jobAttention returns a row for each job whose last run has failed lately. A step of a
// deployment is told by the row of its group.
func jobAttention(v state.View, now dcos.Time) []client.Attention {
	var out []client.Attention
	for j := range v.Jobs() {
		r, ok := v.Run(v.JobStatus(j.ID).LastRun)
		if !ok || r.State() != dcos.RunFailed || r.Cause == dcos.RunByDeployment || now.Sub(r.EndedAt) >= failedJobsFor {
			continue
		}
		path := string(j.ID.Path())
		row := client.Attention{
			Severity: "warn", Kind: kindJobFailed, Of: ofJob, Count: 1, IDs: []string{path}, Since: r.EndedAt.String(),
			Title: "The job " + path + " has failed", LastError: lastLine(r.Failure()), Act: "Run it again once the cause is fixed.", Command: "dcos logs " + string(r.ID),
		}
		if k := r.FailedTask(); k != nil && k.Node != "" {
			row.Task = string(k.ID)
		}
		out = append(out, row)
	}
	return out
}

// groupAttention returns a row for each deployment of a group that has failed lately, unless a
// later one has been made of that group or of one around it.
func groupAttention(v state.View, now dcos.Time) []client.Attention {
	var out []client.Attention
	later := map[dcos.AppID]bool{}
	for _, d := range v.GroupDeployments() {
		overtaken := later["/"]
		for id := d.Group; len(id) > 1 && !overtaken; id = id[:strings.LastIndexByte(string(id), '/')] {
			overtaken = later[id]
		}
		if later[d.Group] = true; overtaken || d.State != state.GroupFailed || now.Sub(d.EndedAt) >= failedJobsFor {
			continue
		}
		group := string(d.Group)
		out = append(out, client.Attention{
			Severity: "warn", Kind: kindGroupFailed, Of: ofGroup, Count: 1, IDs: []string{group}, Since: d.EndedAt.String(),
			Title: "The deployment of " + group + " has failed", Cause: sentence(lastLine(d.Message)),
			Act: "Its later steps did not happen. Deploy again once the cause is fixed, or roll back.", Command: "dcos marathon group history " + group,
		})
	}
	return out
}
