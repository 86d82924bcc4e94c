//go:build cgo

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/profile"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/node"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// runDev runs a cluster in this process and, once it is up, tells the user how
// to use it. Without a data directory from the user, everything is removed at
// the end: tasks, data and the command line's entry for the cluster.
func runDev(ctx context.Context, e *cmdline.Env, conf config.Config) (err error) {
	ephemeral := conf.DataDir == ""
	if ephemeral {
		cleanUpAbandoned(ctx, e)
		if conf.DataDir, err = os.MkdirTemp("", devPrefix); err != nil {
			return fmt.Errorf("make a temporary data directory: %w", err)
		}
		defer func() { err = errors.Join(err, removeData(e, conf.DataDir)) }()
		if err := os.WriteFile(filepath.Join(conf.DataDir, temporaryName), nil, 0o600); err != nil {
			return fmt.Errorf("make a temporary data directory: %w", err)
		}
		ctx = node.WithEphemeral(ctx)
	} else if err := os.Remove(filepath.Join(conf.DataDir, temporaryName)); err == nil {
		fmt.Fprintf(e.Err, "%s was temporary, and is kept from now on\n", conf.DataDir)
	}
	log, err := logger(e, conf)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	up, done := make(chan node.Ready, 1), make(chan error, 1)
	go func() { done <- node.Dev(ctx, conf, log, func(r node.Ready) { up <- r }) }() // ends with ctx
	select {
	case err := <-done:
		return err
	case r := <-up:
		return welcomeAndWait(ctx, stop, e, conf, r, ephemeral, done)
	}
}

// welcomeAndWait registers the running cluster with the command line, prints
// the welcome and waits for the cluster's end.
func welcomeAndWait(ctx context.Context, stop func(), e *cmdline.Env, conf config.Config, r node.Ready, ephemeral bool, done <-chan error) error {
	unregister, err := register(e, r, ephemeral)
	if err != nil {
		stop()
		return errors.Join(err, <-done)
	}
	defer unregister()
	wctx, cancel := context.WithCancel(ctx)
	defer cancel()
	welcomed := make(chan struct{})
	go func() { // ends with the welcome, which ends with wctx
		defer close(welcomed)
		welcome(wctx, e, conf, r)
	}()
	err = <-done
	cancel()
	<-welcomed
	if !ephemeral {
		fmt.Fprintf(e.Err, "Running tasks continue. To manage them again: dcos dev --data-dir %s\n", conf.DataDir)
		tellRented(e, conf.DataDir, "start the cluster again, and use `dcos pool remove`")
	}
	return err
}

// tellRented names the machines that a stopped cluster has not returned, with the next step.
func tellRented(e *cmdline.Env, dir, next string) {
	if machines := datadir.Rented(dir); machines != "" {
		fmt.Fprintf(e.Err, "These rented machines may run on and cost money; to stop that, %s:\n%s", next, machines)
	}
}

// devPrefix begins the names of temporary data directories.
const devPrefix = "dcos-dev-"

// temporaryName is the file that marks a data directory as temporary. The name of the
// directory does not: users choose such names too.
const temporaryName = "dcos-removes-this-directory"

// cleanUpAbandoned removes this user's temporary clusters whose process was
// killed, with their tasks and data. A running cluster locks its directory. A
// directory without an agent id has no tasks, or is only just being created.
func cleanUpAbandoned(ctx context.Context, e *cmdline.Env) {
	left, err := os.ReadDir(os.TempDir())
	if err != nil {
		return // creating the new directory will report the problem
	}
	for _, d := range left {
		info, err := d.Info()
		if err != nil || !d.IsDir() || !strings.HasPrefix(d.Name(), devPrefix) {
			continue
		}
		if s, ok := info.Sys().(*syscall.Stat_t); !ok || int(s.Uid) != os.Getuid() {
			continue // do not trust directories of other users
		}
		dir := filepath.Join(os.TempDir(), d.Name())
		if _, err := os.Stat(filepath.Join(dir, "agent", "id")); err != nil {
			continue
		}
		if _, err := os.Stat(filepath.Join(dir, temporaryName)); err != nil {
			continue
		}
		if err = node.Purge(ctx, dir); err == nil {
			err = removeData(e, dir)
		}
		switch {
		case errors.Is(err, dcos.ErrConflict): // it is running
		case err != nil:
			fmt.Fprintf(e.Err, "Could not remove %s, left behind by a killed `dcos dev`: %v\n", dir, err)
		default:
			fmt.Fprintf(e.Err, "Removed the tasks and data of a killed `dcos dev`: %s\n", dir)
		}
	}
}

