package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/machine/fleet"
)

const (
	// drainLimit is how long the tasks of a machine that is removed may take to move.
	drainLimit = 15 * time.Minute
	// noticeLimit is how long a cluster may take to notice that a machine is off, or to let a
	// new master vote.
	noticeLimit = 30 * time.Second
	// Limits of what an interruption does not end.
	undoLimit      = 10 * time.Second
	uninstallLimit = 3 * time.Minute
)

// leaving is why earlier releases drain nodes that the file does not list any more.
const leaving = "removed from the list of machines"

// removal takes machines out of a cluster.
type removal struct {
	e      *cmdline.Env
	api    *client.Client
	fleet  *fleet.Fleet
	file   *fleet.File
	listed []fleet.Result
	dry    bool
}

// removeOthers deals with machines that belong to the cluster, but that the file does not
// list any more. It only names them, unless the user asked for their removal and all listed
// machines work.
func (in *installing) removeOthers(ctx context.Context, e *cmdline.Env, file *fleet.File, fl *fleet.Fleet, listed []fleet.Result) ([]fleet.Result, error) {
	api, err := connectTo(ctx, e, file)
	if err != nil && in.remove {
		return nil, fmt.Errorf("ask the cluster for machines that are not in the file: %w", err)
	}
	if err != nil {
		return nil, nil // attachFounded has said that this command line is not connected
	}
	defer api.Close()
	r := &removal{e: e, api: api, fleet: fl, file: file, listed: listed, dry: in.options.DryRun}
	members, err := r.members(ctx)
	if err != nil {
		return nil, err
	}
	others := fleet.Unlisted(members, listed)
	if !r.dry {
		if err := r.readmit(ctx, others); err != nil {
			return nil, err
		}
	}
	if len(others) == 0 {
		return nil, nil
	}
	if !in.remove || failures(listed) != nil {
		var names []string
		for _, m := range others {
			names = append(names, m.String())
		}
		how := "--remove moves their tasks away and uninstalls them"
		if in.remove {
			how = "They stay until all machines in the file work"
		}
		fmt.Fprintf(e.Err, "Not in the file, but in the cluster: %s. %s.\n", cmdline.Printable(strings.Join(names, ", ")), how)
		return nil, nil
	}
	return r.run(ctx, others), nil
}

// departure is a machine that may be removed.
type departure struct {
	fleet.Member
	found fleet.Found
	// absent is why it was not found. Then only the cluster forgets it.
	absent  error
	volumes []client.Volume
}

// run removes machines one after the other, and none unless all pass the check.
func (r *removal) run(ctx context.Context, others []fleet.Member) []fleet.Result {
	all, out := make([]departure, len(others)), make([]fleet.Result, len(others))
	for i, m := range others {
		all[i].Member = m
		out[i] = fleet.Result{Address: m.Address, Role: m.Role()}
		out[i].Fail(r.check(ctx, &all[i]))
		out[i].Why = "not in the file; " + all[i].loss()
	}
	for i, d := range all {
		if failures(out) != nil { // with more machines gone, the cluster may not have the room for their tasks
			out[i].Why = "not in the file; stays until the failure is corrected"
			continue
		}
		if !r.dry {
			fmt.Fprintln(r.e.Err, cmdline.Printable(fmt.Sprintf("Removing %s: %s", d, d.loss())))
			out[i].Fail(r.remove(ctx, d))
		}
		out[i].Changed, out[i].Removed = out[i].Err() == nil, out[i].Err() == nil
	}
	return out
}

// loss says what the removal of a machine costs.
func (d departure) loss() string {
	if d.absent != nil {
		return "the cluster forgets it, and no machine is touched"
	}
	var lost []string
	if d.Node != "" {
		lost = append(lost, "its tasks' sandboxes and logs")
	}
	for _, v := range d.volumes {
		lost = append(lost, fmt.Sprintf("volume %s of %s", v.ID, v.App))
	}
	if d.Master != "" {
		lost = append(lost, "its copy of the cluster's state")
	}
	text := "deletes " + strings.Join(lost, ", ")
	if d.Tasks > 0 {
		text = fmt.Sprintf("replaces %s on other machines, then %s", english.Count(d.Tasks, "task"), text)
	}
	return text
}

