package cli

import (
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/access"
	"github.com/dcos-go/dcos/pkg/cli/capacity"
	"github.com/dcos-go/dcos/pkg/cli/cluster"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/data"
	"github.com/dcos-go/dcos/pkg/cli/frameworks"
	"github.com/dcos-go/dcos/pkg/cli/images"
	"github.com/dcos-go/dcos/pkg/cli/monitoring"
	"github.com/dcos-go/dcos/pkg/cli/scheduling"
	"github.com/dcos-go/dcos/pkg/cli/traffic"
	"github.com/dcos-go/dcos/pkg/cli/workloads"
)

// topCommands has the constructors of the commands below the root, by name.
var topCommands = map[string]func(*cmdline.Env) *cobra.Command{
	"alert":       monitoring.AlertCommand,
	"apply":       workloads.ApplyCommand,
	"auth":        access.AuthCommand,
	"autoscale":   scheduling.AutoscaleCommand,
	"backup":      data.BackupCommand,
	"build":       images.BuildCommand,
	"bundle":      images.BundleCommand,
	"certificate": traffic.CertificateCommand,
	"cluster":     cluster.ClusterCommand,
	"config":      cluster.ConfigCommand,
	"diff":        workloads.DiffCommand,
	"down":        workloads.DownCommand,
	"doctor":      cluster.DoctorCommand,
	"edge":        traffic.EdgeGroupCommand,
	"environment": workloads.EnvironmentCommand,
	"events":      monitoring.EventsCommand,
	"export":      workloads.ExportCommand,
	"framework":   frameworks.FrameworkCommand,
	"gossip":      cluster.GossipCommand,
	"hello-world": cluster.HelloCommand,
	"import":      cluster.ImportCommand,
	"image":       images.Command,
	"init":        workloads.InitCommand,
	"jmx":         workloads.JmxCommand,
	"job":         workloads.JobCommand,
	"key":         cluster.KeyCommand,
	"login":       cluster.LoginCommand,
	"marathon":    workloads.MarathonCommand,
	"metrics":     monitoring.MetricsCommand,
	"network":     traffic.NetworkCommand,
	"node":        cluster.NodeCommand,
	"package":     workloads.PackageCommand,
	"pool":        capacity.PoolCommand,
	"price":       capacity.PriceCommand,
	"quota":       scheduling.QuotaCommand,
	"rebalance":   scheduling.RebalanceCommand,
	"replay":      scheduling.ReplayCommand,
	"report":      capacity.ReportCommand,
	"rightsize":   scheduling.RightsizeCommand,
	"role":        scheduling.RoleCommand,
	"route":       traffic.RouteCommand,
	"run":         workloads.RunCommand,
	"schema":      workloads.SchemaCommand,
	"secret":      access.SecretCommand,
	"service":     workloads.ServiceCommand,
	"spark":       workloads.SparkCommand,
	"status":      monitoring.StatusCommand,
	"store":       data.StoreCommand,
	"task":        workloads.TaskCommand,
	"team":        access.TeamCommand,
	"timeline":    monitoring.TimelineCommand,
	"token":       cluster.TokenCommand,
	"top":         monitoring.TopCommand,
	"upgrade":     cluster.UpgradeCommand,
	"user":        access.UserCommand,
	"version":     versionCommand,
	"vip":         traffic.VIPCommand,
	"volume":      data.VolumeCommand,
	"whatif":      scheduling.WhatIfCommand,
	"why":         whyCommand,
}

func whyCommand(e *cmdline.Env) *cobra.Command { return cmdline.WithAtFlag(monitoring.WhyCommand(e)) }

// Commands returns the tree of all commands, and the arguments of e in the order in
// which the tree expects them. It runs nothing.
func Commands(e *cmdline.Env) (root *cobra.Command, args []string) {
	all := append(workloads.DailyCommands(e), cluster.ServeCommands(e)...)
	for _, name := range slices.Sorted(maps.Keys(topCommands)) {
		all = append(all, topCommands[name](e))
	}
	root = newRoot(all)
	return root, workloads.ServiceFirst(root, e.Args)
}

// neededCommands is like Commands, but builds only one branch if the arguments name a leaf of it:
// the whole tree would take a third of a start. All other arguments get the whole tree, since help,
// completion and suggestions look at every command.
func neededCommands(e *cmdline.Env) (root *cobra.Command, args []string) {
	if len(e.Args) > 0 {
		root = newRoot(branch(e, e.Args[0]))
		if c, _, err := root.Find(e.Args); err == nil && c != root && !c.HasSubCommands() {
			return root, e.Args
		}
	}
	return Commands(e)
}

// branch returns the command with a name, and those that are built together with it. It returns
// nil for names that it does not know; install must be one, as it writes all commands' man pages.
func branch(e *cmdline.Env, name string) []*cobra.Command {
	switch name {
	case "app", "exec", "logs", "rollback", "scale":
		return workloads.DailyCommands(e)
	case "agent", "dev":
		return cluster.ServeCommands(e)
	}
	if build := topCommands[name]; build != nil {
		return []*cobra.Command{build(e)}
	}
	return nil
}
