// Package ssh runs commands as root on other machines, through the user's own ssh command.
//
// Words reach a command as they are, what a login prints is kept apart from its output, and
// no process outlives its context. The package knows nothing of dcos on those machines.
package ssh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
)

// Times after which a machine is given up.
const (
	connectTimeout = 15 * time.Second // unless the user's configuration has another one
	silence        = 20 * time.Second // of a connection
	loginLimit     = 2 * time.Minute  // for everything before a command runs
)

// maxLogins is how many logins through other machines are under way at a time. By default,
// sshd drops connections once ten have not logged in yet.
const maxLogins = 8

// Login is how to log in to machines. Empty fields are taken from the user's ssh
// configuration.
type Login struct {
	Host string `yaml:"host"` // default: the machine's address
	User string `yaml:"user"`
	Port int    `yaml:"port"`
	Key  string `yaml:"key"`  // file with a private key
	Jump string `yaml:"jump"` // [user@]host[:port] through which to connect
}

// Dialer connects to machines with the user's own ssh command, so that its whole
// configuration applies.
type Dialer struct {
	// Terminal calls login while nothing else uses the terminal, so that ssh can ask for a
	// password there. It is nil if nobody can answer.
	Terminal func(login func())

	program string
	environ []string
	home    string        // whose .ssh counts
	moved   bool          // home is not where ssh looks by itself
	logins  chan struct{} // has an element for each login through another machine

	mu    sync.Mutex
	dir   string                 // guarded by mu; private, and there while users > 0
	users int                    // guarded by mu
	gates map[Login]func() error // guarded by mu; the outcome of a login to each jump host
}

// NewDialer finds the ssh command and has it check the user's configuration. agentSock is
// the value of SSH_AUTH_SOCK.
func NewDialer(home, agentSock string) (*Dialer, error) {
	program, err := exec.LookPath("ssh")
	if err != nil {
		return nil, fmt.Errorf("log in to the machines: %w: install the client of OpenSSH", err)
	}
	d := &Dialer{program: program, environ: os.Environ(), home: home, logins: make(chan struct{}, maxLogins), gates: map[Login]func() error{}}
	if agentSock != "" {
		d.environ = append(d.environ, "SSH_AUTH_SOCK="+agentSock)
	}
	if u, err := user.Current(); err == nil && u.HomeDir != home {
		if _, err := os.Stat(filepath.Join(home, ".ssh")); home != "" && err == nil {
			d.moved = true
		} else {
			d.home = u.HomeDir
		}
	}
	r, err := d.route(context.Background(), Login{Host: "localhost"})
	if err != nil {
		return nil, err
	}
	r.release()
	return d, nil
}

// hold returns a private directory that exists until release is called.
func (d *Dialer) hold() (dir string, release func(), err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.users == 0 {
		if d.dir, err = os.MkdirTemp("", "dcos-ssh-"); err == nil && d.moved {
			if err = os.WriteFile(filepath.Join(d.dir, "config"), []byte(movedConfig(d.home)), 0o600); err != nil {
				_ = os.RemoveAll(d.dir)
			}
		}
		if err != nil {
			return "", nil, fmt.Errorf("make a directory for ssh: %w", err)
		}
	}
	d.users++
	return d.dir, sync.OnceFunc(func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.users--; d.users == 0 {
			_ = os.RemoveAll(d.dir) // it has nothing of value
		}
	}), nil
}

// movedConfig returns a configuration with which ssh uses the files in another home
// directory: by itself, it ignores HOME. Unlike options, a file also applies to jump hosts.
func movedConfig(home string) string {
	text := "Include " + configPath(filepath.Join(home, ".ssh", "config")) + "\n"
	add := func(key, name string) {
		text += key + " " + strings.ReplaceAll(configPath(filepath.Join(home, ".ssh", name)), "%", "%%") + "\n"
	}
	add("UserKnownHostsFile", "known_hosts")
	for _, name := range []string{"id_ed25519", "id_ecdsa", "id_rsa", "id_ed25519_sk", "id_ecdsa_sk"} {
		if _, err := os.Stat(filepath.Join(home, ".ssh", name)); err == nil {
			add("IdentityFile", name)
		}
	}
	return text + "Include /etc/ssh/ssh_config\n"
}

// configPath returns a path as a value in the configuration of ssh.
func configPath(path string) string { return `"` + filepath.ToSlash(path) + `"` }