func (r *removal) members(ctx context.Context) ([]fleet.Member, error) {
	s, err := r.api.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	nodes, err := client.All(ctx, r.api.Nodes, client.Query{})
	return fleet.Members(s, nodes), err
}

// await returns otherwise unless the members soon are as wanted.
func (r *removal) await(ctx context.Context, wanted func([]fleet.Member) bool, otherwise error) error {
	f := &cmdline.Follower{Progress: cmdline.Progress{E: r.e}, Patience: noticeLimit}
	defer f.End()
	var since time.Time
	return f.Repeat(ctx, func(ctx context.Context) (bool, error) {
		if members, err := r.members(ctx); err != nil || wanted(members) {
			return true, err
		}
		if f.Lasted(&since, true, noticeLimit) {
			return false, cmdline.Explanation{What: otherwise.Error(), Err: otherwise}
		}
		return false, nil
	})
}

// check finds a machine, and returns an error if it must not be removed. It changes nothing.
func (r *removal) check(ctx context.Context, d *departure) error {
	toCome := r.dry && slices.ContainsFunc(r.listed, func(l fleet.Result) bool { return l.Role != "agent" && !l.Member() })
	if d.Master != "" && !toCome {
		last := fmt.Errorf("%w: no master in the file votes in the cluster, so this one may have the only copy of its state: list it again", dcos.ErrConflict)
		if err := r.await(ctx, func(all []fleet.Member) bool { return fleet.Stays(all, r.listed) }, last); err != nil {
			return err
		}
	}
	if d.found, d.absent = r.fleet.Locate(ctx, r.file, d.Member); d.absent != nil {
		silent := func(all []fleet.Member) bool {
			return !slices.ContainsFunc(all, func(m fleet.Member) bool {
				return m.Answers && (m.Node != "" && m.Node == d.Node || m.Master != "" && m.Master == d.Master)
			})
		}
		works := fmt.Errorf("it works in the cluster, but cannot be uninstalled from here: %w; correct that, or drain it and run `dcos uninstall` there", d.absent)
		if err := r.await(ctx, silent, works); err != nil {
			return err
		}
	} else if d.found.Node != d.Node && d.found.Node != "" || d.found.Master != d.Master && d.found.Master != "" {
		return fmt.Errorf("%w: its disk has another node or master too (%.40s %.40s): run `dcos uninstall` there, which says what would be lost", dcos.ErrConflict, d.found.Node, d.found.Master)
	}
	return r.checkVolumes(ctx, d)
}

// checkVolumes returns an error if a machine has data that nobody rebuilds elsewhere. Only
// services do so, for their instances.
func (r *removal) checkVolumes(ctx context.Context, d *departure) (err error) {
	if d.volumes, err = volumesOn(ctx, r.api, d.Node); err != nil {
		return err
	}
	for _, id := range d.found.Volumes {
		if !slices.ContainsFunc(d.volumes, func(v client.Volume) bool { return v.ID == id }) {
			return fmt.Errorf("%w: its disk has a volume that the cluster does not list (%.80s): save what you need from /var/lib/dcos/agent/volumes, and run `dcos uninstall` there", dcos.ErrConflict, id)
		}
	}
	for _, v := range d.volumes {
		var owner client.Service
		if v.App != "" {
			if owner, err = r.api.Service(ctx, v.App); err != nil && !cmdline.IsNotFound(err) {
				return err
			}
		}
		switch {
		case v.State == "destroying":
		case dcos.AppID(v.App).IsBuilder() && v.Path == "cache" && !d.Lost: // the drain ends its cache
		case owner.Service == "":
			return fmt.Errorf("%w: volume %s of %s would be lost: list the machine again, run `dcos volume move %[2]s`, or give up the data with `dcos volume destroy %[2]s`", dcos.ErrConflict, v.ID, v.App)
		case d.Lost:
			return fmt.Errorf("%w: it is lost, and has volume %s of %s: bring it back, or replace that instance first (dcos service pod replace)", dcos.ErrConflict, v.ID, v.App)
		}
	}
	return nil
}

func volumesOn(ctx context.Context, api *client.Client, node string) ([]client.Volume, error) {
	all, err := client.All(ctx, api.Volumes, client.Query{})
	return slices.DeleteFunc(all, func(v client.Volume) bool { return v.Node != node }), err
}

