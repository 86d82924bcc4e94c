package cluster

import (
	"cmp"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/profile"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/machine/fleet"
	"github.com/dcos-go/dcos/pkg/machine/ssh"
)

// FleetFlags are what all commands that work on machines over SSH have in common.
type FleetFlags struct {
	hosts, binary string
	parallel      int
	trust, json   bool
}

// readHosts reads the list of machines.
func (f *FleetFlags) readHosts(e *cmdline.Env) (*fleet.File, error) {
	b, err := cmdline.ReadFileOrStdin(e, f.hosts)
	if err != nil {
		return nil, err
	}
	file, err := fleet.Read(b)
	if err != nil {
		return nil, cmdline.Usagef("%s: %w", f.hosts, err)
	}
	return file, nil
}

// open prepares the work on machines that get a binary.
func (f *FleetFlags) open(ctx context.Context, e *cmdline.Env, machines []fleet.Target) (*fleet.Fleet, *board, error) {
	name := f.binary
	if name == "" {
		var err error
		if name, err = os.Executable(); err != nil {
			return nil, nil, fmt.Errorf("find this binary: %w", err)
		}
	}
	program, err := fleet.ReadBinary(name)
	if err != nil && f.binary == "" {
		err = fmt.Errorf("%w with --binary", err)
	}
	if err != nil {
		return nil, nil, cmdline.UsageError{Err: err}
	}
	return f.openWith(ctx, e, machines, program)
}

// openWith prepares the work on machines. It asks whether to trust those that ssh does
// not know. program may be nil if they need no binary.
func (f *FleetFlags) openWith(ctx context.Context, e *cmdline.Env, machines []fleet.Target, program *fleet.Binary) (*fleet.Fleet, *board, error) {
	d, err := ssh.NewDialer(e.Home, e.Get("SSH_AUTH_SOCK"))
	if err != nil {
		return nil, nil, err
	}
	b := newBoard(e)
	fl := &fleet.Fleet{Dialer: d, Binary: program, Parallel: f.parallel, Say: b.say}
	if e.TTY {
		defer func() { d.Terminal = b.pause }() // nobody is asked for a password only to compare keys
	}
	for range 3 { // machines behind an unknown one are seen later
		strangers := fl.Strangers(ctx, machines)
		if len(strangers) == 0 {
			return fl, b, nil
		}
		if err := f.decide(e, strangers); err != nil {
			return nil, nil, err
		}
		if err := d.Trust(strangers); err != nil {
			return nil, nil, err
		}
	}
	return fl, b, nil
}

// decide asks whether to trust machines.
func (f *FleetFlags) decide(e *cmdline.Env, strangers []*ssh.UnknownHost) error {
	for _, s := range strangers {
		fmt.Fprintln(e.Err, cmdline.Printable(s.Error()))
	}
	switch {
	case f.trust:
		return nil
	case !e.TTY:
		return cmdline.Usagef("ssh does not know the keys of %s: compare them, and give --accept-new to trust them", english.Count(len(strangers), "machine"))
	}
	fmt.Fprintf(e.Err, "Trust %s and remember their keys? [y/n] ", english.Count(len(strangers), "machine"))
	answer, err := cmdline.ReadLine(e)
	if err != nil {
		return err
	}
	if !strings.HasPrefix(strings.ToLower(answer), "y") {
		return errors.New("cancelled; nothing was changed")
	}
	return nil
}

// installHosts installs dcos on all machines of a file.
func installHosts(ctx context.Context, e *cmdline.Env, in *installing) error {
	o := &in.options
	if o.Role != "" || len(o.Join) > 0 || o.Token != "" || in.tokenFile != "" || len(in.set) > 0 || o.NoStart {
		return cmdline.Usagef("--hosts cannot be combined with --role, --join, --token, --token-file, --set and --no-start: the file says all that")
	}
	file, err := in.readHosts(e)
	if err != nil {
		return err
	}
	in.file = file
	machines, err := file.Targets()
	if err != nil {
		return err
	}
	fl, b, err := in.open(ctx, e, machines)
	if err != nil {
		return err
	}
	fl.Masters = func(ctx context.Context) ([]string, error) { return runningMasters(ctx, e, file) }
	if in.restore.wanted() { // the old masters are not to be joined
		fl.Masters, fl.Found = nil, in.restore.founder(file, machines)
	}
	all, err := fl.Install(ctx, file, o.DryRun)
	b.end()
	for _, w := range fl.Warnings {
		fmt.Fprintln(e.Err, "warning:", cmdline.Printable(w))
	}
	if fl.KeptVersion {
		fmt.Fprintln(e.Err, "The cluster has another version of dcos than this one, and keeps it; new machines get the same. `dcos upgrade --to FILE` changes it.")
	}
	master := func(r fleet.Result) bool { return r.Role != "agent" }
	if err == nil && (fl.Moves || slices.ContainsFunc(all, func(r fleet.Result) bool { return master(r) && r.Member() && r.Err() == nil })) {
		if !o.DryRun {
			complete := !slices.ContainsFunc(all, func(r fleet.Result) bool { return master(r) && r.Err() != nil })
			err = attachFounded(ctx, e, file, complete)
		}
		if err == nil {
			var others []fleet.Result
			others, err = in.removeOthers(ctx, e, file, fl, all)
			all = append(all, others...)
		}
	}
	if errors.Is(err, dcos.ErrInvalid) { // the file lacks something
		err = cmdline.UsageError{Err: err}
	}
	done := "changed"
	if o.DryRun {
		done = "would change"
	}
	if err := in.report(e, all, err, done); err != nil || !in.restore.wanted() {
		return err
	}
	return in.finishRestore(ctx, e, func() (*client.Client, error) { return connectTo(ctx, e, file) })
}