// restraints override the user's configuration. Root on a machine must get nothing with
// which to log in to others: no agent, ticket, display or tunnel. The rest keeps the
// streams of a command clean.
var restraints = []string{
	"-a", "-k", "-x", "-T", "-o", "ClearAllForwardings=yes", "-o", "Tunnel=no",
	"-o", "PermitLocalCommand=no", "-o", "RemoteCommand=none", "-o", "LogLevel=ERROR",
	"-o", "ServerAliveCountMax=4", "-o", "ServerAliveInterval=" + strconv.Itoa(int(silence.Seconds())/4),
}

// route is how ssh reaches one machine.
type route struct {
	d       *Dialer
	to      Login
	options []string
	config  map[string][]string // as ssh -G prints it
	dir     string
	release func()
}

// plainWord matches what is harmless in the commands of the user's configuration, where ssh
// puts the host unquoted. The address of a node is what its agent reports.
var plainWord = lazy.Regexp(`^[\pL\pN_\[:][\pL\pN_.:%@/+=,\[\]-]*$`)

// route asks ssh what its configuration says of a machine. The caller calls release.
func (d *Dialer) route(ctx context.Context, s Login) (*route, error) {
	if !plainWord().MatchString(s.Host) {
		return nil, fmt.Errorf("%w: ssh host %.80q: expected an address or a name", dcos.ErrInvalid, s.Host)
	}
	options, err := d.options(s)
	if err != nil {
		return nil, err
	}
	r := &route{d: d, to: s, options: options, config: map[string][]string{}}
	if r.dir, r.release, err = d.hold(); err != nil {
		return nil, err
	}
	if d.moved {
		r.options = append(r.options, "-F", filepath.Join(r.dir, "config"))
	}
	out, said, err := r.try(ctx, []string{"-G"})
	if err != nil {
		r.release()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, fmt.Errorf("%w: read the configuration of ssh: %s", dcos.ErrInvalid, sentence(said, err))
	}
	for line := range strings.Lines(out) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		r.config[key] = append(r.config[key], value)
	}
	// The timeout would include the login to a jump host, which may ask the user.
	if r.get("connecttimeout") == "" && r.get("proxyjump") == "" && r.get("proxycommand") == "" {
		r.options = append(r.options, "-o", "ConnectTimeout="+strconv.Itoa(int(connectTimeout.Seconds())))
	}
	for _, name := range r.config["identityfile"] {
		if rest, ok := strings.CutPrefix(name, "~/"); ok && d.moved {
			r.options = append(r.options, "-o", "IdentityFile="+configPath(filepath.Join(d.home, rest)))
		}
	}
	return r, nil
}

