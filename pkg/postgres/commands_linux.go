package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/dcos-go/dcos/pkg/postgres/quorum"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// configVariable holds the path of the configuration.
const configVariable = "KEEPER_CONFIG"

// Init does not return if the process was started as `dcos supervisor COMMAND`. Otherwise it does nothing.
func Init() {
	if len(os.Args) < 2 || os.Args[1] != "keeper" {
		return
	}
	if err := dispatch(os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		if errors.Is(err, errGoesLast) {
			os.Exit(exitGoesLast)
		}
		os.Exit(1)
	}
	os.Exit(0)
}

func dispatch(args []string) error {
	if len(args) > 1 && args[0] == confinedCommand {
		return execConfined(args[1:])
	}
	with := func(do func(context.Context, *config, []string) error) func(context.Context, *config) error {
		return func(ctx context.Context, c *config) error { return do(ctx, c, args[1:]) }
	}
	commands := map[string]func(context.Context, *config) error{
		"run": keep, "status": printStatus, "may-stop": with(mayStop), "leave": leave, "take-over": takeOver,
		"check-servers": checkServers, "save": save, "check-archive": checkArchive, "restore": restore, "fetch": with(fetch),
		"switchover": with(switchover), "lend": lend, "settle": with(settle), "pool": pool,
		"move-in": with(moving((*move).begin)), "finish-move-in": with(moving((*move).finish)), "cancel-move-in": with(cancelMove),
		"gone": func(ctx context.Context, c *config) error { return gone(ctx, c, args[len(args)-1]) },
	}
	if len(args) == 0 || commands[args[0]] == nil {
		return fmt.Errorf("expected one of the commands %s", strings.Join(slices.Sorted(maps.Keys(commands)), ", "))
	}
	c, err := readConfig(os.Getenv(configVariable))
	if err != nil {
		return err
	}
	if c.TLS != nil {
		if _, err := os.Stat(c.inMemory(c.TLS.Certificate)); err != nil { // renewals are the supervisor's
			c.copyTLS()
		}
	}
	if err := c.useLentLibraries(); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	return commands[args[0]](ctx, c)
}

var errNoPrimary = errors.New("there is no primary")

// primaryOf returns the primary of the latest term, or nil.
func primaryOf(all []quorum.Status) (primary *quorum.Status) {
	for _, s := range all {
		if s.Role == quorum.Primary && (primary == nil || s.Term > primary.Term) {
			primary = &s
		}
	}
	return primary
}

func printStatus(ctx context.Context, c *config) error {
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "INSTANCE\tROLE\tTERM\tREADY\tVOTERS\tEND OF LOG")
	for _, s := range c.askAll(ctx) {
		end := "-"
		if s.Role == quorum.Detached {
			end = fmt.Sprintf("%d:%s", s.End.Timeline, s.End.LSN)
		}
		fmt.Fprintf(w, "%s\t%s\t%d\t%t\t%d\t%s\n", s.Self.Instance(), s.Role, s.Term, s.Ready, len(s.Voters.Members), end)
	}
	return w.Flush()
}

// askUntil returns the statuses once they are good, or when a failover would long be over.
func (c *config) askUntil(ctx context.Context, good func([]quorum.Status) bool) []quorum.Status {
	for limit := time.Now().Add(min(4*c.patience(), time.Minute)); ; {
		if all := c.askAll(ctx); good(all) || time.Now().After(limit) || !sleep.For(ctx, 2*tick) {
			return all
		}
	}
}

// checkServers fails unless the servers of all voters work. The engine sees only the supervisors.
func checkServers(ctx context.Context, c *config) error {
	_, err := c.inStep(ctx)
	return err
}

// inStep returns the primary once the servers of all voters work.
func (c *config) inStep(ctx context.Context) (*quorum.Status, error) {
	all := c.askUntil(ctx, func(all []quorum.Status) bool { return serversProblem(all) == nil })
	return primaryOf(all), serversProblem(all)
}

