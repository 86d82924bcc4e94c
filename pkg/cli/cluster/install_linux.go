//go:build cgo

package cluster

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/agent/agentdir"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/facts"
	"github.com/dcos-go/dcos/pkg/peer/join"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// installLocal installs dcos on this machine.
func installLocal(ctx context.Context, e *cmdline.Env, in *installing) error {
	o := in.options
	p := installer.DefaultPaths()
	var err error
	if o.Role == "" {
		if o.Role, err = installer.InstalledRole(p); err != nil {
			return fmt.Errorf("read the current configuration: %w", err)
		}
	}
	if o.Role != "" && !slices.Contains([]string{"master", "agent", "both"}, o.Role) {
		return cmdline.Usagef("--role %s: expected master, agent or both", o.Role)
	}
	if o.Role == "" {
		return cmdline.Usagef("--role is missing: give --role master, --role agent or --role both, or --hosts FILE to install several machines")
	}
	if err := readToken(e, &o, in.tokenFile); err != nil {
		return err
	}
	if o.Set, err = parseSet(in.set); err != nil {
		return err
	}
	if o.Binary, err = os.Executable(); err != nil {
		return fmt.Errorf("find this binary: %w", err)
	}
	o.Level = config.FeatureLevel
	if in.back {
		if o.Binary, err = p.BeforeUpgrade(); err != nil {
			return err
		}
		if o.Level, err = levelOf(ctx, o.Binary); err != nil {
			return err
		}
	}
	warnBuild(e)
	r := &installer.Report{Out: e.Err}
	if o.Token != "" {
		if err := join.CheckToken(p.DataDir, o.Token); err != nil {
			return err
		}
	}
	if expired := agentdir.CheckExpiry(p.DataDir); expired != nil && o.Role == installer.RoleAgent && !in.back {
		if o.Expired = true; o.Token == "" {
			return expired
		}
	}
	err = installer.Install(ctx, o, p, host(p), r)
	switch {
	case err != nil:
		return err
	case in.json:
		address, _ := facts.Advertised(ctx, r.Advertise) // a machine without one says so when it starts
		return cmdline.PrintJSON(e, map[string]any{
			"changed": r.Changed > 0, "member": installer.Joined(p), "steps": r.Steps, "settings": append([]string{}, r.Settings...), "advertise": address,
			"warnings": append([]string{}, r.Warnings...),
		})
	case o.DryRun:
		return nil
	case r.Changed == 0: // a repeated run creates no new tokens
		fmt.Fprintln(e.Err, "nothing to do: this machine is already installed as requested. To add machines: dcos token create agent (or master)")
		return nil
	case o.Role == installer.RoleAgent || o.NoStart || auth.IsClusterSecret(o.Token):
		return nil
	}
	// The machine is healthy even if it cannot print a join command.
	if err := PrintJoinLines(ctx, e, p); err != nil {
		fmt.Fprintf(e.Err, "This machine is installed and healthy, but its master returned no join token for others: %s\n"+
			"Create one wherever you are logged in: dcos token create agent (or master)\n", cmdline.Printable(cmdline.Explain(err).What))
	}
	return nil
}

// levelOf asks another dcos for the feature level that it supports.
func levelOf(ctx context.Context, binary string) (uint64, error) {
	out, err := exec.CommandContext(ctx, binary, "version", "--json").Output()
	if err != nil {
		return 0, fmt.Errorf("ask %s for its version: %w", binary, err)
	}
	var v client.Version
	if err := json.Unmarshal(out, &v); err != nil {
		return 0, fmt.Errorf("%w: ask %s for its version: %w", dcos.ErrUnknown, binary, err)
	}
	return v.Level, nil
}

func host(p installer.Paths) installer.Machine {
	built, err := time.Parse(time.RFC3339, config.Date)
	if err != nil {
		built = time.Time{} // a build without a date accepts any clock
	}
	return installer.Host{DataDir: p.DataDir, Built: built}
}

func readToken(e *cmdline.Env, o *installer.Options, file string) error {
	if o.Token == "" {
		o.Token = e.Get("DCOS_TOKEN")
	}
	if file == "" {
		return nil
	}
	b, err := cmdline.ReadFileOrStdin(e, file)
	if err != nil {
		return err
	}
	o.Token = strings.TrimSpace(string(b))
	return nil
}

