package fleet

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/ssh"
)

// Fleet works on machines side by side.
type Fleet struct {
	Dialer   *ssh.Dialer
	Binary   *Binary
	Parallel int // machines at a time
	// Say is told what happens on a machine. It may be called from several goroutines.
	Say func(address, text string)
	// KeptVersion is set by Install if the cluster has another version than Binary, and
	// keeps it.
	KeptVersion bool
	// Warnings are set by Install. They name what will stop some tasks.
	Warnings []string
	// Masters is optional. It returns the peer addresses of the cluster's masters, if it
	// knows any that run. Install asks if the file lists none of them, and then sets Moves.
	Masters func(ctx context.Context) ([]string, error)
	Moves   bool
	// Found is optional. Without it, a new cluster is empty.
	Found Founder
}

// Result is what has become of a machine.
type Result struct {
	Address string `json:"address"`
	Role    string `json:"role"`
	Changed bool   `json:"changed"`
	Removed bool   `json:"removed,omitempty"` // from the cluster
	// Why is what differs from the file, or did so before the change.
	Why   string `json:"why,omitempty"`
	Error string `json:"error,omitempty"`

	err    error
	member bool
	is     Identity
}

// Err returns why the machine is not as wanted, nil if it is.
func (r *Result) Err() error { return r.err }

// Fail records why the machine is not as wanted. The first reason counts.
func (r *Result) Fail(err error) {
	if r.err == nil && err != nil {
		r.err, r.Error = err, err.Error()
	}
}

// Member reports whether the machine belongs to the cluster now.
func (r *Result) Member() bool { return r.member }

// host is a machine to which there is a connection.
type host struct {
	Target
	conn   *ssh.Conn
	binary string // the path of the one that is run there
	result Result
	ahead  time.Duration // of its clock
	joined bool
	leads  bool
	broken bool // dcos does not work there

	// For the installation:
	system   string   // as uname -sm prints it
	own      *program // of a member
	program  *Binary  // of a machine that is no member yet
	warnings []string // of its dry run
	due      bool     // it differs from the file
	plain    bool     // its dcos does not know --exact

	disk       disk
	advertised string   // the address that it tells the others, "" if its dcos does not say
	moved      []string // the addresses of the masters, if it knows others

	versions versions // only for the return to the previous version
	returns  bool     // it has the version to which all return as its previous one
}

func (h *host) fail(err error) { h.result.Fail(err) }

// maxClockDifference is how much the clocks of two machines may differ. Certificates
// are valid from an hour before they are issued.
const maxClockDifference = time.Minute

// Install brings all machines of a file into the state that it describes. Nothing is
// installed before all machines were checked. A machine that fails does not keep the
// others from being installed, unless the cluster could not be founded without it, or it is
// a master that its new configuration has stopped.
//
// Members keep their binary, and new machines get the same one: Upgrade changes versions.
func (f *Fleet) Install(ctx context.Context, file *File, dry bool) ([]Result, error) {
	if file.Secret == "" {
		return nil, fmt.Errorf("%w: the file has no secret, without which machines cannot join: `dcos install init` writes a file with one", dcos.ErrInvalid)
	}
	secret, err := auth.ParseClusterSecret(file.Secret)
	if err != nil {
		return nil, err
	}
	targets, err := file.Targets()
	if err != nil {
		return nil, err
	}
	hosts := make([]*host, len(targets))
	for i, t := range targets {
		hosts[i] = &host{Target: t, result: Result{Address: t.Address, Role: t.Role}}
	}
	defer f.leave(ctx, hosts)
	masters := file.MasterAddresses()
	f.each(ctx, hosts, func(h *host) error { return f.look(ctx, h, masters, secret) })
	f.KeptVersion = f.keepsVersion(hosts)
	f.Warnings = f.warnings(ctx, hosts)
	f.programs(ctx, hosts)
	f.each(ctx, hosts, func(h *host) error { return f.check(ctx, h, masters, secret) })
	for _, h := range hosts {
		for _, w := range h.warnings {
			f.Warnings = append(f.Warnings, h.Address+": "+w)
		}
	}
	compareClocks(hosts)
	distinct(hosts)
	if err := whole(hosts); err != nil || ctx.Err() != nil {
		return results(hosts), errors.Join(err, ctx.Err())
	}
	running, err := f.unlisted(ctx, hosts)
	if err == nil {
		err = f.found(ctx, hosts, dry)
	}
	if err != nil {
		return results(hosts), err
	}
	masters, f.Moves = append(running, masters...), len(running) > 0
	for _, h := range hosts {
		h.moved = movedMasters(hosts, h)
	}
	if dry {
		for _, h := range hosts {
			h.result.Changed = h.due && h.result.err == nil
		}
		return results(hosts), nil
	}
	err = f.apply(ctx, hosts, func(h *host) error { return f.install(ctx, h, masters, secret) })
	f.Warnings = append(f.Warnings, f.firewalled(ctx, hosts)...)
	return results(hosts), err
}

