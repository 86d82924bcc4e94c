package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/fleet"
)

// drainLimit is how long the tasks of a machine that is removed may take to move.
const drainLimit = 15 * time.Minute

// leaving is why nodes are drained that the file does not list any more.
const leaving = "removed from the list of machines"

// removeOthers deals with machines that belong to the cluster, but that the file does not
// list any more. It only names them, unless the user asked for their removal. allowed is
// false if machines of the file have failed: then nothing is removed.
func (in *installing) removeOthers(ctx context.Context, e *Env, file *fleet.File, fl *fleet.Fleet, allowed bool) ([]fleet.Result, error) {
	api, err := connectTo(ctx, e, file)
	if err != nil && in.remove {
		return nil, fmt.Errorf("ask the cluster for machines that are not in the file: %w", err)
	}
	if err != nil {
		return nil, nil // attachFounded has said that this command line is not connected
	}
	defer api.Close()
	members, err := clusterMachines(ctx, api)
	if err != nil {
		return nil, err
	}
	others, err := notListed(ctx, members, file)
	if err != nil {
		return nil, err
	}
	if !in.options.DryRun {
		if err := readmit(ctx, api, others); err != nil {
			return nil, err
		}
	}
	if len(others) == 0 {
		return nil, nil
	}
	if !in.remove || !allowed {
		var names []string
		for _, m := range others {
			names = append(names, m.Address)
		}
		how := "--remove moves their tasks away and uninstalls them"
		if in.remove {
			how = "they stay until all machines in the file work"
		}
		fmt.Fprintf(e.Err, "Not in the file, but in the cluster: %s. %s%s.\n", strings.Join(names, ", "), strings.ToUpper(how[:1]), how[1:])
		return nil, nil
	}
	var out []fleet.Result
	for _, m := range others {
		r := fleet.Result{Address: m.Address, Role: m.Role, Why: "not in the file"}
		if !in.options.DryRun {
			r.Fail(removeMachine(ctx, e, api, fl, m))
		}
		r.Changed, r.Removed = r.Err() == nil, r.Err() == nil
		if out = append(out, r); r.Err() != nil {
			break // with more machines gone, the cluster may not have the room for their tasks
		}
	}
	return out, nil
}

// connectTo returns a client for the cluster of a file, which need not be attached. If
// the stored login has expired, it logs in with the secret of the file.
func connectTo(ctx context.Context, e *Env, file *fleet.File) (*client.Client, error) {
	secret, err := auth.ParseClusterSecret(file.Secret)
	if err != nil {
		return nil, err
	}
	own := *e
	own.Environ = append(slices.Clone(e.Environ), "DCOS_CLUSTER="+secret.Cluster())
	stored, err := connect(&own)
	if err == nil {
		if _, err := stored.Cluster(ctx); !errors.Is(err, dcos.ErrUnauthenticated) {
			return stored, nil
		}
	}
	one, ca, err := (&setup{}).find(ctx, file)
	if stored != nil {
		if err != nil {
			return stored, nil // its errors tell the user to log in
		}
		stored.Close()
	}
	if err != nil {
		return nil, err
	}
	return client.New(client.Config{URL: one.URL, CA: ca, Token: one.Token})
}

