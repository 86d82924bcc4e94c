package fleet

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/ssh"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// status is what systemd knows of dcos on a machine, whether the machine is still
// booting, and whether a package owns the binary.
const status = `systemctl show dcos --property=ActiveState,StatusText
if [ "$(systemctl is-system-running)" = starting ]; then echo booting; fi
if grep -qs '^ExecStart=/usr/bin/dcos ' /etc/systemd/system/dcos.service; then echo packaged; fi`

// startLimit is how long a machine that has just been started may take to work.
const startLimit = time.Minute

// Upgrade installs the binary on machines that have dcos, and keeps their configuration.
// With back they return to the version that they had before. It does so in an order that
// keeps the cluster working: masters one after the other, the leader last, then one
// agent, then ever more of them at a time. It stops when a machine does not work
// afterwards. After an interruption, the same call completes the work.
func (f *Fleet) Upgrade(ctx context.Context, targets []Target, back bool) ([]Result, error) {
	hosts := make([]*host, len(targets))
	for i, t := range targets {
		hosts[i] = &host{Target: t, result: Result{Address: t.Address, Role: t.Role}}
	}
	defer f.leave(ctx, hosts)
	change := f.replace
	if back {
		f.each(ctx, hosts, func(h *host) error { return f.examineBack(ctx, h) })
		to := destination(hosts)
		f.each(ctx, hosts, func(h *host) error { return f.checkBack(ctx, h, to) })
		change = f.goBack
	} else {
		f.each(ctx, hosts, func(h *host) error { return f.examine(ctx, h) })
	}
	for _, h := range hosts {
		if h.Role != roleAgent && h.result.err != nil {
			return results(hosts), fmt.Errorf("%w: all masters must be ready for another version, and %s is not: nothing was changed", dcos.ErrConflict, h.Address)
		}
	}
	for _, wave := range waves(hosts) {
		f.each(ctx, wave, func(h *host) error { return change(ctx, h) })
		if ctx.Err() != nil {
			return results(hosts), ctx.Err()
		}
		for _, h := range wave {
			if h.result.err != nil {
				return results(hosts), fmt.Errorf("%w: stopped, because %s does not work with the other version; the machines after it were not touched", dcos.ErrConflict, h.Address)
			}
		}
	}
	return results(hosts), nil
}

// waves returns the machines that can be changed, in the order in which they are. Those
// that do not work come first, since the cluster does without them already.
func waves(hosts []*host) [][]*host {
	var out [][]*host
	var masters, agents []*host
	for _, h := range hosts {
		switch {
		case h.result.err != nil:
		case h.Role == roleAgent:
			agents = append(agents, h)
		default:
			masters = append(masters, h)
		}
	}
	place := func(h *host) int {
		switch {
		case h.broken:
			return 0
		case h.leads:
			return 2
		}
		return 1
	}
	for _, list := range [][]*host{masters, agents} {
		slices.SortStableFunc(list, func(a, b *host) int { return cmp.Compare(place(a), place(b)) })
	}
	for _, m := range masters {
		out = append(out, []*host{m})
	}
	for size := 1; len(agents) > 0; size = min(4*size, max(1, len(hosts)/5)) {
		size = min(size, len(agents))
		out = append(out, agents[:size])
		agents = agents[size:]
	}
	return out
}

// examine connects to a machine, checks that dcos works there, and brings the binary.
func (f *Fleet) examine(ctx context.Context, h *host) error {
	if err := f.connect(ctx, h); err != nil {
		return err
	}
	if err := f.await(ctx, h); err != nil {
		return err
	}
	var err error
	if h.binary, err = f.Binary.bring(ctx, h.conn, func(text string) { f.Say(h.Address, text) }); err != nil {
		return err
	}
	if err := h.reads(ctx, h.binary); err != nil {
		return err
	}
	f.Say(h.Address, "ready")
	return nil
}

// connect connects to a machine whose dcos can be replaced.
func (f *Fleet) connect(ctx context.Context, h *host) error {
	f.Say(h.Address, "connecting")
	var err error
	if h.conn, err = f.Dialer.Dial(ctx, ssh.Login(h.SSH)); err != nil {
		return err
	}
	if h.disk, err = diskOf(ctx, h.conn); err != nil {
		return err
	}
	if h.Cluster != "" && h.disk.Cluster != h.Cluster {
		return fmt.Errorf("%w: the machine that has this address now does not belong to the cluster: name the machines with --hosts FILE", dcos.ErrConflict)
	}
	text, err := h.status(ctx)
	if err == nil && strings.HasSuffix(text, "\npackaged\n") {
		err = fmt.Errorf("%w: dcos belongs to a package here: change its version with the package manager", dcos.ErrConflict)
	}
	return err
}

// await waits for dcos if it is starting. It returns an error if dcos does not work.
func (f *Fleet) await(ctx context.Context, h *host) error {
	for began := time.Now(); ; {
		text, err := h.status(ctx)
		if err != nil {
			return err
		}
		if h.leads = strings.Contains(text, "master, leads"); works(text) {
			return nil
		}
		stopped := strings.Contains(text, "ActiveState=inactive") || strings.Contains(text, "ActiveState=failed")
		if stopped && !strings.Contains(text, "\nbooting\n") || time.Since(began) > startLimit {
			return fmt.Errorf("%w: dcos does not work here (%s): repair it first, or take it off the list", dcos.ErrConflict, strings.Join(strings.Fields(text), " "))
		}
		f.Say(h.Address, "waits until dcos works")
		if !sleep.For(ctx, time.Second) {
			return ctx.Err()
		}
	}
}

func works(status string) bool {
	return strings.Contains(status, "StatusText=healthy") && strings.Contains(status, "ActiveState=active")
}

func (h *host) status(ctx context.Context) (string, error) {
	var out bytes.Buffer
	if err := h.conn.Run(ctx, nil, &out, nil, "sh", "-c", status); err != nil {
		return "", err
	}
	return out.String(), nil
}

// replace installs the binary on a machine and waits until it works.
func (f *Fleet) replace(ctx context.Context, h *host) error {
	f.Say(h.Address, "upgrading")
	return f.reinstall(ctx, h, h.binary)
}

// reinstall names no role: the machine keeps its own, whatever the list says.
func (f *Fleet) reinstall(ctx context.Context, h *host, binary string, more ...string) error {
	words := append([]string{binary, "install", "--json", "--wait", "5m"}, more...)
	var stdout bytes.Buffer
	if err := h.conn.Run(ctx, nil, &stdout, nil, words...); err != nil {
		return reason(err)
	}
	var r report
	if err := json.Unmarshal(stdout.Bytes(), &r); err != nil {
		return fmt.Errorf("%w: the answer of dcos on the machine: %w", dcos.ErrUnknown, err)
	}
	h.result.Changed = r.Changed
	f.Say(h.Address, map[bool]string{true: "done", false: "unchanged"}[r.Changed])
	return nil
}

// reason removes the report of the steps from the error of `dcos install`.
func reason(err error) error {
	if exit, ok := errors.AsType[*ssh.ExitError](err); ok {
		if at := strings.LastIndex(exit.Stderr, "Error: "); at >= 0 {
			exit.Stderr = exit.Stderr[at+len("Error: "):]
		}
	}
	return err
}