// leaveLimit bounds how long leave takes, also after an interruption.
const leaveLimit = 10 * time.Second

// leave removes the copies of the binary from all machines, and closes the connections.
func (f *Fleet) leave(ctx context.Context, hosts []*host) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveLimit)
	defer cancel()
	var all sync.WaitGroup
	for _, h := range hosts {
		if h.conn == nil {
			continue
		}
		all.Go(func() {
			defer h.conn.Close()
			defer context.AfterFunc(ctx, h.conn.Close)() // a machine that is gone does not answer
			if b := cmp.Or(h.program, f.Binary); b != nil {
				_ = b.forget(ctx, h.conn) // the next run tries again
			}
		})
	}
	all.Wait()
}

func results(hosts []*host) []Result {
	out := make([]Result, len(hosts))
	for i, h := range hosts {
		out[i] = h.result
		out[i].member, out[i].is = h.joined, h.disk.Identity
	}
	return out
}

// each calls do for all machines that have not failed, some at a time.
func (f *Fleet) each(ctx context.Context, hosts []*host, do func(h *host) error) {
	places := make(chan struct{}, max(f.Parallel, 1))
	var all sync.WaitGroup
	for _, h := range hosts {
		if h.result.err != nil {
			continue
		}
		places <- struct{}{}
		all.Go(func() {
			defer func() { <-places }()
			err := ctx.Err()
			if err == nil {
				err = do(h)
			}
			if errors.Is(err, context.Canceled) {
				err = fmt.Errorf("interrupted: %w", context.Canceled)
			}
			if h.fail(err); err != nil && ctx.Err() == nil {
				f.Say(h.Address, "failed: "+err.Error())
			}
		})
	}
	all.Wait()
}

// Strangers returns the machines whose keys are not among the known hosts.
func (f *Fleet) Strangers(ctx context.Context, targets []Target) []*ssh.UnknownHost {
	hosts := make([]*host, len(targets))
	for i, t := range targets {
		hosts[i] = &host{Target: t}
	}
	quiet := *f
	quiet.Say = func(string, string) {}
	quiet.each(ctx, hosts, func(h *host) error {
		c, err := f.Dialer.Dial(ctx, ssh.Login(h.SSH))
		if err == nil {
			c.Close()
		}
		return err
	})
	var out []*ssh.UnknownHost
	for _, h := range hosts {
		var u *ssh.UnknownHost
		if errors.As(h.result.err, &u) && !slices.ContainsFunc(out, func(o *ssh.UnknownHost) bool { return o.Addr == u.Addr }) {
			out = append(out, u)
		}
	}
	return out
}

// Kind returns the kind of the error of a machine, which is that of the whole work.
func Kind(err error) error {
	for _, k := range []error{context.Canceled, dcos.ErrDenied, dcos.ErrUnavailable} {
		if errors.Is(err, k) {
			return k
		}
	}
	return dcos.ErrConflict
}

// whole returns an error if a master is missing without which the cluster cannot be
// founded.
func whole(hosts []*host) error {
	if slices.ContainsFunc(hosts, func(h *host) bool { return h.joined && h.Role != roleAgent }) {
		return nil
	}
	for _, h := range hosts {
		if h.Role != roleAgent && h.result.err != nil {
			return fmt.Errorf("%w: a new cluster needs all of its masters, and %s is not ready: nothing was changed", Kind(h.result.err), h.Address)
		}
	}
	return nil
}

