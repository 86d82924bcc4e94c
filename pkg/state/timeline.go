package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state/cow"
)

// TableTimeline holds what has happened without a user's command.
const TableTimeline Table = 91

const (
	timelineLevel = 4
	// A shelf holds the failures, or the other rows, of one object and kind.
	maxOnShelf = 30
	// Each kind has its own room, in bytes, so that a flood of one displaces no other.
	roomOfKind    = 1 << 20
	roomOfCrashes = 4 << 20
	// maxHappeningAge is how long a row is kept after its last time.
	maxHappeningAge = 90 * 24 * time.Hour
	// repeatWithin is the longest pause between the repetitions in one row. Tasks that are lost
	// share a row only within lostWithin: a later loss has another cause.
	repeatWithin = time.Hour
	lostWithin   = 5 * time.Minute
	// maxDeaths is how many tasks a row describes.
	maxDeaths = 5
)

var timelineRows = plain[dcos.Happening]{table: TableTimeline, name: "timeline", key: func(h *dcos.Happening) string {
	return fmt.Sprintf("%s%016x", timelineShelf(h), h.Number)
}}

var timelineObject = object{
	rows: timelineRows.indexedKind(func(t *tables, h *dcos.Happening) error {
		if slices.Contains(h.Deaths, nil) {
			return fmt.Errorf("an event of %s has an empty task", h.Of)
		}
		t.timeline.add(h)
		return nil
	}),
	commands: []*command{define(580, "note-leader", (*txn).noteLeader, nil).since(timelineLevel)},
}

// NoteLeader puts on the timeline that a master has begun to lead.
type NoteLeader struct {
	Master dcos.MasterID `cbor:"1,keyasint"`
}

func (NoteLeader) isCommand() {}

func (x *txn) noteLeader(c NoteLeader) error {
	m, ok := View{x.t}.Master(c.Master)
	if !ok {
		return fmt.Errorf("%w: master %s", dcos.ErrNotFound, masterKey(c.Master))
	}
	n := chronicle{x: x}
	n.ofMaster(m, false, "took the lead")
	n.write()
	return nil
}

// Happenings yields the rows of the timeline whose Of begins with a prefix, by object. The scope
// of the view does not limit them.
func (v View) Happenings(prefix string) iter.Seq[*dcos.Happening] {
	return func(yield func(*dcos.Happening) bool) {
		timelineRows.in(v.t).Ascend(prefix, func(key string, h *dcos.Happening) bool { return strings.HasPrefix(key, prefix) && yield(h) })
	}
}

func timelineShelf(h *dcos.Happening) string {
	if h.Failure {
		return h.Of + "\x00" + string(h.Kind) + "!"
	}
	return h.Of + "\x00" + string(h.Kind) + " "
}

// timelineIndex finds the rows that have to go.
type timelineIndex struct {
	byAge cow.Set[*dcos.Happening] // by kind, oldest first
	bytes cow.Map[dcos.HappeningKind, int]
}

func newTimelineIndex() timelineIndex {
	return timelineIndex{byAge: cow.NewSet(func(a, b *dcos.Happening) bool {
		switch {
		case a.Kind != b.Kind:
			return a.Kind < b.Kind
		case a.Index != b.Index:
			return a.Index < b.Index
		case a.Failure != b.Failure:
			return b.Failure
		}
		return cmp.Or(strings.Compare(a.Of, b.Of), cmp.Compare(a.Number, b.Number)) < 0
	})}
}

func (i *timelineIndex) copy() timelineIndex { return timelineIndex{i.byAge.Copy(), i.bytes.Copy()} }

func (i *timelineIndex) add(h *dcos.Happening) {
	i.byAge.Set(h)
	i.bytes.Set(h.Kind, i.used(h.Kind)+weigh(h))
}

func (i *timelineIndex) remove(h *dcos.Happening) {
	i.byAge.Delete(h)
	i.bytes.Set(h.Kind, i.used(h.Kind)-weigh(h))
}

func (i *timelineIndex) used(kind dcos.HappeningKind) int {
	n, _ := i.bytes.Get(kind)
	return n
}

