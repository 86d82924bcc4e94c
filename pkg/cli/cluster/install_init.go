package cluster

import (
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/fleet"
)

// mastersRunTasks is up to how many machines the masters run tasks too.
const mastersRunTasks = 5

func installInit(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "init [ADDRESS...]", Short: "Write the file that lists the machines of a new cluster", Args: cmdline.RangeArgs(0, -1),
		Long: "Write the file that lists the machines of a new cluster, for `dcos install --hosts`.\n\n" +
			"It contains the secret of the cluster: whoever has it controls the cluster.",
		Example: "  dcos install init 10.0.0.1-5 --user admin\n  dcos install --hosts cluster.yaml",
	}
	user := c.Flags().String("user", "", "user to log in as; the default is that of ssh")
	output := c.Flags().StringP("output", "o", "cluster.yaml", "file to write")
	c.RunE = func(_ *cobra.Command, args []string) error {
		if _, err := os.Stat(*output); err == nil {
			return fmt.Errorf("%w: %s exists: its secret may be that of a cluster, so choose another file with --output", dcos.ErrConflict, *output)
		}
		if len(args) == 0 {
			if !e.TTY {
				return cmdline.Usagef("name the addresses of the machines, as in dcos install init 10.0.0.1-5")
			}
			var err error
			if args, err = ask(e, "Addresses of the machines, such as 10.0.0.1-5: "); err != nil {
				return err
			}
			if *user == "" {
				words, err := ask(e, "User to log in as (empty: that of ssh): ")
				if err != nil {
					return err
				}
				*user = strings.Join(words, " ")
			}
		}
		text, err := newHosts(args, *user)
		if err != nil {
			return err
		}
		f, err := os.OpenFile(*output, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return cmdline.FileError(err)
		}
		if _, err = f.WriteString(text); err == nil {
			err = f.Sync()
		}
		if closeErr := f.Close(); err == nil {
			err = closeErr
		}
		if err != nil {
			return fmt.Errorf("write %s: %w", *output, err)
		}
		fmt.Fprintf(e.Err, "%s lists the machines and holds the secret of the cluster: keep it safe.\nInstall them: dcos install --hosts %s\n", *output, *output)
		return nil
	}
	return c
}

func ask(e *cmdline.Env, question string) ([]string, error) {
	fmt.Fprint(e.Err, question)
	answer, err := cmdline.ReadLine(e)
	return strings.Fields(strings.ReplaceAll(answer, ",", " ")), err
}

// newHosts returns a file for a new cluster. The first machines are its masters.
func newHosts(entries []string, user string) (string, error) {
	addrs, err := fleet.Expand(entries)
	if err != nil {
		return "", err
	}
	masters := 1
	if len(addrs) >= 3 {
		masters = 3
	}
	agents := addrs[masters:]
	if len(addrs) <= mastersRunTasks {
		agents = addrs
	}
	secret, err := auth.NewClusterSecret(time.Now(), rand.Reader)
	if err != nil {
		return "", err
	}
	agent, _, err := secret.Token(dcos.RoleAgent)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	fmt.Fprintf(&b, "# The machines of a cluster. Change this file and run `dcos install --hosts FILE` again.\n\n"+
		"# Whoever has the secret controls the cluster.\nsecret: %s\n"+
		"# For agents that other tools install; it admits only agents: %s\n\n# 1, 3 or 5 machines that run the cluster. Three survive the loss of one.\nmasters:\n", secret.Reveal(), agent.Reveal())
	for _, a := range addrs[:masters] {
		fmt.Fprintf(&b, "- %s\n", a)
	}
	b.WriteString("\n# Machines that run tasks. A machine can be both.\nagents:\n")
	for _, a := range agents {
		fmt.Fprintf(&b, "- %s\n", a)
	}
	b.WriteString("\n# How to log in: user, port, key (a file) and jump (a host in between). What is missing comes from ~/.ssh/config.\n")
	if user == "" {
		b.WriteString("ssh: {}\n")
	} else {
		fmt.Fprintf(&b, "ssh: {user: %q}\n", user)
	}
	b.WriteString("\n# Configuration keys of all machines, see `dcos config reference`.\nsettings: {}\n")
	_, err = fleet.Read([]byte(b.String()))
	return b.String(), err
}

func installCloudInit(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "cloud-init", Short: "Print the cloud-init file for masters or agents", Args: cmdline.NoArgs,
		Long: "Print the user data with which new virtual machines become masters or agents by themselves.\n\n" +
			"All masters get the same file, and so do all agents. The file of the agents admits only agents.\n" +
			"Without --url, the image of the machines must contain dcos: from its package, or in /usr/local/bin.\n\n" +
			"The cluster forgets a master that has been gone for 30 minutes, and an agent after a day. The settings\n" +
			"dead_master_minutes and dead_agent_minutes in the file change that.",
		Example: "  dcos install cloud-init --hosts cluster.yaml --role agent --url https://example.com/dcos >agent.yaml",
	}
	var f FleetFlags
	c.Flags().StringVar(&f.hosts, "hosts", "cluster.yaml", "`FILE` with the secret and the masters, as dcos install init writes it")
	role := c.Flags().String("role", "", "master, agent or both")
	url := c.Flags().String("url", "", "where the machines get the dcos binary")
	sum := c.Flags().String("sha256", "", "its SHA-256, which the machines check")
	c.RunE = func(*cobra.Command, []string) error {
		file, err := f.readHosts(e)
		if err != nil {
			return err
		}
		text, err := file.CloudInit(*role, *url, *sum)
		if err != nil {
			return err
		}
		if *sum == "" && strings.HasPrefix(strings.ToLower(*url), "http:") {
			cmdline.PrintWarning(e, "the machines will run as root whatever they get from an http:// address: add --sha256, or use https://")
		}
		_, err = fmt.Fprint(e.Out, text)
		return err
	}
	return c
}