// removeData removes the data of a stopped cluster. It returns an error if
// something is still mounted there, because the removal could then delete files
// outside of it.
func removeData(e *cmdline.Env, dir string) error {
	tellRented(e, dir, "end them at their provider")
	if err := node.NothingMounted(dir); err != nil {
		return fmt.Errorf("%s was not removed: %w", dir, err)
	}
	if err := sandbox.RemoveTree(dir); err != nil {
		return fmt.Errorf("remove the data of the stopped cluster: %w", err)
	}
	return nil
}

// register stores the cluster for this user's command line, and attaches it
// unless another running cluster is attached. unregister undoes that if the
// cluster does not outlive this process.
func register(e *cmdline.Env, r node.Ready, ephemeral bool) (unregister func(), err error) {
	profiles, err := cmdline.ProfileDir(e)
	if err != nil {
		return nil, err
	}
	cluster := profile.Cluster{ID: r.ClusterID, Name: r.ClusterName, URL: r.URL, Token: r.Token, Ephemeral: ephemeral}
	attached, err := profiles.Add(cluster, func(other profile.Cluster) bool { return other.URL == r.URL || !isListening(other.URL) })
	if err != nil {
		return nil, err
	}
	if !attached {
		fmt.Fprintf(e.Err, "Another cluster is attached. To use this one: dcos cluster attach %s\n", cluster.ID)
	}
	return func() {
		if !ephemeral {
			return
		}
		if err := profiles.Remove(cluster.ID); err != nil {
			fmt.Fprintf(e.Err, "Could not remove the stopped cluster from the list of clusters: %v\n", err)
		}
	}, nil
}

// isListening reports whether anything accepts connections at the address.
func isListening(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	c, err := new(net.Dialer).DialContext(ctx, "tcp", u.Host)
	if err != nil {
		return false
	}
	_ = c.Close() // nothing was sent
	return true
}

// waitListening waits up to 5 s for a service whose task has just started.
func waitListening(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for !isListening(address) {
		if !sleep.For(ctx, 20*time.Millisecond) {
			return false
		}
	}
	return true
}

// welcome installs the requested packages and tells the user how to go on. If a
// package does not start, the cluster keeps running so that the user can find
// out why.
func welcome(ctx context.Context, e *cmdline.Env, conf config.Config, r node.Ready) {
	fmt.Fprintf(e.Out, "The cluster %q is running at %s\n", r.ClusterName, r.URL)
	if r.Mesos != "" {
		fmt.Fprintf(e.Out, "Mesos is at %s, its agent at %s, Marathon at %s\n", r.Mesos, r.MesosAgent, r.Marathon)
		if len(conf.MesosTrust) == 0 {
			fmt.Fprintln(e.Out, "Every program on this machine can use them as admin, without a login; --mesos-trust changes that")
		}
	}
	var apps []string
	api, err := client.New(client.Config{URL: r.URL, Token: r.Token})
	if err == nil {
		defer api.Close()
		apps, err = InstallAll(ctx, e, api, conf.With)
	}
	switch {
	case ctx.Err() != nil:
		return
	case err != nil:
		cmdline.PrintError(e, err)
	}
	for _, app := range apps {
		if row, err := api.Service(ctx, app); err == nil && len(row.Endpoints) > 0 {
			at := "http://" + row.Endpoints[0]
			// The web page is at 127.0.0.1, and browsers would send its cookie to every port there.
			browser := strings.Replace(at, "127.0.0.1", "localhost", 1)
			fmt.Fprintf(e.Out, "%s %s at %s (in a browser: %s)\n", app, map[bool]string{true: "answers", false: "does not answer yet"}[waitListening(ctx, at)], at, browser)
			showRoute(ctx, e, api, row)
		}
	}
	fmt.Fprintf(e.Out, "Web page, already logged in (the link works once): %s\n", r.LoginURL)
	for _, what := range r.NotEnforced {
		fmt.Fprintf(e.Out, "Not enforced here: %s\n", what)
	}
	fmt.Fprintln(e.Out, "Next:")
	for _, line := range NextCommands(apps) {
		fmt.Fprintf(e.Out, "  %s %s\n", programName(), line)
	}
	fmt.Fprintln(e.Err, "Press Ctrl-C to stop the cluster")
}