// oldest returns nil if there is no row of that kind.
func (i *timelineIndex) oldest(kind dcos.HappeningKind) (found *dcos.Happening) {
	i.byAge.Ascend(&dcos.Happening{Kind: kind}, func(h *dcos.Happening) bool {
		if h.Kind == kind {
			found = h
		}
		return false
	})
	return found
}

// weigh returns roughly the bytes of a row in a snapshot.
func weigh(h *dcos.Happening) int {
	const numbers = 64
	n := numbers + len(h.Of) + len(h.Host) + len(h.Like) + len(h.Text)
	for _, d := range h.Deaths {
		n += numbers + len(d.Task) + len(d.Node) + len(d.Host) + len(d.Reason) + len(d.Message) + d.Remains.Bytes()
	}
	return n
}

// chronicle collects the happenings of one entry, so that a row is written once however often it repeats.
type chronicle struct {
	x     *txn
	rows  []*dcos.Happening
	alike map[likeness]*dcos.Happening
}

type likeness struct {
	kind     dcos.HappeningKind
	of, like string
}

func (n *chronicle) add(h *dcos.Happening) {
	t := n.x.t
	h.Count, h.First, h.Last, h.Index, h.Text = 1, t.time, t.time, t.index, shorten(h.Text, dcos.MaxMessage)
	if h.Like != "" {
		key := likeness{h.Kind, h.Of, h.Like}
		if earlier := n.alike[key]; earlier != nil {
			continueRow(h, earlier)
			*earlier = *h
			return
		}
		if n.alike == nil {
			n.alike = map[likeness]*dcos.Happening{}
		}
		n.alike[key] = h
	}
	n.rows = append(n.rows, h)
}

// continueRow makes h take the place of an earlier row. The first death stays, because it often
// tells the cause of the others. Of lost tasks there is little to tell, and many are lost at once.
func continueRow(h, earlier *dcos.Happening) {
	h.Number, h.First, h.Count = earlier.Number, earlier.First, earlier.Count+h.Count
	most := maxDeaths
	if silent(h.Kind) {
		most = 2
	}
	if h.Deaths = slices.Concat(earlier.Deaths, h.Deaths); len(h.Deaths) > most {
		h.Deaths = slices.Delete(h.Deaths, 1, 1+len(h.Deaths)-most)
	}
}

func silent(kind dcos.HappeningKind) bool {
	return kind == dcos.HappenedTaskLost || kind == dcos.HappenedUnreachable
}

func (n *chronicle) write() {
	for _, h := range n.rows {
		n.x.putHappening(h)
	}
}

func (x *txn) putHappening(h *dcos.Happening) {
	within, room := repeatWithin, roomOfKind
	if silent(h.Kind) {
		within = lostWithin
	} else if h.Kind == dcos.HappenedCrash {
		room = roomOfCrashes
	}
	var same, oldest *dcos.Happening
	held := 0
	for o := range (View{x.t}).Happenings(timelineShelf(h)) {
		held, h.Number = held+1, o.Number+1
		if h.Like != "" && o.Like == h.Like && h.Last.Sub(o.Last) <= within {
			same = o
		}
		if oldest == nil || o.Index < oldest.Index {
			oldest = o
		}
	}
	if same != nil {
		continueRow(h, same)
		x.t.timeline.remove(same)
	} else if held >= maxOnShelf {
		x.removeHappening(oldest)
	}
	timelineRows.put(x, h)
	x.t.timeline.add(h)
	for x.t.timeline.used(h.Kind) > room {
		x.removeHappening(x.t.timeline.oldest(h.Kind))
	}
}

func (x *txn) removeHappening(h *dcos.Happening) {
	timelineRows.remove(x, timelineRows.key(h))
	x.t.timeline.remove(h)
}

// expireHappenings removes old rows with the first entry of each hour.
func (x *txn) expireHappenings(before dcos.Time) {
	const hour = dcos.Time(time.Hour / time.Millisecond)
	if before/hour == x.t.time/hour {
		return
	}
	for _, kind := range dcos.HappeningKinds() {
		for h := x.t.timeline.oldest(kind); h != nil && x.t.time.Sub(h.Last) > maxHappeningAge; h = x.t.timeline.oldest(kind) {
			x.removeHappening(h)
		}
	}
}
