package api

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/state"
)

// DryRun reports whether a write should be checked in full, and answered with what
// it would do, but not applied. It returns an error for whatever looks like an attempt
// to ask for that: whoever sent it does not expect a change.
func DryRun(r *http.Request) (bool, error) {
	q, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil && likeDryRun.MatchString(r.URL.RawQuery) {
		return false, fmt.Errorf("%w: dryRun: %w; nothing was changed", dcos.ErrInvalid, err)
	}
	for name := range q {
		if name != "dryRun" && likeDryRun.MatchString(name) {
			return false, fmt.Errorf("%w: %.40q is no parameter, did you mean dryRun? Nothing was changed", dcos.ErrInvalid, name)
		}
	}
	if len(slices.Compact(q["dryRun"])) > 1 {
		return false, fmt.Errorf("%w: dryRun is given twice; nothing was changed", dcos.ErrInvalid)
	}
	return Flag(q, "dryRun", false)
}

var likeDryRun = regexp.MustCompile(`(?i)dry[-_]?run`)

// checkDryRun returns an error if a request asks for a dry run that its route might carry out.
func checkDryRun(r *http.Request, route Route) error {
	switch {
	case !route.Acts():
		return nil
	case !route.DryRun:
		return refuseDryRun(r)
	}
	_, err := DryRun(r)
	return err
}

// refuseDryRun returns an error unless a request is meant to be carried out.
func refuseDryRun(r *http.Request) error {
	dry, err := DryRun(r)
	if dry {
		return fmt.Errorf("%w: dryRun: %s %.100s does not support it; nothing was changed", dcos.ErrInvalid, r.Method, r.URL.Path)
	}
	return err
}

// Try returns the error with which a command would fail, for a dry run.
func (s State) Try(r *http.Request, cmd state.Command) error {
	_, err := s.Checked(r, func(v state.View) error {
		_, res, _ := v.Try(s.Time(), cmd)
		return cmp.Or(s.Admit(r, v, cmd), res.Err())
	})
	return err
}

// AddOutcomes adds the expected outcome for each app to the answer of a dry run.
func AddOutcomes(out *client.DryRun, outcomes []placement.Outcome) {
	for i := range outcomes {
		o := &outcomes[i]
		out.Would = append(out.Would, o.Sentences()...)
		out.Apps = append(out.Apps, client.Outcome{
			App: string(o.App), Wanted: o.Wanted, Kept: o.Kept, Stopped: o.Stopped, Started: o.Started, Waiting: o.Waiting, Untried: o.Untried,
			Nodes: o.Nodes, Spots: spots(o.Spots), Zones: spots(o.Zones),
			Reasons: append([]string{}, o.Reasons...), Suggest: append([]string{}, o.Changes...),
		})
	}
	out.Would = slices.Compact(out.Would)
}

func spots(in []placement.Spot) []client.Spot {
	out := make([]client.Spot, len(in))
	for i, s := range in {
		out[i] = client.Spot{Node: string(s.Node), Hostname: s.Hostname, Region: s.Region, Zone: s.Zone, Tasks: s.Tasks}
	}
	return out
}
