package workloads

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func servicePod(e *cmdline.Env) *cobra.Command {
	return cmdline.CommandGroup("pod", "Show, restart and replace the instances of a service", "",
		servicePodList(e), servicePodStatus(e), servicePodInfo(e),
		changePod(e, &cobra.Command{
			Use: "restart SERVICE POD", Short: "Restart an instance where it is",
			Example: "  dcos service pod restart cassandra node-1",
		}, (*client.Client).RestartServicePod),
		changePod(e, &cobra.Command{
			Use: "replace SERVICE POD", Short: "Give up an instance with its data, and start it again where there is room",
			Long: "Give up an instance with its data, and start it again where there is room. It gets its data from the other\n" +
				"instances, and its old volumes are destroyed once it works. They stay if at least half of the others were down. A lost\n" +
				"machine's instances are replaced without this command after a while.",
			Example: "  dcos service pod replace cassandra node-1",
		}, (*client.Client).ReplaceServicePod))
}

func servicePodList(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "list SERVICE", Short: "List the instances of a service", Args: cmdline.ExactArgs(1), ValidArgsFunction: cmdline.Complete(e, serviceNames)}
	asJSON := cmdline.JSONFlag(c)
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
			return cmdline.PrintJSON(e, names)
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

func servicePodStatus(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "status SERVICE [POD]", Short: "Show where instances run and what is wrong with them", Args: cmdline.RangeArgs(1, 2),
		ValidArgsFunction: cmdline.Complete(e, serviceNames),
	}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = withService(e, func(ctx context.Context, api *client.Client, id string, args []string) error {
		var found []client.ServicePod
		if len(args) > 0 {
			one, err := api.ServicePod(ctx, id, args[0])
			if err != nil || *asJSON {
				return cmdline.PrintAnswer(e, one, err)
			}
			found = append(found, one)
		} else {
			all, err := api.ServicePods(ctx, id)
			if err != nil || *asJSON {
				return cmdline.PrintAnswer(e, all, err)
			}
			found = podsOf(all)
		}
		t := cmdline.NewTable("POD", "READY", "HOST", "IP", "TASKS", "WHY")
		for _, p := range found {
			tasks := make([]string, len(p.Tasks))
			for i, k := range p.Tasks {
				tasks[i] = k.Name + " (" + k.Status + ")"
			}
			ready := "no"
			if p.Ready {
				ready = "yes"
			}
			t.Add(p.Name, ready, p.Hostname, p.IP, strings.Join(tasks, ", "), p.Message)
		}
		return t.Write(e, id+" has no instances")
	})
	return cmdline.WithAtFlag(c)
}

func servicePodInfo(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "info SERVICE POD", Short: "Show the tasks of an instance as JSON", Args: cmdline.ExactArgs(2), ValidArgsFunction: cmdline.Complete(e, serviceNames)}
	c.Flags().Bool("json", true, "print JSON")
	c.RunE = withService(e, func(ctx context.Context, api *client.Client, id string, args []string) error {
		out, err := api.ServicePodInfo(ctx, id, args[0])
		return cmdline.PrintAnswer(e, out, err)
	})
	return c
}

// changePod makes c the command that changes an instance.
func changePod(e *cmdline.Env, c *cobra.Command, do func(*client.Client, context.Context, string, string) (client.ServicePodChange, error)) *cobra.Command {
	c.Args, c.ValidArgsFunction = cmdline.ExactArgs(2), cmdline.Complete(e, serviceNames)
	w := cmdline.OptionalWaitFlags(c, cmdline.ServiceTimeout, "wait until the instance is ready again")
	asJSON := cmdline.JSONFlag(c)
	c.RunE = withService(e, func(ctx context.Context, api *client.Client, id string, args []string) error {
		out, err := do(api, ctx, id, args[0])
		switch {
		case err != nil:
			return err
		case *asJSON:
			err = cmdline.PrintJSON(e, out)
		default:
			fmt.Fprintf(e.Out, "The %s of %s has begun\n", c.Name(), out.Pod)
		}
		if err != nil || !w.Wait {
			return err
		}
		return w.Plan(ctx, e, api, id, c.Name()) // the plan has the command's name
	})
	return c
}