// readmit lets nodes run tasks again whose removal was interrupted, and that are in the
// file now.
func readmit(ctx context.Context, api *client.Client, others []fleet.Target) error {
	nodes, err := client.All(ctx, api.Nodes, client.Query{})
	if err != nil {
		return err
	}
	for _, n := range nodes {
		listed := !slices.ContainsFunc(others, func(m fleet.Target) bool { return m.Address == n.IP })
		if listed && n.Drain != nil && n.Drain.Why == leaving {
			if err := api.ActivateNode(ctx, n.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

// notListed returns the members that are not in the file, agents first. Names in the file
// are resolved, since members are known by their addresses.
func notListed(ctx context.Context, members []fleet.Target, file *fleet.File) ([]fleet.Target, error) {
	targets, err := file.Targets()
	if err != nil {
		return nil, err
	}
	listed := map[string]bool{}
	for _, t := range targets {
		listed[t.Address] = true
		if a, ok := t.Settings["advertise"]; ok {
			listed[fmt.Sprint(a)] = true
		}
		if net.ParseIP(t.Address) == nil {
			addrs, err := net.DefaultResolver.LookupHost(ctx, t.Address)
			if err != nil {
				return nil, fmt.Errorf("%w: resolve %s, to compare the file with the cluster: %w", dcos.ErrUnavailable, t.Address, err)
			}
			for _, a := range addrs {
				listed[a] = true
			}
		}
	}
	var out []fleet.Target
	for _, m := range members {
		if !listed[m.Address] {
			m.SSH = file.Login(m.Address)
			out = append(out, m)
		}
	}
	slices.SortStableFunc(out, func(a, b fleet.Target) int { return strings.Compare(a.Role, b.Role) })
	return out, nil
}

// removeMachine moves the tasks of a machine away, uninstalls dcos there, and has the
// cluster forget it, in this order: after an interruption, the next run finds the machine
// among the members.
func removeMachine(ctx context.Context, e *Env, api *client.Client, fl *fleet.Fleet, m fleet.Target) error {
	nodes, err := client.All(ctx, api.Nodes, client.Query{})
	if err != nil {
		return err
	}
	nodes = slices.DeleteFunc(nodes, func(n client.Node) bool { return n.IP != m.Address })
	for _, n := range nodes {
		if n.State == "lost" {
			continue
		}
		if err := vacate(ctx, e, api, n.ID); err != nil {
			return err
		}
	}
	fmt.Fprintf(e.Err, "%s: uninstalling dcos\n", m.Address)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), uninstallLimit) // the first Ctrl-C does not end it half way
	defer cancel()
	err = fl.Uninstall(ctx, m)
	if err != nil && !errors.Is(err, dcos.ErrUnavailable) {
		return err
	}
	if ferr := forget(ctx, api, m.Address); ferr != nil {
		return errors.Join(err, ferr)
	}
	if err != nil {
		fmt.Fprintf(e.Err, "%s does not answer: run `dcos uninstall` there if it comes back\n", m.Address)
	}
	return nil
}

// vacate moves the tasks of a node away. The node stays a member, unless it has volumes:
// only the cluster knows when the data is on other machines, and then forgets the node at
// once. If that is interrupted, the node works on as before.
func vacate(ctx context.Context, e *Env, api *client.Client, id string) error {
	data, err := hasVolumes(ctx, api, id)
	if err != nil {
		return err
	}
	drain := drainOptions{DrainRequest: client.DrainRequest{Remove: data, Why: leaving}, wait: true, timeout: drainLimit}
	err = drain.run(ctx, e, api, id)
	if data {
		if err != nil {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoLimit)
			defer cancel()
			undone := api.ActivateNode(ctx, id)
			if isNotFound(undone) { // it was forgotten at the last moment
				return nil
			}
			err = errors.Join(err, undone)
		}
		return err
	}
	if err != nil {
		return err
	}
	if data, err = hasVolumes(ctx, api, id); err == nil && data {
		err = fmt.Errorf("%w: it has got volumes meanwhile: run the command again", dcos.ErrConflict)
	}
	return err
}

// Limits of what an interruption does not end.
const (
	undoLimit      = 10 * time.Second
	uninstallLimit = 3 * time.Minute
)

func hasVolumes(ctx context.Context, api *client.Client, node string) (bool, error) {
	all, err := client.All(ctx, api.Volumes, client.Query{})
	return slices.ContainsFunc(all, func(v client.Volume) bool { return v.Node == node }), err
}

// forget removes what the cluster still lists at an address. Normally dcos has done that
// when it was uninstalled.
func forget(ctx context.Context, api *client.Client, address string) error {
	nodes, err := client.All(ctx, api.Nodes, client.Query{})
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if n.IP == address {
			if err := api.RemoveNode(ctx, n.ID, false); err != nil && !isNotFound(err) {
				return err
			}
		}
	}
	s, err := api.Cluster(ctx)
	if err != nil {
		return err
	}
	for _, one := range s.Masters {
		if host, _, _ := net.SplitHostPort(one.Peer); host == address {
			return api.RemoveMaster(ctx, one.ID)
		}
	}
	return nil
}