// parseSet reads name=value pairs. Each value gets the type of the
// configuration key.
func parseSet(pairs []string) (map[string]any, error) {
	out := map[string]any{}
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, cmdline.Usagef("--set %q: expected name=value", pair)
		}
		v, err := config.Setting(name, value)
		if err != nil {
			return nil, cmdline.Usagef("--set %s: %w", name, err)
		}
		out[name] = v
	}
	return out, nil
}

// localAdmin logs in to this machine's master as the first admin, whose
// password only root can read. The server must show a certificate from the CA
// in the master's own directory.
func localAdmin(ctx context.Context, p installer.Paths) (*client.Client, error) {
	content, err := os.ReadFile(filepath.Join(p.ConfigDir, "config.yaml"))
	if err != nil {
		return nil, fmt.Errorf("read the configuration of this machine: %w", err)
	}
	conf, err := config.Load("master", content, nil, nil)
	if err != nil {
		return nil, err
	}
	file := conf.AdminFile
	if file == "" {
		file = filepath.Join(conf.DataDir, "admin")
	}
	account, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the first admin's account: %w", err)
	}
	lines := strings.Fields(string(account))
	if len(lines) != 2 {
		return nil, fmt.Errorf("%s: expected a name and a password on separate lines", file)
	}
	secrets, err := auth.LoadClusterKeys(filepath.Join(conf.DataDir, "master"))
	if err != nil {
		return nil, fmt.Errorf("read the CA of this cluster: %w", err)
	}
	c := client.Config{
		URL: "https://" + net.JoinHostPort("127.0.0.1", strconv.Itoa(conf.APIPort)),
		CA:  pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secrets.CA.Cert().Raw}),
	}
	if conf.TLSCert != "" { // the operator's certificate, which is not for 127.0.0.1
		c.CA, c.Insecure = nil, true
	}
	api, err := client.New(c)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	token, err := api.Login(ctx, lines[0], lines[1])
	if err != nil {
		api.Close()
		return nil, fmt.Errorf("log in to this machine's master: %w", err)
	}
	return api.As(token), nil
}

// joinLineWait is how long a master that has just become healthy is asked for a
// join token: leadership may still move.
const joinLineWait = 30 * time.Second

// PrintJoinLines creates a join token for agents and prints the command that
// uses it. Tokens for masters are only created on request. If this master does
// not hold the first admin's password, it prints how to get a token elsewhere.
// It tries again while the master cannot be reached.
func PrintJoinLines(ctx context.Context, e *cmdline.Env, p installer.Paths) error {
	ctx, cancel := context.WithTimeout(ctx, joinLineWait)
	defer cancel()
	for {
		err := tryJoinLines(ctx, e, p)
		var foreign *tls.CertificateVerificationError // another server has the port, and will keep it
		if errors.As(err, &foreign) || !errors.Is(err, dcos.ErrUnavailable) && !errors.Is(err, dcos.ErrUnknown) {
			return err
		}
		if !sleep.For(ctx, retryPause) {
			return err
		}
	}
}

func tryJoinLines(ctx context.Context, e *cmdline.Env, p installer.Paths) error {
	api, err := localAdmin(ctx, p)
	if errors.Is(err, fs.ErrNotExist) {
		fmt.Fprintln(e.Err, "To add machines: dcos token create agent (or master), wherever you are logged in")
		return nil
	}
	if err != nil {
		return err
	}
	defer api.Close()
	token, err := api.CreateToken(ctx, "agent")
	if err != nil {
		return fmt.Errorf("create a join token for agents: %w", err)
	}
	fmt.Fprintf(e.Out, "agent: %s\n", joinLine(token))
	fmt.Fprintln(e.Err, "Run this command on each machine to add as an agent; the token is valid for a day. To add a master: dcos token create master --once")
	if status, err := api.Cluster(ctx); err == nil { // only a hint
		fmt.Fprintf(e.Err, "To use the cluster: dcos cluster setup https://%s (user and password: %s)\n", status.Leader, filepath.Join(p.DataDir, "admin"))
	}
	return nil
}
