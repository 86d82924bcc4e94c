package ssh

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// UnknownHost is the error for a machine whose key is not among the known hosts.
type UnknownHost struct {
	Addr string // as ssh names it

	key  string // type and fingerprint
	line string // with which ssh would remember the key
	file string // in which it would
}

// Error implements error.
func (u *UnknownHost) Error() string {
	return fmt.Sprintf("the key of %s is not known: %s", u.Addr, u.key)
}

// Trust adds the keys of machines to the known hosts: exactly those that their errors name.
func (d *Dialer) Trust(all []*UnknownHost) error {
	for _, u := range all {
		if err := appendLine(u.file, u.line); err != nil {
			return fmt.Errorf("remember the key of %s: %w", u.Addr, err)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.gates)
	return nil
}

// appendLine adds a line to a file whose last line may lack its end.
func appendLine(name, line string) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	last := []byte{'\n'}
	if err == nil && info.Size() > 0 {
		_, err = f.ReadAt(last, info.Size()-1)
	}
	if last[0] != '\n' {
		line = "\n" + line
	}
	if err == nil {
		_, err = f.WriteString(line + "\n")
	}
	return errors.Join(err, f.Close())
}

// nextPath finds where the second of several paths begins. They may contain spaces.
var nextPath = regexp.MustCompile(` ([/~]|[A-Za-z]:)`)

// meet returns the *UnknownHost for a login that has failed for that reason. ssh writes the
// key to a file that nothing else reads, and does not log in.
func (r *route) meet(ctx context.Context, failed *loginError) error {
	done, err := r.queue(ctx)
	if err != nil {
		return err
	}
	defer done()
	name := filepath.Join(r.dir, "key-"+rand.Text())
	_, said, err := r.try(ctx, []string{
		"-o", "StrictHostKeyChecking=accept-new", "-o", "UserKnownHostsFile=" + configPath(name),
		"-o", "PreferredAuthentications=none", "-o", "CheckHostIP=no", "-o", "ControlPath=none",
	}, "exit")
	text, _ := os.ReadFile(name) // without it, there are no fields
	line, _, _ := strings.Cut(string(text), "\n")
	fields, addr := strings.Fields(line), saysUnknown().FindStringSubmatch(failed.text)
	file := nextPath.Split(r.get("userknownhostsfile"), 2)[0]
	if len(fields) < 3 || addr == nil || file == "" {
		return cmp.Or(ctx.Err(), fmt.Errorf("%w; read its key: %s", failed, sentence(said, err)))
	}
	key, err := base64.StdEncoding.DecodeString(fields[2])
	if err != nil {
		return fmt.Errorf("%w; read its key: %w", failed, err)
	}
	sum := sha256.Sum256(key)
	return &UnknownHost{
		Addr: addr[1], key: fields[1] + " SHA256:" + base64.RawStdEncoding.EncodeToString(sum[:]),
		line: strings.TrimSpace(line), file: r.d.inHome(file),
	}
}

// maxHops bounds a chain of jump hosts.
const maxHops = 8

// gate returns an error if ssh does not know the key of a jump host on the route, or if
// that refuses the user. Each is tried once for all machines behind it, since many failed
// logins get the user's address banned. behind are the hosts for which this route is tried.
func (r *route) gate(ctx context.Context, behind ...Login) error {
	jump := r.get("proxyjump")
	if jump == "" {
		return nil
	}
	at := strings.LastIndexByte(jump, ',')
	hop := Login{Host: "ssh://" + strings.TrimPrefix(jump[at+1:], "ssh://"), Jump: jump[:max(at, 0)]}
	if len(behind) == maxHops || slices.Contains(behind, hop) {
		return fmt.Errorf("%w: the jump hosts in the configuration of ssh form a loop at %s: give that host `ProxyJump none`", dcos.ErrInvalid, jump)
	}
	via, err := r.d.route(ctx, hop)
	if err != nil {
		return ctx.Err() // the login itself says what is wrong
	}
	defer via.release()
	if err := via.gate(ctx, append(behind, hop)...); err != nil {
		return err
	}
	r.d.mu.Lock()
	outcome := r.d.gates[hop]
	if outcome == nil {
		outcome = sync.OnceValue(func() error { return via.knock(ctx) })
		r.d.gates[hop] = outcome
	}
	r.d.mu.Unlock()
	return outcome()
}

// knock logs in to a jump host. That it runs no commands is no fault.
func (r *route) knock(ctx context.Context) error {
	_, said, err := r.try(ctx, []string{"-o", "ControlMaster=no"}, "exit")
	if err == nil {
		return nil
	}
	switch failed := r.failure(said, err); {
	case failed.unknown:
		return r.meet(ctx, failed)
	case errors.Is(failed, dcos.ErrDenied):
		return fmt.Errorf("connect through a jump host: %w", failed)
	}
	return nil
}