// primary waits out a failover.
func (c *config) primary(ctx context.Context) *quorum.Status {
	return primaryOf(c.askUntil(ctx, func(all []quorum.Status) bool { return primaryOf(all) != nil }))
}

func serversProblem(all []quorum.Status) error {
	primary := primaryOf(all)
	if primary == nil {
		return fmt.Errorf("%w: dcos service log says why", errNoPrimary)
	}
	for _, m := range primary.Voters.Members {
		switch i := slices.IndexFunc(all, func(s quorum.Status) bool { return s.Self.Instance() == m.Instance() }); {
		case i < 0:
			return fmt.Errorf("%s does not answer its peers: check its machine, its network and its disk", m.Instance())
		case all[i].Self == m && !all[i].Ready:
			return fmt.Errorf("%s (%s) is not in step: dcos service log says why", m.Instance(), all[i].Role)
		}
	}
	return nil
}

// exitGoesLast is the exit code with which may-stop agrees, but wants the other instances to go first.
const exitGoesLast = 75

var errGoesLast = errors.New("the primary is stopped after its standbys")

// mayStop succeeds if commits go on without the instance, or if waiting cannot help.
func mayStop(ctx context.Context, c *config, args []string) error {
	all := c.askUntil(ctx, func(all []quorum.Status) bool { return primaryOf(all) != nil })
	primary := primaryOf(all)
	if primary == nil { // the restart may be the cure
		return ctx.Err()
	}
	var down []string
	enough := primary.Voters.Most(func(m quorum.Member) bool {
		if m.Instance() == c.Instance {
			return false
		}
		ready := slices.ContainsFunc(all, func(s quorum.Status) bool { return s.Self == m && s.Ready })
		if !ready {
			down = append(down, m.Instance())
		}
		return ready
	})
	if !enough && down != nil {
		return fmt.Errorf("too few servers would be left to confirm commits; not in step: %s", strings.Join(down, ", "))
	}
	if slices.Contains(args, "primary-last") && primary.Self.Instance() == c.Instance && len(primary.Voters.Members) > 1 {
		return errGoesLast
	}
	return nil
}

// gone succeeds if the service works, and the instance at an address takes no part.
func gone(ctx context.Context, c *config, ip string) error {
	if s, err := c.ask(ctx, ip); err == nil && ip != "" {
		return fmt.Errorf("%s still answers its peers", s.Self.Instance())
	}
	if primaryOf(c.askAll(ctx)) == nil {
		return errNoPrimary
	}
	return nil
}

// leave returns once the others do without the instance.
func leave(ctx context.Context, c *config) error {
	if err := c.replace(leaveFile, nil); err != nil {
		return err
	}
	for sleep.For(ctx, tick) {
		p := primaryOf(c.askAll(ctx))
		if p != nil && p.Settled && !slices.ContainsFunc(p.Voters.Members, func(m quorum.Member) bool { return m.Instance() == c.Instance }) {
			return nil
		}
	}
	return fmt.Errorf("%s is still a voter: %w", c.Instance, ctx.Err())
}

// takeOver makes the instance the primary without a majority.
func takeOver(ctx context.Context, c *config) error {
	me, err := c.ask(ctx, "127.0.0.1")
	if err != nil {
		return err
	}
	for _, s := range append(c.askAll(ctx), me) {
		switch {
		case s.Role != quorum.Detached || !s.Lost:
			return fmt.Errorf("%s is %s: a take-over is only for a service that cannot elect a primary", s.Self.Instance(), s.Role)
		case s.Data == quorum.Whole && s.End.Compare(me.End) > 0:
			return fmt.Errorf("%s has more of the log: take over there", s.Self.Instance())
		}
	}
	if me.Data != quorum.Whole {
		return fmt.Errorf("%s has no usable data: restore a backup", c.Instance)
	}
	if err := c.replace(forceFile, nil); err != nil {
		return err
	}
	fmt.Fprintf(os.Stdout, "%s takes over. Commits after %s, which only the lost instances have, are given up.\n", c.Instance, me.End.LSN)
	return nil
}
