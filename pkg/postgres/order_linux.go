package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/postgres/quorum"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// order is what a command wants of the supervisor with which it shares the volume. It counts only
// while the command locks runDir, so nothing happens later for one that was stopped or killed.
type order struct {
	Wish    quorum.Wish
	Convert bool // to the image's version, when this member is promoted
}

func tryLock(dir *os.File) error {
	return syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
}

// order returns the order of a living command, and clears up after a dead one.
func (c *config) order() (o order) {
	text, err := c.root.ReadFile(orderFile)
	if err != nil {
		return o
	}
	_ = c.inDir(runDir, func(dir *os.File) error { // the next step tries again
		if tryLock(dir) != nil {
			return json.Unmarshal(text, &o)
		}
		if err := c.root.RemoveAll(rehearsalDir); err != nil {
			return err
		}
		return c.root.Remove(orderFile)
	})
	return o
}

// ordering runs a command that may give orders.
func (c *config) ordering(ctx context.Context, do func() error) error {
	return c.inDir(runDir, func(dir *os.File) error {
		for limit := time.Now().Add(c.patience()); tryLock(dir) != nil; {
			if time.Now().After(limit) || !sleep.For(ctx, tick) {
				return errors.New("a switchover or an upgrade is under way: wait for it")
			}
		}
		if err := c.give(order{}); err != nil {
			return err
		}
		return do()
	})
}

func (c *config) give(o order) error {
	text, err := json.Marshal(o)
	return errors.Join(err, c.root.RemoveAll(failureFile), c.replace(orderFile, text))
}

// handOver has the primary make way for an instance, and returns the next one once that commits.
func (c *config) handOver(ctx context.Context, from *quorum.Status, to quorum.Member, convert bool) (*quorum.Status, error) {
	address, err := c.source(from)
	if err == nil { // shortens the last checkpoint, during which clients are locked out
		_, err = queryOnce(ctx, address, "CHECKPOINT")
	}
	if err == nil {
		err = c.give(order{quorum.Wish{Term: from.Term, For: to}, convert})
	}
	if err != nil {
		return nil, err
	}
	for limit := time.Now().Add(4 * c.patience()); sleep.For(ctx, tick); {
		switch now := primaryOf(c.askAll(ctx)); {
		case now == nil:
		case now.Term > from.Term && now.Settled:
			return now, nil
		case now.Term == from.Term && time.Now().After(limit):
			return nil, fmt.Errorf("%s stays the primary: %s is not in step, or they need a restart to run this version of dcos", from.Self.Instance(), to.Instance())
		}
	}
	return nil, ctx.Err()
}

// switchover makes the named instance the primary, or else any standby.
func switchover(ctx context.Context, c *config, args []string) error {
	return c.ordering(ctx, func() error {
		name, from := strings.Join(args, " "), c.primary(ctx)
		switch {
		case from == nil:
			return errNoPrimary
		case from.Self.Instance() == name:
			return nil
		}
		all := c.askAll(ctx)
		i := slices.IndexFunc(all, func(s quorum.Status) bool {
			return s.Role == quorum.Standby && s.Ready && !s.Leaving && (name == "" || s.Self.Instance() == name)
		})
		if i < 0 {
			return fmt.Errorf("found no standby in step that is called %.64q: dcos keeper status, in a node, lists them", cmp.Or(name, "node-*"))
		}
		now, err := c.handOver(ctx, from, all[i].Self, false)
		if err != nil {
			return err
		}
		if now.Self == from.Self || name != "" && now.Self != all[i].Self {
			return fmt.Errorf("%s was elected instead of %s: try again", now.Self.Instance(), all[i].Self.Instance())
		}
		fmt.Fprintf(os.Stdout, "%s is the primary.\n", now.Self.Instance())
		return nil
	})
}
