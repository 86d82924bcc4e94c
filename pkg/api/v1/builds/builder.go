package builds

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

func (b *building) chooseBuilder(v state.View, who auth.Principal) error {
	if team := v.TeamOf(b.image.Path()); team != nil {
		b.builder = dcos.TeamBuilders + team.Group()
		return nil
	}
	// Whoever shares the operators' cache can read and change what they build.
	if b.builder = dcos.ClusterBuilder; auth.Allow(who, endpoint.Need(auth.AppsPath, auth.ActionWrite)) == nil || auth.Allow(who, endpoint.Need(dcos.WallRoot, auth.ActionWrite)) == nil {
		return nil
	}
	return fmt.Errorf("%w: %s belongs to no team, so only operators may build it: ask one to make its group a team, or for the grant %s=write", dcos.ErrDenied, b.image.Repository, dcos.WallRoot)
}

// installation returns the command that installs or confines the builder, or nil if it is as it should be.
func (b *building) installation(v state.View) (state.Command, error) {
	text := wantedOptions(v, b.builder)
	if text == nil {
		return nil, nil //nolint:nilnil // there is nothing to do
	} else if b.Packages == nil {
		return nil, fmt.Errorf("%w: this master has no packages", dcos.ErrInvalid)
	}
	r := api.AsMaster(b.r)
	def, _, err := b.Packages(r, v, apply.Package{ID: b.builder, Name: "buildkit", Options: text})
	if err == nil && def.App == nil {
		err = fmt.Errorf("%w: the package buildkit of the first repository is no single app", dcos.ErrInvalid)
	}
	var all state.All
	if err == nil {
		put := state.PutApp{App: *def.App}
		if row, ok := v.App(b.builder); ok {
			put.Mode, put.Force, put.IfVersion = state.PutUpdate, true, row.App.Version
			all.Commands = []state.Command{state.RemovePackage{App: b.builder}}
		}
		all.Commands = append(all.Commands, put, state.PutPackage{Package: *def.Package})
		err = b.State.Try(r, all)
	}
	if err != nil {
		return nil, fmt.Errorf("install the builder: %w", err)
	}
	return all, nil
}

// patience is how long a builder may be without a task on a node. It leaves a lost one sooner.
const patience = 20 * time.Second

// await returns the builder's task once it runs, and says meanwhile what it waits for.
func (b *building) await(ctx context.Context) (*dcos.Task, error) {
	const pause = 100 * time.Millisecond
	for idle, said := time.Duration(0), ""; ; idle += pause {
		v := b.State.Feed.View()
		row, ok := v.App(b.builder)
		if !ok || row.App.Instances == 0 {
			return nil, fmt.Errorf("%w: the builder is stopped: an operator can start it with `dcos scale %s 1`", dcos.ErrConflict, b.builder)
		}
		why := present.ServiceRow(v, row, b.State.Time()).Why
		for k := range v.TasksOf(b.builder) {
			switch {
			case !k.Live() || k.Goal != dcos.GoalRun || k.Unreachable != 0 || v.Outdated(row, k):
			case k.State == dcos.TaskRunning:
				return k, nil
			default: // as while its image is pulled
				idle, why = idle-pause, cmp.Or(k.Message, why)
			}
		}
		if idle > patience {
			cause, _ := scheduler.Explain(v.Within(dcos.NewScope(append(endpoint.ReadableApps(b.r), b.builder)...)), b.builder, b.State.Time()) // the app exists
			return nil, fmt.Errorf("%w: the builder does not run: %s", dcos.ErrConflict, cmp.Or(cause.Summary, why))
		} else if why != said && why != "" {
			fmt.Fprintln(b, "Waiting for the builder:", why)
		}
		if said = why; !sleep.For(ctx, pause) {
			return nil, ctx.Err()
		}
	}
}

// copies returns the images from bundles, as build.Order has them.
func copies(v state.View) map[string]string {
	all := map[string]string{}
	for i := range v.Images() {
		if !i.Name().Bundled() {
			continue
		}
		host, rest, _ := strings.Cut(strings.TrimPrefix(i.Repository, dcos.BundledPrefix), "/")
		original := strings.Replace(host, "_", ":", 1) + "/" + rest
		all[original+"@"+i.Digest] = i.Name().String()
		for _, tag := range i.Tags {
			all[original+":"+tag] = dcos.ImageName{Repository: i.Repository, Tag: tag}.String()
		}
	}
	return all
}