// report prints what has become of the machines. It returns err, or an error if a
// machine has failed. done is the word for a machine that was changed.
func (f *FleetFlags) report(e *cmdline.Env, all []fleet.Result, err error, done string) error {
	t := cmdline.NewTable("MACHINE", "ROLE", "", "WHY")
	for _, r := range all {
		word := "unchanged"
		switch {
		case r.Err() != nil:
			word = "failed"
		case r.Removed && done != "changed":
			word = "would be removed"
		case r.Removed:
			word = "removed"
		case r.Changed:
			word = done
		}
		t.Add(r.Address, r.Role, word, cmp.Or(r.Error, r.Why))
	}
	if werr := cmdline.PrintRows(e, f.json, all, t, ""); werr != nil {
		return werr
	}
	if err != nil {
		return err
	}
	return failures(all)
}

// failures returns an error if a machine has failed. Its kind is that of the first.
func failures(all []fleet.Result) error {
	n := 0
	var first error
	for i := range all {
		if err := all[i].Err(); err != nil {
			n++
			first = cmp.Or(first, err)
		}
	}
	if n == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s failed, the others are ready: correct what the table says, and run the command again", fleet.Kind(first), english.Count(n, "machine"))
}

// attachFounded connects this command line to the cluster of a file, unless it is
// connected to it already. If all masters have the configuration of the file, a connection
// follows them to another port or address.
func attachFounded(ctx context.Context, e *cmdline.Env, file *fleet.File, complete bool) error {
	secret, err := auth.ParseClusterSecret(file.Secret)
	if err != nil {
		return err
	}
	profiles, err := cmdline.ProfileDir(e)
	if err != nil {
		return err
	}
	if one, err := profiles.Read(secret.Cluster()); err == nil {
		was := one.URL
		if complete {
			one = follow(ctx, one, file)
		}
		if one.URL != was {
			if err := profiles.Write(one); err != nil {
				return err
			}
		}
		fmt.Fprintf(e.Err, "%s (%s) is ready\n", cmdline.Printable(one.Name), one.URL)
		return nil
	}
	if err := (&setup{}).founded(ctx, e, file); err != nil { // the machines are installed, but their API may not be reachable from here
		fmt.Fprintf(e.Err, "The cluster is ready, but this command line is not connected to it (%s).\n"+
			"Connect it from where its masters are reachable: dcos cluster setup --hosts FILE\n", cmdline.Printable(cmdline.Explain(err).What))
	}
	// Only the master that founded the cluster has the file: the one whose address sorts first.
	fmt.Fprintf(e.Err, "Web page: %s (user and password: /var/lib/dcos/admin on that machine)\n", slices.Min(masterURLsOf(file)))
	return nil
}

// founded attaches the cluster of a file with a cluster secret.
func (s *setup) founded(ctx context.Context, e *cmdline.Env, file *fleet.File) error {
	one, ca, err := s.find(ctx, file)
	if err != nil {
		return err
	}
	return s.save(e, one, ca)
}

// find logs in to the cluster of a file. Its CA and the first admin's password follow from
// the cluster secret.
func (s *setup) find(ctx context.Context, file *fleet.File) (one profile.Cluster, ca []byte, err error) {
	if file.Secret == "" {
		return one, nil, fmt.Errorf("%w: the file has no secret: give the URL of the cluster instead", dcos.ErrInvalid)
	}
	secret, err := auth.ParseClusterSecret(file.Secret)
	if err != nil {
		return one, nil, err
	}
	secrets, err := secret.ClusterKeys()
	if err != nil {
		return one, nil, err
	}
	ca = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secrets.CA.Cert().Raw})
	for _, master := range masterURLsOf(file) {
		one = profile.Cluster{URL: master}
		if err = s.enter(ctx, &one, ca, secret.AdminPassword()); err == nil || !errors.Is(err, dcos.ErrUnavailable) {
			break
		}
	}
	return one, ca, err
}

// enter logs in to one master as the first admin.
func (s *setup) enter(ctx context.Context, one *profile.Cluster, ca []byte, password string) error {
	api, err := client.New(client.Config{URL: one.URL, CA: ca})
	if err != nil {
		return err
	}
	defer api.Close()
	if one.Token, err = api.Login(ctx, "admin", password); err != nil {
		return err
	}
	return s.identify(ctx, api.As(one.Token), one)
}

// masterURLsOf returns where the masters of a file have their API.
func masterURLsOf(file *fleet.File) []string {
	i := slices.IndexFunc(config.Keys(), func(k config.Key) bool { return k.Name == "api_port" })
	var out []string
	machines, _ := file.Targets() // checked when the file was read
	for _, m := range machines {
		port := config.Keys()[i].Default
		if p, ok := m.Settings["api_port"]; ok {
			port = fmt.Sprint(p)
		}
		if m.Role != "agent" {
			out = append(out, "https://"+net.JoinHostPort(m.Address, port))
		}
	}
	return out
}

// currentURL returns the URL that a master has by the file. Others, such as that of a load
// balancer, stay as they are.
func currentURL(old string, file *fleet.File) string {
	was, err := url.Parse(old)
	if err != nil {
		return old
	}
	for _, now := range masterURLsOf(file) {
		if u, err := url.Parse(now); err == nil && u.Hostname() == was.Hostname() {
			return now
		}
	}
	return old
}
