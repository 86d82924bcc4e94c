package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/postgres/quorum"
	"github.com/dcos-go/dcos/pkg/postgres/wal"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// upgrade brings the service to the image's major version, whether later or earlier.
// It rehearses on a copy, and then has this instance elected to convert its data.
func (c *config) upgrade(ctx context.Context, rehearseOnly bool) error {
	want, err := imageMajor(ctx)
	if err != nil {
		return err
	}
	primary, err := c.inStep(ctx)
	if err != nil || primary.Layout.Major == want {
		return err
	}
	if err := c.rehearse(ctx, primary, want); err != nil {
		return fmt.Errorf("the rehearsal has failed, and PostgreSQL %d is still serving: %w", primary.Layout.Major, err)
	} else if rehearseOnly {
		return nil
	}
	if err := c.flushArchive(ctx); err != nil {
		return fmt.Errorf("the log does not reach the backups, so the upgrade has not begun: %w", err)
	}
	if primary, err = c.inStep(ctx); err != nil {
		return err
	}
	me, err := c.ask(ctx, c.Hosts[c.Instance])
	if err != nil {
		return err
	}
	if primary, err = c.handOver(ctx, primary, me.Self, true); err != nil {
		return err
	}
	if primary.Layout.Major != want {
		why, _ := c.root.ReadFile(failureFile)
		return fmt.Errorf("PostgreSQL %d is still serving: %s", primary.Layout.Major, cmp.Or(string(why), "the conversion was interrupted, so try again"))
	}
	fmt.Fprintf(os.Stdout, "PostgreSQL %d is now serving.\n", want)
	address, err := c.source(primary)
	if err == nil { // the planner's statistics are not all carried over
		_, err = inEachDatabase(ctx, address, "ANALYZE")
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	_ = checkArchive(ctx, c) // asks for a backup; its own plan tries again, and reports failures
	return err
}

func (c *config) flushArchive(ctx context.Context) error {
	s, err := c.saver(ctx)
	if err == nil {
		_, err = s.flush(ctx)
	} else if errors.Is(err, errNoStore) {
		return nil
	}
	return err
}

// spareMiB is the room for an empty data directory and the first segments of log.
const spareMiB = 128

// checkRoom keeps a conversion from filling the volume of a running server.
func (c *config) checkRoom(back bool) error {
	data := c.sizeMiB(dataDir) - c.sizeMiB(walPath(""))
	more := data + spareMiB
	if back { // a dump shares no files with the copy, and writes log
		more += data + min(data, c.VolumeMiB/8)
	}
	if need := c.sizeMiB(".") + more; need > c.VolumeMiB {
		return fmt.Errorf("it needs volumes of %d MiB, and they have %d: raise nodes.disk", need, c.VolumeMiB)
	}
	var disk syscall.Statfs_t
	if syscall.Statfs(c.Volume, &disk) == nil && disk.Bavail*uint64(disk.Bsize)>>20 < uint64(more) {
		return fmt.Errorf("it needs %d MiB, which the disk of %s does not have: make room there", more, c.Instance)
	}
	return nil
}

// rehearse converts a copy of the primary's data, compares all rows, and throws it away.
func (c *config) rehearse(ctx context.Context, primary *quorum.Status, want int) error {
	return (&server{config: c}).beside(rehearsalDir, func(old *server) error {
		if err := c.checkRoom(want < primary.Layout.Major); err != nil {
			return err
		}
		began := time.Now()
		if err := old.copyPrimary(ctx, primary, dataDir); err != nil {
			return err
		}
		copied := time.Now()
		err := old.beside(newDir, func(next *server) error { return old.convert(ctx, next, true) })
		if err == nil {
			fmt.Fprintf(os.Stdout, "The rehearsal has brought all rows to PostgreSQL %d. A copy took %s, converting and comparing %s.\n",
				want, copied.Sub(began).Round(time.Second), time.Since(copied).Round(time.Second))
		}
		return err
	})
}

// convertIfOrdered converts the data of a server that has just begun its timeline. No standby has
// any of that yet, so the converted data can take its place on the same timeline.
func (s *server) convertIfOrdered(ctx context.Context, me *quorum.Status, l wal.Lineage) error {
	if !s.order().Convert || s.tool("postgres") == "postgres" || s.has(failureFile) {
		return nil
	}
	s.log.Info("the data is converted to the version of the image")
	ordered, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { // until the conversion or its order ends
		for sleep.For(ordered, tick) && s.order().Convert {
		}
		cancel()
	}()
	s.finish()
	err := s.beside(newDir, func(next *server) error {
		if err := s.convert(ordered, next, false); err != nil {
			return err
		}
		if err := s.passLogOn(ordered, next, l); err != nil {
			return err
		}
		return s.takeData(next)
	})
	reapServers()
	if err != nil {
		return errors.Join(err, s.replace(failureFile, []byte(err.Error())))
	}
	return s.startAs(ctx, mode{voters: &me.Voters})
}

// passLogOn makes the log of converted data go on after this server's, so that positions stay
// comparable and archived files keep their order. The gap between them stops a restore.
func (s *server) passLogOn(ctx context.Context, next *server, l wal.Lineage) error {
	end, err := s.end(ctx, wal.Position{})
	if err != nil {
		return err
	}
	if _, err := run(ctx, "pg_resetwal", "-l", wal.SegmentName(l.Tip(), end.LSN+2*wal.SegmentSize), next.path(dataDir)); err != nil {
		return err
	}
	if err := next.setLineage(dataDir, l, l.Tip()); err != nil {
		return err
	}
	return next.startAs(ctx, mode{alone: true}) // without a run, a log that was reset allows no recovery
}

// reapServers reaps the servers that pg_upgrade has left to the container's first process. No other may be running.
func reapServers() {
	all, _ := filepath.Glob("/proc/[0-9]*")
	for _, p := range all {
		if name, _ := os.ReadFile(p + "/comm"); string(name) == "postgres\n" {
			pid, _ := strconv.Atoi(filepath.Base(p))
			_, _ = syscall.Wait4(pid, nil, syscall.WNOHANG, nil) // fails for the children of others
		}
	}
}