// options returns what the list of machines says, as options of ssh.
func (d *Dialer) options(s Login) ([]string, error) {
	out := slices.Clone(restraints)
	if s.User != "" {
		out = append(out, "-l", s.User)
	}
	if s.Port != 0 {
		out = append(out, "-p", strconv.Itoa(s.Port))
	}
	if s.Jump != "" {
		if !plainWord().MatchString(s.Jump) {
			return nil, fmt.Errorf("%w: ssh jump %.80q: expected [user@]host[:port]", dcos.ErrInvalid, s.Jump)
		}
		at := strings.LastIndexByte(s.Jump, '@') + 1
		if a, err := netip.ParseAddr(s.Jump[at:]); err == nil && a.Is6() {
			s.Jump = s.Jump[:at] + "[" + s.Jump[at:] + "]"
		}
		out = append(out, "-o", "ProxyJump="+s.Jump)
	}
	if s.Key != "" {
		name := d.inHome(s.Key)
		if _, err := os.Stat(name); err != nil && !strings.ContainsAny(name, `/\`) {
			name = filepath.Join(d.home, ".ssh", name)
		}
		if _, err := os.Stat(name); err != nil {
			return nil, fmt.Errorf("%w: read the key %s: %w", dcos.ErrInvalid, s.Key, err)
		}
		out = append(out, "-i", name)
	}
	return out, nil
}

// inHome expands the ~ with which a path begins.
func (d *Dialer) inHome(path string) string {
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		return filepath.Join(d.home, rest)
	}
	return path
}

// get returns a value of the configuration, "" if there is none.
func (r *route) get(key string) string {
	if all := r.config[key]; len(all) > 0 && all[0] != "none" {
		return all[0]
	}
	return ""
}

// command returns ssh for the machine. Of two values for an option, that in first counts.
// Unless ssh may ask the user, it has no terminal, so that Ctrl-C leaves the connection for
// the cleanup.
func (r *route) command(ctx context.Context, asks bool, first []string, remote ...string) *exec.Cmd {
	args := slices.Concat(first, r.options)
	environ := r.d.environ
	if !asks {
		args = append(args, "-o", "BatchMode=yes")
		if r.get("stricthostkeychecking") == "ask" { // so that it names a key that it does not know
			args = append(args, "-o", "StrictHostKeyChecking=yes")
		}
		environ = append(slices.Clone(environ), "SSH_ASKPASS_REQUIRE=never") // jump hosts get no options
	}
	cmd := exec.CommandContext(ctx, r.d.program, slices.Concat(args, []string{"--", r.to.Host}, remote)...)
	cmd.Env, cmd.WaitDelay = environ, time.Second
	confine(cmd, asks)
	return cmd
}

// try runs ssh without input, and returns what it has written.
func (r *route) try(ctx context.Context, first []string, remote ...string) (stdout, stderr string, err error) {
	ctx, cancel := context.WithTimeout(ctx, loginLimit)
	defer cancel()
	out, said := bounded{limit: 1 << 20}, tail{}
	cmd := r.command(ctx, false, first, remote...)
	cmd.Stdout, cmd.Stderr = &out, &said
	if err = cmd.Run(); errors.Is(err, exec.ErrWaitDelay) { // a helper of the user's lives on
		err = nil
	}
	return string(bytes.TrimSpace(out.text)), said.String(), err
}

// queue waits until another login may begin. The caller calls done when it is over.
func (r *route) queue(ctx context.Context) (done func(), err error) {
	if r.get("proxyjump") == "" && r.get("proxycommand") == "" {
		return func() {}, nil
	}
	select {
	case r.d.logins <- struct{}{}:
		return sync.OnceFunc(func() { <-r.d.logins }), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// loginError is a login that ssh has given up.
type loginError struct {
	kind error // of package dcos
	text string
	// Whether the machine refuses the user, ssh does not know its key, or it has hung up at
	// once, as sshd does when too many are logging in.
	refused, unknown, crowded bool
}

// Error implements error.
func (e *loginError) Error() string { return e.kind.Error() + ": " + e.text }

// Unwrap returns the kind.
func (e *loginError) Unwrap() error { return e.kind }

var (
	saysRefused = lazy.Regexp(`Permission denied \(|Too many authentication failures`)
	saysChanged = lazy.Regexp(`[Hh]ost key for (\S+) has changed`)
	saysUnknown = lazy.Regexp(`host key is known for (\S+)`)
	saysHungUp  = lazy.Regexp(`(kex|ssh)_exchange_identification|Exceeded MaxStartups|Connection (closed|reset) by \S+ port`)
)

// failure interprets what ssh has said about a login that has failed.
func (r *route) failure(said string, err error) *loginError {
	name, words := r.get("hostname"), sentence(said, err)
	if m := saysChanged().FindStringSubmatch(said); m != nil {
		return &loginError{kind: dcos.ErrDenied, text: fmt.Sprintf("the key of %s is not the one that ssh knows: if the machine was reinstalled, "+
			"remove the old key with `ssh-keygen -R '%s'`; otherwise something may intercept the connection", m[1], m[1])}
	}
	switch {
	case strings.Contains(said, "Host key verification failed"):
		return &loginError{kind: dcos.ErrDenied, unknown: saysUnknown().MatchString(said), text: fmt.Sprintf("log in to %s: %s", name, words)}
	case saysRefused().MatchString(said):
		return &loginError{kind: dcos.ErrDenied, refused: true, text: fmt.Sprintf("%s accepts none of your keys (%s): check `ssh -p %s -l %s %s`, "+
			"add a key with a passphrase to your agent with ssh-add, or name user and key in the file under ssh", name, words, r.get("port"), r.get("user"), r.to.Host)}
	}
	return &loginError{
		kind: dcos.ErrUnavailable, text: fmt.Sprintf("log in to %s: %s", name, words),
		crowded: saysHungUp().MatchString(said) && !strings.Contains(said, "forwarding failed") && !strings.Contains(said, "open failed"),
	}
}

// sentence returns the last lines that a program has said as one, or else its error.
func sentence(said string, err error) string {
	var lines []string
	for line := range strings.Lines(said) {
		if line = strings.Trim(line, "@. \t\r\n"); line != "" {
			lines = append(lines, line)
		}
	}
	if len(lines) == 0 {
		return fmt.Sprint(err)
	}
	return strings.Join(lines[max(len(lines)-4, 0):], "; ")
}
