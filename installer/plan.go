package installer

import (
	"bytes"
	"context"
	"crypto/sha256"
	"debug/buildinfo"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Unit is the name of the machine's systemd unit, for every role.
const Unit = "dcos.service"

// module distinguishes dcos binaries of any version from other programs.
const module = "github.com/dcos-go/dcos"

// Install brings a machine into the wanted state and waits until it is healthy.
func Install(ctx context.Context, o Options, p Paths, m Machine, r *Report) error {
	old, err := os.ReadFile(filepath.Join(p.ConfigDir, "config.yaml"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the current configuration: %w", err)
	}
	if old, err = input.Text(old); err != nil {
		return fmt.Errorf("read the current configuration: %w", err)
	}
	if err := o.checkData(p, old); err != nil {
		return err
	}
	if Joined(p) {
		if o.Join, err = o.checkInstalled(p, old); err != nil {
			return err
		}
	} else if err := o.check(); err != nil {
		return err
	}
	conf, err := o.configFile(p, old)
	if err != nil {
		return err
	}
	loaded, err := config.Load(o.process(), conf, nil, nil)
	if err != nil {
		return err
	}
	r.Advertise = loaded.Advertise
	if r.Settings, err = differences(old, conf); err != nil {
		return err
	}
	running := unitState(ctx, m).active
	if err := preflight(ctx, o, m, o.portsToBind(loaded, old, running), running, r); err != nil {
		return err
	}
	if err := o.checkLevel(p); err != nil {
		return fmt.Errorf("%w; nothing was changed", err)
	}
	r.line("ok", "preflight", "the machine meets the requirements")
	for _, w := range r.Warnings {
		fmt.Fprintln(r.Out, "warning:", w)
	}
	unit := unitFile(o, p, loaded)
	changed := false // whether a running unit must be restarted
	last := ""       // invocation id of the unit's start before this run
	steps := []step{
		binaryStep(o, p, &changed),
		configStep(p, old, conf, &changed),
		tokenStep(o, p, &changed),
		fileStep("unit", filepath.Join(p.UnitDir, Unit), 0o644, content([]byte(unit)), &changed),
	}
	wait := []step{healthyStep(m, o, p, &last)}
	if o.NoStart {
		steps, wait = append(steps, enableStep(m, p)), nil
	} else {
		steps = append(steps, startStep(m, p, &changed, &last))
	}
	if o.DryRun {
		return try(ctx, append(steps, wait...), r, &changed)
	}
	if err := alone(ctx, p, func() error { return run(ctx, steps, r) }); err != nil {
		return err
	}
	if err := run(ctx, wait, r); err != nil || o.NoStart {
		return err
	}
	reportPort(ctx, m, r)
	return nil
}

// alone calls change while no other installation changes this machine. One may still do so
// after the connection over which it was started has ended.
func alone(ctx context.Context, p Paths, change func() error) error {
	if err := journal.MakeDir(p.UnitDir, 0o755); err != nil {
		return fmt.Errorf("create directory: %w", err)
	}
	for {
		release, err := lock(p.UnitDir)
		if err == nil {
			return errors.Join(change(), release())
		}
		if !errors.Is(err, dcos.ErrConflict) {
			return fmt.Errorf("lock %s: %w", p.UnitDir, err)
		}
		if !sleep.For(ctx, 100*time.Millisecond) {
			return fmt.Errorf("another installation changes this machine: %w", ctx.Err())
		}
	}
}

func (o Options) checkRole() error {
	if o.Role != RoleMaster && o.Role != RoleAgent && o.Role != RoleBoth {
		return fmt.Errorf("role %q: expected master, agent or both", o.Role)
	}
	return nil
}

// check returns an error if the options cannot make the machine part of a
// cluster.
func (o Options) check() error {
	if err := o.checkRole(); err != nil {
		return err
	}
	switch {
	case o.Role == RoleAgent && len(o.Join) == 0:
		return errors.New("an agent must join masters: use --join ADDRESS and --token-file FILE (dcos token create agent prints both)")
	case len(o.Join) == 0 && o.Token != "":
		return errors.New("a token is for joining: add --join ADDRESS, or omit the token (and DCOS_TOKEN) to create a new cluster")
	case len(o.Join) > 0 && o.Token == "":
		return errors.New("joining requires a token: use --token-file FILE (dcos token create " + o.process() + " prints one)")
	}
	return nil
}

// process returns the command that the unit runs.
func (o Options) process() string {
	if o.Role == RoleAgent {
		return "agent"
	}
	return "master"
}

func tokenFile(p Paths) string { return filepath.Join(p.ConfigDir, "join-token") }

// checkInstalled returns an error if the options do not fit the data of a
// machine that already belongs to a cluster. Otherwise it returns the masters
// to join, by default those in the configuration. A master may also become an
// agent.
func (o Options) checkInstalled(p Paths, conf []byte) ([]string, error) {
	if err := o.checkRole(); err != nil {
		return nil, err
	}
	const last = "Only if you can lose everything that dcos stores on this machine, run `dcos uninstall` and install it again"
	role := installedAs(p, conf)
	if role != "" && role != o.Role && (role != RoleMaster || o.Role != RoleBoth) {
		return nil, fmt.Errorf("this machine is installed with the role %s: keep it with --role %s, and use another machine for the role %s. %s", role, role, o.Role, last)
	}
	have, err := config.Settings(conf)
	if err != nil {
		return nil, fmt.Errorf("read the current configuration: %w; correct %s", err, filepath.Join(p.ConfigDir, "config.yaml"))
	}
	if bootstrap, _ := have["bootstrap"].(bool); bootstrap && len(o.Join) > 0 {
		return nil, fmt.Errorf("this machine is a master of the cluster that it created, so it cannot join another one: run install without --join and --token to keep it. %s", last)
	}
	if len(o.Join) == 0 {
		o.Join, _ = have["join"].([]string)
	}
	if o.Role == RoleAgent && len(o.Join) == 0 { // the configuration file is missing
		return nil, o.check()
	}
	return o.Join, nil
}

// portsToBind returns the ports that must be free. A running dcos has its ports already,
// except those of old clients that its configuration does not name yet.
func (o Options) portsToBind(c config.Config, old []byte, running bool) []int {
	plain := slices.Sorted(maps.Values(c.PlainPorts(o.Role != RoleAgent, o.Role != RoleMaster)))
	if !running {
		return append(ports(o.Role, c), plain...)
	}
	had, err := config.Load(o.process(), old, nil, nil)
	if err != nil {
		return nil // which ports it has is not known
	}
	bound := slices.Collect(maps.Values(had.PlainPorts(true, true)))
	return slices.DeleteFunc(plain, func(p int) bool { return slices.Contains(bound, p) })
}

func ports(role string, c config.Config) []int {
	agent := []int{c.AgentPort, c.GossipPort}
	master := []int{c.APIPort, c.PeerPort, c.GossipPort}
	switch role {
	case RoleAgent:
		return agent
	case RoleMaster:
		return master
	}
	return append(master, c.AgentPort)
}

func content(b []byte) func() (io.ReadCloser, error) {
	return func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(b)), nil }
}

