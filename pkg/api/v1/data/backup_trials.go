package data

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) tryBackup(w http.ResponseWriter, r *http.Request) error {
	return s.changeBackups(w, r, r.PathValue("id"), http.StatusOK, func(v state.View, id dcos.AppID, c *backupChange) error {
		b, err := activeSeries(v, id)
		if err := cmp.Or(err, backups.Try(&b, s.State.Time())); err != nil {
			return err
		}
		c.cmds, c.answer = []state.Command{state.PutBackups{Series: b, By: "try"}}, seriesRow(s.Server, v, &b)
		start := "start a copy of each instance without a network, until it is healthy"
		if why := backups.WhyNotStarted(&b); why != "" {
			start = "start nothing, because " + why
		}
		c.would = []string{fmt.Sprintf("restore backup %s of %s into new volumes", b.Backups[len(b.Backups)-1].Name, id), start, "destroy those volumes"}
		if b.App == nil {
			return endpoint.MayChangePackage(r, id)
		}
		return nil
	})
}

func trialsRow(v state.View, b *dcos.BackupSeries, now dcos.Time) client.BackupTrials {
	all := backups.Trials(b)
	out := client.BackupTrials{Ended: all.Ended, Awaited: all.Ended, NoStart: all.NoStart, Backup: all.Last.Backup, At: all.Last.At.String(), Failure: all.Last.Failure, NotStarted: all.Last.NotStarted}
	switch {
	case b.Stopped || all.Due == 0:
	case all.Due > now:
		out.NextAt = all.Due.String()
	default:
		out.Awaited, out.Doing = out.Awaited+1, "a trial is due: "+cmp.Or(backups.WhyNoTrial(v, b, now), "it is about to begin")
	}
	if p := all.Present; p.Backup != "" {
		if out.Awaited, out.Doing = out.Awaited+1, "backup "+p.Backup+" is being tried"; p.Copy != "" {
			out.Doing += " in " + string(p.Copy)
		}
	}
	return out
}