// InstallAll installs the packages that are not installed yet, and returns the ids of all.
func InstallAll(ctx context.Context, e *cmdline.Env, api *client.Client, names []string) ([]string, error) {
	var apps []string
	for _, name := range names {
		app, err := installOrFind(ctx, api, name)
		if err != nil {
			return apps, fmt.Errorf("install %s: %w", name, err)
		}
		w := &cmdline.WaitOptions{MustRun: true, Timeout: 5 * time.Minute}
		if err := w.Settled(ctx, e, api, app); err != nil {
			return apps, err
		}
		apps = append(apps, app)
	}
	return apps, nil
}

// installOrFind installs a package and returns its app. If a cluster that was
// restarted with its data already has the package, it returns the installed
// one.
func installOrFind(ctx context.Context, api *client.Client, name string) (app string, err error) {
	out, err := api.InstallPackage(ctx, client.PackageRequest{PackageName: name})
	if !errors.Is(err, dcos.ErrConflict) {
		return cmdline.AppName(out.AppID), err
	}
	there, lerr := api.Packages(ctx, name, "")
	if lerr != nil || len(there) == 0 {
		return "", err
	}
	return there[0].AppID, nil
}

// NextCommands returns what a newcomer might type next.
func NextCommands(apps []string) [3]string {
	if len(apps) == 0 {
		return [3]string{"cluster status", "package install hello-world", "package search"}
	}
	return [3]string{"task log " + apps[0], "marathon app update " + apps[0] + " instances=3", "node list"}
}

// programName returns how the user calls this binary: by name if the shell
// finds it, otherwise by path.
func programName() string {
	own, err := os.Executable()
	if err != nil {
		return "dcos"
	}
	if found, err := exec.LookPath("dcos"); err == nil {
		if a, err := os.Stat(found); err == nil {
			if b, err := os.Stat(own); err == nil && os.SameFile(a, b) {
				return "dcos"
			}
		}
	}
	return cmp.Or(os.Args[0], "dcos")
}

func devCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "dev", Short: "Run a whole cluster on this machine, on loopback only", GroupID: "run", Args: cmdline.NoArgs,
		Long: "Run a whole cluster on this machine: a master and an agent in one process, on loopback only, ready in seconds.\n" +
			"When it stops, its tasks and data are removed and rented machines returned, unless you give a --data-dir.\n\n" +
			"  dcos dev                      an empty cluster\n" +
			"  dcos dev --with hello-world   with a package installed",
	}
	file := c.Flags().String("config", "", "configuration file in YAML")
	config.BindFlags(c.Flags(), "dev")
	c.RunE = func(cmd *cobra.Command, _ []string) error {
		conf, err := loadConfig(e, cmd, "dev", *file)
		if err != nil {
			return err
		}
		warnBuild(e)
		return runDev(cmd.Context(), e, conf)
	}
	cmdline.BriefHelp(c, map[string]string{
		"api-port":  "the `PORT` of the API and the web page; 0 picks a free one",
		"data-dir":  "keep the cluster in `DIR`, so that it survives a restart",
		"mesos":     "open the ports of Mesos and Marathon, for their frameworks and clients",
		"resources": "offer this `LIST` instead of what the machine has, such as 'cpus:4;mem:8192'",
		"with":      "install these `PACKAGES`, separated by commas",
	})
	return c
}
