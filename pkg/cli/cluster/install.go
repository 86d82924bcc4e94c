package cluster

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/machine/fleet"
)

// installing holds the flags of `dcos install`.
type installing struct {
	options   installer.Options
	set       []string
	tokenFile string
	bundle    string
	back      bool
	remove    bool
	restore   restoring
	file      *fleet.File // of --hosts, once it is read
	FleetFlags
}

func installCommand(e *cmdline.Env) *cobra.Command {
	in := &installing{}
	o := &in.options
	c := &cobra.Command{
		Use: "install", Short: "Install dcos on this machine, or on all machines of a cluster", GroupID: "run", Args: cmdline.NoArgs,
		Long: "Install dcos on this machine and start it. This needs systemd and root.\n\n" +
			"Run it again to upgrade the machine or to change its configuration; then it needs neither --role, --join nor a token.\n" +
			"`dcos uninstall` removes everything again.\n\n" +
			"  dcos install --role master                                     the first master of a new cluster\n" +
			"  dcos install --role master --join 10.0.0.1 --token-file FILE   another master\n" +
			"  dcos install --role agent --join 10.0.0.1 --token-file FILE    an agent, which runs tasks\n" +
			"  dcos install --role both                                       a cluster on a single machine\n\n" +
			"Or install all machines of a cluster from here, over SSH:\n\n" +
			"  dcos install init 10.0.0.1-5      writes cluster.yaml\n" +
			"  dcos install --hosts cluster.yaml\n\n" +
			"With --restore, the new cluster is the one that `dcos backup cluster` has saved, with all its data:\n\n" +
			"  dcos install --hosts cluster.yaml --restore /mnt/nfs/backups --recovery-key recovery.key",
	}
	f := c.Flags()
	f.StringVar(&o.Role, "role", "", "master, agent or both")
	f.StringSliceVar(&o.Join, "join", nil, "addresses of masters to join; without it, a master starts a new cluster")
	f.StringVar(&o.Token, "token", "", "join token; others can see it in the process list, so prefer DCOS_TOKEN or --token-file")
	f.StringVar(&in.tokenFile, "token-file", "", "file that holds the join token or the cluster secret; - reads standard input")
	f.StringArrayVar(&in.set, "set", nil, "set a configuration key, as in --set api_port=443; can be repeated")
	f.DurationVar(&o.Wait, "wait", 90*time.Second, "how long to wait for the machine to become healthy")
	f.BoolVar(&o.NoStart, "no-start", false, "start dcos at the next boot, not now; for machine images")
	f.BoolVar(&o.DryRun, "dry-run", false, "check the machine and show what would change, without changing anything")
	f.BoolVar(&in.back, "back", false, "return this machine to the version that it had before its last upgrade")
	f.BoolVar(&in.json, "json", false, "print the result as JSON")
	f.BoolVar(&o.Exact, "exact", false, "reset the keys that an earlier run with --exact set and this one leaves out")
	f.StringVar(&in.hosts, "hosts", "", "file that lists the machines of a cluster; installs all of them over SSH")
	f.StringVar(&in.binary, "binary", "", "with --hosts: the dcos for Linux that a new cluster gets; the default is this program")
	f.BoolVar(&in.remove, "remove", false, "with --hosts: remove machines from the cluster that the file does not list any more, after their tasks have moved")
	f.IntVar(&in.parallel, "parallel", 32, "with --hosts: how many machines to work on at a time")
	f.BoolVar(&in.trust, "accept-new", false, "with --hosts: trust machines whose keys ssh does not know yet")
	f.StringVar(&in.bundle, "bundle", "", "archive of dcos bundle, with the binary and the images for a cluster without internet")
	in.restore.addFlags(e, c)
	c.RunE = func(cmd *cobra.Command, _ []string) error {
		switch err := in.restore.read(e); {
		case err != nil:
			return err
		case in.bundle != "":
			return installBundle(cmd.Context(), e, in)
		case in.hosts != "":
			return installHosts(cmd.Context(), e, in)
		case in.restore.wanted():
			return restoreLocal(cmd.Context(), e, in)
		}
		return installLocal(cmd.Context(), e, in)
	}
	c.AddCommand(installInit(e), installCloudInit(e), installFiles(), restoreStateCommand(e))
	return c
}
