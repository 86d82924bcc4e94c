package workloads

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func podCommand(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("pod", "Manage pods: apps of several containers that run together", "", podAdd(e), cmdline.WithAtFlag(podList(e)), cmdline.WithAtFlag(podShow(e)), podUpdate(e), podScale(e), podRestart(e), podRemove(e), podKill(e))
}

func podAdd(e *cmdline.Env) *cobra.Command {
	return cmdline.DeployCommand(e, cmdline.WithStrictFlag(&cobra.Command{
		Use: "add [FILE]", Short: "Add a pod defined in Marathon's JSON, from a file or standard input", Args: cmdline.RangeArgs(0, 1),
		Example: "  dcos marathon pod add shop.json",
	}), false, func(ctx context.Context, api *client.Client, args []string) (id, deployment string, err error) {
		doc, err := cmdline.ReadDocument(e, args)
		if err != nil {
			return "", "", err
		}
		pod, deployment, err := api.CreatePod(ctx, doc)
		return pod.ID, deployment, err
	})
}

func podUpdate(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "update POD [FILE]", Short: "Replace a pod's definition with one from a file or standard input", Args: cmdline.RangeArgs(1, 2),
		ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames),
	}
	how := cmdline.WriteFlags(c, false)
	return cmdline.DeployCommand(e, cmdline.WithStrictFlag(c), false, func(ctx context.Context, api *client.Client, args []string) (_, deployment string, err error) {
		id := cmdline.AppName(args[0])
		doc, err := cmdline.ReadDocument(e, args[1:])
		if err != nil {
			return "", "", err
		}
		// PUT would create a pod that does not exist.
		if _, err := api.Pod(ctx, id); err != nil {
			return "", "", err
		}
		_, deployment, err = api.PutPod(ctx, id, doc, *how)
		return id, deployment, err
	})
}

func podList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List pods", Args: cmdline.NoArgs}
	asJSON := cmdline.JSONFlag(c)
	quiet := c.Flags().BoolP("quiet", "q", false, "print ids only")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, _ []string) error {
		pods, err := api.PodStatuses(ctx)
		if err != nil {
			return err
		}
		t := cmdline.NewTable("ID", "INSTANCES", "CONTAINERS", "STATUS", "SINCE", "VERSION")
		for _, p := range pods {
			if *quiet {
				fmt.Fprintln(e.Out, p.ID)
			}
			t.Add(p.ID, fmt.Sprintf("%d/%d", p.Stable(), p.Spec.Scaling.Instances), strconv.Itoa(len(p.Spec.Containers)), p.Status, p.StatusSince, p.Spec.Version)
		}
		if *quiet {
			return nil
		}
		return cmdline.PrintRows(e, *asJSON, pods, t, "no pods; add one with `dcos marathon pod add`")
	})
	return c
}

func podShow(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "show POD", Short: "Show a pod's definition, instances and containers as JSON", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames)}
	c.Flags().Bool("json", true, "print JSON")
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		pod, err := api.PodStatus(ctx, cmdline.AppName(args[0]))
		return cmdline.PrintAnswer(e, pod, err)
	})
	return c
}

func podScale(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "scale POD INSTANCES", Short: "Change the number of instances of a pod", Args: cmdline.ExactArgs(2), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames)}
	how := cmdline.WriteFlags(c, false)
	return cmdline.DeployCommand(e, c, false, func(ctx context.Context, api *client.Client, args []string) (_, deployment string, err error) {
		n, err := strconv.Atoi(args[1])
		if err != nil || n < 0 {
			return "", "", cmdline.Usagef("INSTANCES %q: expected a number of at least 0", args[1])
		}
		id := cmdline.AppName(args[0])
		deployment, err = api.ScalePod(ctx, id, n, *how)
		return id, deployment, err
	})
}

func podRestart(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "restart POD", Short: "Replace all instances of a pod", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames)}
	return cmdline.DeployByName(e, c, false, cmdline.WriteFlags(c, false), (*client.Client).RestartPod)
}

func podRemove(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "remove POD", Short: "Remove a pod and stop its instances", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames)}
	how := cmdline.WriteFlags(c, false)
	return cmdline.DeployCommand(e, c, true, func(ctx context.Context, api *client.Client, args []string) (_, deployment string, err error) {
		id := cmdline.AppName(args[0])
		deployment, err = api.DeletePod(ctx, id, *how)
		return id, deployment, err
	})
}

func podKill(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "kill POD [INSTANCE...]", Short: "Kill all or some instances of a pod; their containers are restarted", Args: cmdline.RangeArgs(1, -1),
		ValidArgsFunction: cmdline.Complete(e, cmdline.AppNames),
	}
	name := func(k client.KilledInstance) string { return k.InstanceID }
	return cmdline.KillCommand(e, c, "instances", name, func(ctx context.Context, api *client.Client, args []string) ([]client.KilledInstance, error) {
		id, instances := cmdline.AppName(args[0]), args[1:]
		if len(instances) == 0 {
			pod, err := api.PodStatus(ctx, id)
			if err != nil {
				return nil, err
			}
			for _, i := range pod.Instances {
				instances = append(instances, i.ID)
			}
		}
		return api.KillPodInstances(ctx, id, instances, false)
	})
}
