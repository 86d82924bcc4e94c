package postgres

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/backup"
	"github.com/dcos-go/dcos/pkg/postgres/quorum"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// tick is how often a supervisor looks at its server and its peers.
const tick = 500 * time.Millisecond

type supervisor struct {
	*config
	server *server
	board  *board
	node   *quorum.Node
	stored quorum.State
	failed int // actions in a row
}

// keep runs the instance until ctx ends. It outlasts failures of the server, since nobody could
// start it again while the masters are away.
func keep(ctx context.Context, c *config) error {
	// The port also keeps a second supervisor off the volume.
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address("", c.KeeperPort))
	if err != nil {
		return err
	}
	defer listener.Close()
	k := &supervisor{config: c, server: &server{config: c, sql: c.session()}, board: &board{config: c, seen: map[string]sighting{}}}
	web := &http.Server{Handler: k.board, ReadHeaderTimeout: time.Minute, ReadTimeout: time.Minute, WriteTimeout: time.Minute, MaxHeaderBytes: 4096}
	go func() { _ = web.Serve(listener) }() // until the listener is closed
	defer k.server.kill()
	if gap := landlockGap(landlockRights()); backupMounts() != nil && gap != "" {
		fmt.Fprintln(os.Stdout, "warning: "+gap+": give this service an entry of host_paths of its own")
	}
	if err := k.open(ctx); err != nil {
		return err
	}
	// Clients are sent here only while the peers are heard, so that goes on during the last checkpoint.
	background, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	for name := range c.Hosts {
		if name != c.Instance {
			wg.Go(func() { k.board.poll(background, name) })
		}
	}
	go k.board.watchDisk(ctx) // until ctx ends; a hung disk must not hold up the exit
	series, err := backup.Saving()
	if k.board.setTrouble(err); series != nil {
		go k.board.archive(ctx, series) // until ctx ends; a hung mount must not hold up the exit
	}
	for wait := tick; sleep.For(ctx, wait); {
		wait = k.step(ctx)
	}
	k.shutDown(background)
	return nil
}

// open reads the member's state, or makes a new member.
func (k *supervisor) open(ctx context.Context) error {
	if err := errors.Join(k.root.MkdirAll(runDir, 0o700), k.root.RemoveAll(forceFile), k.writeSourceLogin()); err != nil {
		return err
	}
	if err := k.server.check(ctx); err != nil {
		return err
	}
	text, err := k.root.ReadFile(stateFile)
	switch {
	case err == nil:
		err = json.Unmarshal(text, &k.stored)
	case errors.Is(err, fs.ErrNotExist):
		err = k.create(ctx)
	}
	if err != nil {
		return fmt.Errorf("set up %s: %w", k.Instance, err)
	}
	k.node, k.server.self = quorum.New(k.stored, k.patience()), k.stored.Self
	if k.stored.Data == quorum.Whole { // what a conversion or a swap has left
		return k.root.RemoveAll(newDir)
	}
	return nil
}

func (k *supervisor) create(ctx context.Context) error {
	s := quorum.State{Self: quorum.Member(k.Instance + "_" + strings.ToLower(rand.Text()[:10]))}
	if !k.First || slices.ContainsFunc(k.askAll(ctx), func(p quorum.Status) bool { return p.Database != "" }) {
		return k.store(s)
	}
	if !k.has(dataDir) {
		if err := k.root.RemoveAll(newDir); err != nil {
			return err
		}
		if err := k.initdb(ctx, newDir); err != nil {
			return err
		}
		if err := k.adopt(); err != nil {
			return err
		}
	}
	l, err := k.lineage(dataDir)
	if err != nil {
		return err
	}
	s.Database, s.Data, s.Term, s.Voters.Members = rand.Text(), quorum.Whole, l.Tip(), []quorum.Member{s.Self}
	return k.store(s)
}

func (k *supervisor) store(s quorum.State) error {
	if reflect.DeepEqual(s, k.stored) {
		return nil
	}
	text, err := json.Marshal(s)
	if err == nil {
		err = k.replace(stateFile, text)
	}
	if err == nil {
		k.stored = s
	}
	return err
}

// step does the next thing, and returns how long to wait afterwards.
func (k *supervisor) step(ctx context.Context) time.Duration {
	k.server.renew()
	k.node.Leaving, k.node.Wish = k.has(leaveFile), k.order().Wish
	if k.root.Remove(forceFile) == nil && k.node.TakeOver() {
		k.log.Warn("the operator has made this instance the only voter")
	}
	seen, lost := k.server.observe(ctx, k.node.Role), k.node.Lost
	a := k.node.Step(time.Now(), seen, k.board.peers())
	if err := k.store(k.node.State); err != nil {
		k.log.Error("the instance takes no part until it can write to its volume", "why", err)
		k.server.kill()
		k.node = quorum.New(k.stored, k.patience())
		k.board.publish(k.node.Status)
		return k.patience()
	}
	me := k.node.Status
	k.board.publish(me)
	if me.Lost && !lost {
		k.log.Info("no primary is in reach; an election needs most voters", "voters", me.Voters.Members)
	}
	if a.Verb == quorum.Wait {
		return tick
	}
	k.log.Info("keeper: "+string(a.Verb), "term", me.Term, "why", a.Why)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { // until the action ends
		for sleep.For(ctx, tick) {
			if me.Pointless(a, k.board.peers()) {
				cancel()
			}
		}
	}()
	r, err := k.server.do(ctx, a, &me)
	k.node.Done(time.Now(), a, r)
	if err == nil {
		if a.Verb != quorum.Detach {
			k.failed = 0
		}
		return 0
	}
	k.log.Warn("keeper: "+string(a.Verb)+" has failed", "why", err)
	if k.store(k.node.State) == nil {
		k.board.publish(k.node.Status)
	}
	k.failed++ // a promotion uses up a term each time, and a copy burdens the primary
	return backoff.Delay(2*tick, 64*tick, k.failed)
}

// shutDown lets a primary send its whole log, and tells the standbys not to wait for it.
func (k *supervisor) shutDown(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_, _ = k.server.sql.query(limited, "CHECKPOINT") // only shortens the one during which clients are locked out
	k.server.yield()
	if k.node.Role == quorum.Primary {
		k.node.Resign()
		k.board.publish(k.node.Status)
		sleep.For(ctx, 3*tick)
	}
}