// compareClocks marks machines whose clocks are far from that of most machines.
func compareClocks(hosts []*host) {
	var all []time.Duration
	for _, h := range hosts {
		if h.result.err == nil {
			all = append(all, h.ahead)
		}
	}
	if len(all) < 2 {
		return
	}
	slices.Sort(all)
	middle := all[len(all)/2]
	for _, h := range hosts {
		if d := (h.ahead - middle).Round(time.Second); h.result.err == nil && d.Abs() > maxClockDifference {
			h.fail(fmt.Errorf("%w: its clock differs by %s from those of the others: set it, and run a time service such as chrony", dcos.ErrConflict, d))
		}
	}
}

// readClock compares the clock of a machine with the one here.
func (h *host) readClock(ctx context.Context) error {
	from := time.Now()
	var clock bytes.Buffer
	if err := h.conn.Run(ctx, nil, &clock, nil, "date", "+%s%N"); err != nil {
		return err
	}
	now := from.Add(time.Since(from) / 2)
	var ns int64
	if _, err := fmt.Sscan(clock.String(), &ns); err != nil {
		return fmt.Errorf("%w: read its clock: %.80q", dcos.ErrUnavailable, clock.String())
	}
	h.ahead = time.Unix(0, ns).Sub(now)
	return nil
}

// look connects to a machine. If it is a member, its own dcos is asked what it would do.
func (f *Fleet) look(ctx context.Context, h *host, masters []string, secret auth.ClusterSecret) error {
	f.Say(h.Address, "connecting")
	var err error
	if h.conn, err = f.Dialer.Dial(ctx, ssh.Login(h.SSH)); err != nil {
		return err
	}
	if err := h.readClock(ctx); err != nil {
		return err
	}
	if h.disk, err = diskOf(ctx, h.conn); err != nil {
		return err
	}
	h.joined = h.disk.Cluster == secret.Cluster()
	if err := h.identify(ctx); err != nil || h.own == nil {
		return err
	}
	text, err := h.status(ctx)
	if err != nil {
		return err
	}
	h.broken, h.leads = !works(text), strings.Contains(text, "master, leads")
	h.binary = h.own.path
	return f.ask(ctx, h, masters, secret)
}

// check brings the binary to a machine that is no member, and asks it what it would do.
func (f *Fleet) check(ctx context.Context, h *host, masters []string, secret auth.ClusterSecret) error {
	if h.own != nil {
		return nil
	}
	var err error
	if h.binary, err = h.program.bring(ctx, h.conn, func(text string) { f.Say(h.Address, text) }); err != nil {
		return err
	}
	if err := h.reads(ctx, h.binary); err != nil {
		return err
	}
	return f.ask(ctx, h, masters, secret)
}

// ask asks dcos on a machine what it would do.
func (f *Fleet) ask(ctx context.Context, h *host, masters []string, secret auth.ClusterSecret) error {
	f.Say(h.Address, "checking")
	r, err := f.run(ctx, h, masters, secret, "--dry-run")
	if err == nil && h.joined != r.Member { // its files are incomplete
		h.joined = r.Member
		r, err = f.run(ctx, h, masters, secret, "--dry-run")
	}
	if err != nil {
		return err
	}
	h.warnings = r.Warnings
	h.due, h.result.Why, h.advertised = r.Changed, r.why(), cmp.Or(r.Advertise, h.advertise())
	f.Say(h.Address, "ready")
	return nil
}

func (f *Fleet) install(ctx context.Context, h *host, masters []string, secret auth.ClusterSecret) error {
	f.Say(h.Address, "installing")
	if err := h.introduce(ctx); err != nil {
		return err
	}
	r, err := f.run(ctx, h, masters, secret, "--wait", "5m")
	if err != nil {
		return err
	}
	h.result.Changed = r.Changed
	if h.disk, err = diskOf(ctx, h.conn); err != nil { // a new machine has its ids only now
		return err
	}
	f.Say(h.Address, map[bool]string{true: "installed", false: "unchanged"}[r.Changed])
	return nil
}
