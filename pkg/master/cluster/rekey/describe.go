package rekey

import (
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
)

const (
	// warnBefore and alarmBefore are how long before its end a CA needs attention.
	warnBefore  = 180 * day
	alarmBefore = 30 * day
	// stuckAfter is how long a step may wait before it does.
	stuckAfter = 15 * time.Minute
)

var stepTexts = map[dcos.KeyStep]string{
	0:                 "The keys have never been rotated",
	dcos.KeysTrust:    "Step 1 of 6: machines learn the new keys",
	dcos.KeysUse:      "Step 2 of 6: machines get new certificates",
	dcos.KeysRetire:   "Step 3 of 6: machines stop accepting the old CA",
	dcos.KeysRenew:    "Step 4 of 6: gossip, sealed values and services follow",
	dcos.KeysGrace:    "Step 5 of 6: the cluster uses the new keys, and clients have time to follow",
	dcos.KeysServices: "Step 6 of 6: locked services change to their new CAs",
	dcos.KeysDone:     "The keys are rotated, and the old ones are refused",
}

// Describe returns what users see of the keys.
func Describe(r dcos.Rotation, keys *auth.ClusterKeys) client.Keys {
	if next, err := keys.Follow(r); err == nil { // the master is about to
		keys = next
	}
	out := client.Keys{
		CA: auth.Fingerprint(keys.CA.Cert()), ExpiresAt: dcos.TimeOf(keys.CA.Cert().NotAfter).String(), FromSecret: keys.FromSecret(),
		NewCA: r.CA, Rotations: r.Generation, Step: r.Step.String(), Text: stepTexts[r.Step],
		Waiting: []client.KeyWait{}, WaitingCount: r.Waiting.Count, Skipped: append([]string{}, r.Skipped...),
	}
	if r.Since != 0 {
		out.Since = r.Since.String()
	}
	if r.Retired != 0 && r.OldLogins {
		out.OldLoginsUntil = loginsEnd(&r).String()
	}
	if r.Retired != 0 && r.OldClients {
		out.OldClientsUntil = graceEnd(&r).String()
	}
	for _, w := range r.Waiting.First {
		row := client.KeyWait{Kind: w.Kind, ID: w.ID, Name: w.Name, Why: w.Why}
		switch w.Kind {
		case KindMaster:
			row.Command = "dcos master remove " + w.ID
		case KindNode, KindService:
			row.Command = "dcos key skip " + w.ID
		}
		out.Waiting = append(out.Waiting, row)
	}
	return out
}

// Problems returns what needs attention: a CA near its end, or a rotation that does not move.
func Problems(r dcos.Rotation, keys *auth.ClusterKeys, now dcos.Time) []client.Attention {
	if keys == nil {
		return nil
	}
	row := client.Attention{Severity: "warn", Kind: problem.Keys, Of: KindCluster, IDs: []string{}}
	end := keys.Expiry()
	if end.Sub(now.Std()) < alarmBefore {
		row.Severity = "bad"
	}
	switch {
	case r.Waiting.Count > 0 && now.Sub(r.Since) >= stuckAfter:
		var names []string
		for _, w := range r.Waiting.First {
			if w.Kind == KindService { // not everybody who sees the cluster's problems may see services
				w.Name = "a service"
			}
			names = append(names, w.Name)
		}
		row.Title, row.Cause = "The rotation of the keys is held up", stepTexts[r.Step]+". It waits for "+some(names, r.Waiting.Count)+"."
		row.Since, row.Act, row.Command = r.Since.String(), "Repair what it waits for, or go on without it.", "dcos key status"
	case !r.UnderWay() && end.Sub(now.Std()) < warnBefore:
		row.Title, row.Cause = "The cluster's CA expires on "+end.UTC().Format(time.DateOnly), "Machines and locked services refuse each other from then on."
		row.Act, row.Command = "Rotate the keys before that day.", "dcos key rotate"
		if keys.FromSecret() {
			row.Command += " --hosts cluster.yaml"
		}
	default:
		return nil
	}
	return []client.Attention{row}
}
