package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/facts"
	"github.com/dcos-go/dcos/pkg/state"
)

// rentedRoute is where a master passes on to the leader what a rented machine has told it.
const rentedRoute = "/dcos/v1/internal/rented"

// machineNews is what a rented machine has told a master. One of the fields is set.
type machineNews struct {
	Join   *state.JoinRental   `json:",omitempty"`
	Note   *state.NoteRental   `json:",omitempty"`
	Notice *state.NoticeRental `json:",omitempty"`
	Drain  *state.DrainNode    `json:",omitempty"` // a notice for a machine that no pool has rented
}

// tellLeader makes the leader record news.
func (m *master) tellLeader(ctx context.Context, news machineNews) error {
	if !m.Leads() {
		return m.callLeader(ctx, http.MethodPost, rentedRoute, news)
	}
	return m.record(ctx, news)
}

func (m *master) record(ctx context.Context, news machineNews) error {
	switch {
	case news.Join != nil:
		return m.propose(ctx, *news.Join)
	case news.Note != nil:
		return m.propose(ctx, *news.Note)
	case news.Notice != nil:
		return m.propose(ctx, *news.Notice)
	case news.Drain != nil:
		return m.propose(ctx, *news.Drain)
	}
	return fmt.Errorf("%w: there is no news of a machine", dcos.ErrInvalid)
}

// takeNews answers rentedRoute.
func (m *master) takeNews(r *http.Request) (any, error) {
	var news machineNews
	if err := readFromMaster(r, "speak for rented machines", &news); err != nil {
		return nil, err
	}
	return struct{}{}, m.record(r.Context(), news)
}

// claim gives a rental to the machine that has shown its token.
func (m *master) claim(ctx context.Context, rental string, id dcos.Identity, req auth.JoinRequest) error {
	if err := m.checkAddress(id, req); err != nil {
		return err
	}
	node, _ := id.Node()
	return m.tellLeader(ctx, machineNews{Join: &state.JoinRental{ID: rental, Node: node}})
}

// noteRental records how far the machine of a rental has come. r may be nil.
func (m *master) noteRental(ctx context.Context, r *dcos.Rental, words string) {
	if r == nil || r.Progress == words {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, bootAnswerTime)
	defer cancel()
	if err := m.tellLeader(ctx, machineNews{Note: &state.NoteRental{ID: r.ID, Words: words}}); err != nil {
		m.log.Warn("cannot record the progress of a machine", "pool", r.Pool, "machine", r.ID, "progress", words, "err", err)
	}
}

// maxNotice bounds how far ahead the end of a machine can be announced.
const maxNotice = time.Hour

// notice drains the node of an agent whose cloud takes the machine back.
func (m *master) notice(ctx context.Context, id dcos.Identity, millis int64) error {
	v, now := m.raft.View(), dcos.TimeOf(time.Now())
	at := now + dcos.Time(min(max(millis, 0), maxNotice.Milliseconds()))
	node, _ := id.Node()
	if r, ok := v.RentalOfNode(node); ok {
		return m.tellLeader(ctx, machineNews{Notice: &state.NoticeRental{ID: r.ID, At: at}})
	}
	drain := state.DrainNode{Node: node, Deadline: max(now, at.Add(-state.NoticeMargin)), Why: "its cloud takes the machine back"}
	if n, ok := v.Node(node); ok && n.Drain != nil {
		if n.Drain.Deadline != 0 && n.Drain.Deadline <= drain.Deadline {
			return nil
		}
		drain.Remove, drain.Kill, drain.MaxGraceMillis = n.Drain.Remove, n.Drain.Kill, n.Drain.MaxGraceMillis
	}
	return m.tellLeader(ctx, machineNews{Drain: &drain})
}

// noticeInterval is how often an agent asks its cloud for a notice, which may come only 30 s ahead.
const noticeInterval = time.Second

// watchNotices passes the cloud's notice on to the masters, until one has taken it.
func (a *localAgent) watchNotices(ctx context.Context) error {
	cloud, url, _ := a.c.NoticeService()
	tick := time.NewTicker(noticeInterval)
	defer tick.Stop()
	var at time.Time
	for failed := false; ; {
		var err error
		if at.IsZero() {
			at, err = facts.SpotNotice(ctx, cloud, url)
		}
		if !at.IsZero() {
			if err = a.sendNotice(ctx, at); err == nil {
				a.log.Warn("the cloud takes this machine back, so it is drained", "at", at)
				<-ctx.Done()
				return nil
			}
		}
		if err != nil && !failed && ctx.Err() == nil {
			a.log.Warn("cannot follow the cloud's notices, still trying", "spot_notices", a.c.SpotNotices, "err", err)
		}
		failed = err != nil
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// sendNotice tells all masters at once, since there is no time to wait for a dead one.
func (a *localAgent) sendNotice(ctx context.Context, at time.Time) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	masters := a.knownMasters()
	if a.master != nil {
		masters = append(masters, a.master.peer)
	}
	masters = slices.Compact(slices.Sorted(slices.Values(masters)))
	answers := make(chan error, len(masters))
	for _, addr := range masters {
		go func() { answers <- auth.Notice(ctx, addr, a.files.renewer.Credentials(), time.Until(at)) }() // ends with ctx
	}
	all := fmt.Errorf("%w: no master has taken the notice", dcos.ErrUnavailable)
	for range masters {
		err := <-answers
		if err == nil {
			return nil
		}
		all = errors.Join(all, err)
	}
	return all
}