// previousConfig is the configuration that install has replaced last, with its comments.
const previousConfig = "config.yaml.previous"

// configStep installs the configuration and keeps the old one.
func configStep(p Paths, old, conf []byte, changed *bool) step {
	s := fileStep("config", filepath.Join(p.ConfigDir, "config.yaml"), 0o600, content(conf), changed)
	install := s.do
	s.do = func(ctx context.Context) (string, error) {
		var err error
		switch {
		case len(old) == 0:
			err = os.RemoveAll(p.joinedFile()) // the uninstall of an earlier release leaves it
		case !bytes.Equal(old, conf):
			err = writeFile(filepath.Join(p.ConfigDir, previousConfig), 0o600, content(old))
		}
		if err != nil {
			return "", err
		}
		return install(ctx)
	}
	return s
}

// binaryStep installs the binary and records that it did, so that uninstall
// knows whether to remove it. It keeps another program in that place, such as
// DC/OS' command line, under another name.
func binaryStep(o Options, p Paths, changed *bool) step {
	s := fileStep("binary", p.Binary, 0o755, func() (io.ReadCloser, error) { return os.Open(o.Binary) }, changed)
	installed, install := s.done, s.do
	replaced := p.replaced()
	back := o.Binary == replaced || o.Binary == p.Previous() // stays there, so that returning again changes nothing
	interrupted := func() bool { _, err := os.Lstat(replaced); return err == nil }
	s.done = func(ctx context.Context) (bool, string, error) {
		done, text, err := installed(ctx)
		_, recorded := os.Stat(p.record())
		return done && recorded == nil && !interrupted(), text, err
	}
	s.do = func(ctx context.Context) (string, error) {
		if done, _, err := installed(ctx); err != nil || done && !interrupted() {
			return p.Binary + " already exists; uninstall will not remove it", errors.Join(err, writeFile(p.record(), 0o600, content(nil)))
		}
		sum, err := digest(func() (io.ReadCloser, error) { return os.Open(o.Binary) })
		if err != nil {
			return "", err
		}
		have, err := buildinfo.ReadFile(p.Binary)
		kept := ""
		if !errors.Is(err, fs.ErrNotExist) && (err != nil || have.Main.Path != module) {
			kept = p.Binary + ".old"
			if err := os.Link(p.Binary, kept); err != nil {
				return "", fmt.Errorf("keep the other program in this place: %w; move it elsewhere and run install again", err)
			}
			kept = "; the other program in this place is now " + kept
		}
		if err := writeFile(p.record(), 0o600, content([]byte(sum))); err != nil {
			return "", err
		}
		if err == nil && kept == "" && !back && !interrupted() {
			if err := os.Link(p.Binary, replaced); err != nil {
				return "", fmt.Errorf("keep the previous version: %w", err)
			}
		}
		text, err := install(ctx)
		if err == nil {
			if err = rename(replaced, p.Previous()); errors.Is(err, fs.ErrNotExist) {
				err = nil // there was none
			}
		}
		return text + kept, err
	}
	return s
}

