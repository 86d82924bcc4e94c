package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/client"
)

func servicePod(e *Env) *cobra.Command {
	return commandGroup("pod", "Show, restart and replace the instances of a service", "",
		servicePodList(e), servicePodStatus(e), servicePodInfo(e),
		changePod(e, &cobra.Command{
			Use: "restart SERVICE POD", Short: "Restart an instance where it is",
			Example: "  dcos service pod restart cassandra node-1",
		}, (*client.Client).RestartServicePod),
		changePod(e, &cobra.Command{
			Use: "replace SERVICE POD", Short: "Give up an instance with its data, and start it again where there is room",
			Long: "Give up an instance with its data, and start it again where there is room. It gets its data from the other\n" +
				"instances, and its old volumes are destroyed once it works. They stay if most of the others were down. A lost\n" +
				"machine's instances are replaced without this command after a while.",
			Example: "  dcos service pod replace cassandra node-1",
		}, (*client.Client).ReplaceServicePod))
}

func servicePodList(e *Env) *cobra.Command {
	c := &cobra.Command{Use: "list SERVICE", Short: "List the instances of a service", Args: exactArgs(1), ValidArgsFunction: complete(e, serviceNames)}
	asJSON := jsonFlag(c)
	c.RunE = withService(e, func(ctx context.Context, api *client.Client, id string, _ []string) error {
		all, err := api.ServicePods(ctx, id)
		if err != nil {
			return err
		}
		names := []string{}
		for _, p := range podsOf(all) {
			names = append(names, p.Name)
			if !*asJSON {
				fmt.Fprintln(e.Out, p.Name)
			}
		}
		if *asJSON {
			return printJSON(e, names)
		}
		return nil
	})
	return c
}

func podsOf(all client.ServicePods) []client.ServicePod {
	var out []client.ServicePod
	for _, t := range all.Pods {
		out = append(out, t.Instances...)
	}
	return out
}

func servicePodStatus(e *Env) *cobra.Command {
	c := &cobra.Command{
		Use: "status SERVICE [POD]", Short: "Show where instances run and what is wrong with them", Args: rangeArgs(1, 2),
		ValidArgsFunction: complete(e, serviceNames),
	}
	asJSON := jsonFlag(c)
	c.RunE = withService(e, func(ctx context.Context, api *client.Client, id string, args []string) error {
		var found []client.ServicePod
		if len(args) > 0 {
			one, err := api.ServicePod(ctx, id, args[0])
			if err != nil || *asJSON {
				return firstError(err, func() error { return printJSON(e, one) })
			}
			found = append(found, one)
		} else {
			all, err := api.ServicePods(ctx, id)
			if err != nil || *asJSON {
				return firstError(err, func() error { return printJSON(e, all) })
			}
			found = podsOf(all)
		}
		t := newTable("POD", "READY", "HOST", "IP", "TASKS", "WHY")
		for _, p := range found {
			tasks := make([]string, len(p.Tasks))
			for i, k := range p.Tasks {
				tasks[i] = k.Name + " (" + k.Status + ")"
			}
			ready := "no"
			if p.Ready {
				ready = "yes"
			}
			t.add(p.Name, ready, p.Hostname, p.IP, strings.Join(tasks, ", "), p.Message)
		}
		return t.write(e, id+" has no instances")
	})
	return withAtFlag(c)
}

func servicePodInfo(e *Env) *cobra.Command {
	c := &cobra.Command{Use: "info SERVICE POD", Short: "Show the tasks of an instance as JSON", Args: exactArgs(2), ValidArgsFunction: complete(e, serviceNames)}
	c.Flags().Bool("json", true, "print JSON")
	c.RunE = withService(e, func(ctx context.Context, api *client.Client, id string, args []string) error {
		out, err := api.ServicePodInfo(ctx, id, args[0])
		return firstError(err, func() error { return printJSON(e, out) })
	})
	return c
}

// changePod makes c the command that changes an instance.
func changePod(e *Env, c *cobra.Command, do func(*client.Client, context.Context, string, string) (client.ServicePodChange, error)) *cobra.Command {
	c.Args, c.ValidArgsFunction = exactArgs(2), complete(e, serviceNames)
	wait := c.Flags().Bool("wait", false, "wait until the instance is ready again")
	timeout := c.Flags().Duration("timeout", serviceTimeout, "how long to wait")
	asJSON := jsonFlag(c)
	c.RunE = withService(e, func(ctx context.Context, api *client.Client, id string, args []string) error {
		out, err := do(api, ctx, id, args[0])
		switch {
		case err != nil:
			return err
		case *asJSON:
			err = printJSON(e, out)
		default:
			fmt.Fprintf(e.Out, "The %s of %s has begun\n", c.Name(), out.Pod)
		}
		if err != nil || !*wait {
			return err
		}
		return followPlan(ctx, e, api, id, c.Name(), *timeout) // the plan has the command's name
	})
	return c
}