// readmit lets nodes run tasks again whose removal was interrupted, and that are in the
// file now.
func (r *removal) readmit(ctx context.Context, others []fleet.Member) error {
	nodes, err := client.All(ctx, r.api.Nodes, client.Query{})
	if err != nil {
		return err
	}
	for _, n := range nodes {
		listed := !slices.ContainsFunc(others, func(m fleet.Member) bool { return m.Node == n.ID })
		if listed && n.Drain != nil && (n.Drain.Why == leaving || n.Drain.Why == dcos.DrainToUninstall) {
			if err := r.api.ActivateNode(ctx, n.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

// remove moves the tasks of a machine away, uninstalls dcos there, and has the cluster
// forget it, in this order: after an interruption, the next run finds the machine among
// the members.
func (r *removal) remove(ctx context.Context, d departure) error {
	if d.Node != "" && !d.Lost {
		if err := r.vacate(ctx, d); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), uninstallLimit) // the first Ctrl-C does not end it half way
	defer cancel()
	if d.absent == nil {
		fmt.Fprintf(r.e.Err, "%s: uninstalling dcos\n", cmdline.Printable(d.Address))
		if err := r.fleet.Uninstall(ctx, d.found); err != nil {
			return err
		}
	}
	if err := r.forget(ctx, d.Identity); err != nil {
		return err
	}
	if d.absent != nil {
		fmt.Fprintln(r.e.Err, cmdline.Printable(fmt.Sprintf("%s was not found (%s): run `dcos uninstall` there if it comes back", d, cmdline.Explain(d.absent).What)))
	}
	return nil
}

// vacate waits until a node has neither tasks nor volumes. If that is interrupted, services
// replace no further instances.
func (r *removal) vacate(ctx context.Context, d departure) error {
	data := len(d.volumes) > 0
	if err := r.api.DrainNode(ctx, d.Node, client.DrainRequest{Remove: data, Why: dcos.DrainToUninstall}); err != nil {
		return err
	}
	err := r.awaitEmpty(ctx, d.Node, data)
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("interrupted: %w", ctx.Err())
	}
	if err == nil || !data {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoLimit)
	defer cancel()
	undone := r.api.ActivateNode(ctx, d.Node)
	if cmdline.IsNotFound(undone) {
		return nil
	}
	return errors.Join(err, undone)
}

// awaitEmpty does not use Until, since the drain may be undone after a timeout or Ctrl-C.
func (r *removal) awaitEmpty(ctx context.Context, id string, data bool) error {
	f := &cmdline.Follower{Progress: cmdline.Progress{E: r.e}, Patience: drainLimit}
	defer f.End()
	var since time.Time
	return f.Repeat(ctx, func(ctx context.Context) (bool, error) {
		n, err := r.api.Node(ctx, id)
		var left []client.Volume
		if err == nil && n.Tasks == 0 {
			left, err = volumesOn(ctx, r.api, id)
		}
		switch {
		case cmdline.IsNotFound(err): // masters of earlier releases forget it as soon as it is empty
			return true, nil
		case err != nil:
			return false, err
		case n.Drain == nil:
			return false, fmt.Errorf("%w: somebody has undone its drain", dcos.ErrConflict)
		case n.Tasks > 0:
		case len(left) == 0:
			return true, nil
		case !data:
			return false, fmt.Errorf("%w: it has gained volumes in the meantime: run the command again", dcos.ErrConflict)
		default:
			n.Why = fmt.Sprintf("waits until %s no longer needs volume %s", left[0].App, left[0].ID)
		}
		f.Say("%s: %s", n.Hostname, n.Why)
		if f.Lasted(&since, true, drainLimit) {
			return false, fmt.Errorf("%w: it is not empty after %s (%s: %s): `dcos why APP` shows what holds an app back", dcos.ErrConflict, drainLimit, n.Hostname, n.Why)
		}
		return false, nil
	})
}

// forget removes what the cluster still lists of a machine. Normally dcos has done that
// when it was uninstalled.
func (r *removal) forget(ctx context.Context, id fleet.Identity) error {
	if id.Node != "" {
		if err := r.api.RemoveNode(ctx, id.Node, false); err != nil && !cmdline.IsNotFound(err) {
			return err
		}
	}
	if id.Master != "" {
		if err := r.api.RemoveMaster(ctx, id.Master); err != nil && !cmdline.IsNotFound(err) {
			return err
		}
	}
	return nil
}