// Previous returns where install keeps the binary that it has replaced, so that an
// upgrade can be undone.
func (p Paths) Previous() string { return p.Binary + ".previous" }

// replaced returns the place of the previous binary while its successor is being installed.
func (p Paths) replaced() string { return p.Previous() + ".new" }

// BeforeUpgrade returns the binary that the machine had before its last upgrade, even if
// that was interrupted.
func (p Paths) BeforeUpgrade() (string, error) {
	for _, name := range []string{p.replaced(), p.Previous()} {
		if _, err := os.Stat(name); !errors.Is(err, fs.ErrNotExist) {
			return name, err
		}
	}
	return "", fmt.Errorf("%w: this machine has no previous version in %s", dcos.ErrNotFound, p.Previous())
}

// InstalledRole returns the role in which the machine was installed, "" if it was not.
func InstalledRole(p Paths) (string, error) {
	conf, err := os.ReadFile(filepath.Join(p.ConfigDir, "config.yaml"))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return installedAs(p, conf), err
}

// record returns the file with the digest of the binary that install has
// installed. The file is empty if the binary already existed.
func (p Paths) record() string { return filepath.Join(p.ConfigDir, recordName) }

const recordName = "installed-binary"

// ownsBinary reports whether install has installed the binary.
func (p Paths) ownsBinary() (bool, error) {
	if p.Binary == packaged {
		return false, nil
	}
	sum, err := digest(func() (io.ReadCloser, error) { return os.Open(p.Binary) })
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	record, err := os.ReadFile(p.record())
	if errors.Is(err, fs.ErrNotExist) { // installations of version 0.1 have no record
		conf, _ := os.ReadFile(filepath.Join(p.ConfigDir, "config.yaml")) // if it is missing, nothing was installed
		have, err := buildinfo.ReadFile(p.Binary)
		return bytes.HasPrefix(conf, []byte(roleLine)) && err == nil && have.Main.Path == module, nil
	}
	return string(record) == sum, err
}

// fileStep replaces a file atomically if its content or mode differs.
func fileStep(name, path string, mode fs.FileMode, open func() (io.ReadCloser, error), changed *bool) step {
	return step{
		name: name,
		done: func(context.Context) (bool, string, error) {
			want, err := digest(open)
			if err != nil {
				return false, "", err
			}
			have, err := digest(func() (io.ReadCloser, error) { return os.Open(path) })
			if errors.Is(err, fs.ErrNotExist) {
				return false, "", nil
			}
			if err != nil {
				return false, "", err
			}
			info, err := os.Stat(path)
			if err != nil {
				return false, "", err
			}
			return have == want && info.Mode().Perm() == mode, path, nil
		},
		do: func(context.Context) (string, error) {
			*changed = true
			return path, writeFile(path, mode, open)
		},
	}
}

func digest(open func() (io.ReadCloser, error)) (string, error) {
	f, err := open()
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", err
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}

// writeFile replaces a file durably. A crash leaves the old or the new file,
// and a running binary is never written to.
func writeFile(path string, mode fs.FileMode, open func() (io.ReadCloser, error)) (err error) {
	if err := journal.MakeDir(filepath.Dir(path), 0o755); err != nil {
		return fmt.Errorf("create directory: %w", err)
	}
	in, err := open()
	if err != nil {
		return err
	}
	defer in.Close()
	tmp := path + ".new"
	out, err := os.OpenFile(tmp, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = os.Remove(tmp) // the first error counts
		}
	}()
	_, err = io.Copy(out, in)
	err = errors.Join(err, out.Chmod(mode), out.Sync(), out.Close())
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return rename(tmp, path)
}

// rename durably renames a file within its directory.
func rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return journal.SyncDir(filepath.Dir(to))
}

// tokenStep stores the token where only root can read it. healthyStep removes
// it after the machine has joined, and a later run writes it again only for an
// expired certificate.
func tokenStep(o Options, p Paths, changed *bool) step {
	path := tokenFile(p)
	return step{
		name: "token",
		done: func(context.Context) (bool, string, error) {
			if len(o.Join) == 0 {
				return true, "not needed", nil
			}
			if Joined(p) && !o.Expired {
				return true, "the machine has joined", nil
			}
			b, err := os.ReadFile(path)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return false, "", err
			}
			return strings.TrimSpace(string(b)) == o.Token, path, nil
		},
		do: func(context.Context) (string, error) {
			*changed = true
			return path, writeFile(path, 0o600, content([]byte(o.Token+"\n")))
		},
	}
}

// Joined reports whether the machine has a certificate of a cluster.
func Joined(p Paths) bool {
	for _, file := range []string{"agent/agent.pem", "master/secrets.pem"} { // the last file that each role writes
		if _, err := os.Stat(filepath.Join(p.DataDir, file)); err == nil {
			return true
		}
	}
	return false
}
