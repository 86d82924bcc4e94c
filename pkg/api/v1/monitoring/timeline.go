package monitoring

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// A storm is the same thing happening to at least stormObjects objects within stormSpan.
const (
	stormObjects = 10
	stormSpan    = 5 * time.Minute
)

// moment is a row of the timeline: a user's change, a happening, or the newest one of a storm.
type moment struct {
	index  dcos.Index
	change *state.AuditRow
	what   *dcos.Happening
	storm  []*dcos.Happening // newest first
}

// key sorts newest first. Of one entry, the effects are newer than the change.
func (m moment) key() string {
	if a := m.change; a != nil {
		return fmt.Sprintf("%016x %s %s %s", math.MaxUint64-uint64(m.index), a.Subject, a.Principal, a.Act)
	}
	return fmt.Sprintf("%016x !%s %s %016x %t", math.MaxUint64-uint64(m.index), m.what.Of, m.what.Kind, math.MaxUint64-m.what.Number, m.what.Failure)
}

// timelineQuery chooses rows.
type timelineQuery struct {
	witness
	object string
	show   string
	since  dcos.Time
	// from and to bound the index; 0 means no bound.
	from, to dcos.Index
	// apart lists the rows of storms one by one.
	apart bool
}

func eventsDoc() api.Doc {
	doc := endpoint.Lists[client.Event]("List the timeline, newest first",
		endpoint.TextParam("show", "changes (the default: who changed what), failures, or all."),
		endpoint.TextParam("object", "Only the events of this app, service, job, group, task or node, and of what belongs to it."),
		endpoint.TextParam("since", "Only the events from this time on, such as -8h."))
	doc.Details = "It has what the user's grants for read on `/cluster`, `/nodes`, `/apps` and `/secrets` cover. Lines of logs need `/logs=read`."
	return doc
}

func parseTimelineQuery(r *http.Request, show string) (q timelineQuery, err error) {
	params := r.URL.Query()
	q.object, q.show = params.Get("object"), cmp.Or(params.Get("show"), show)
	q.apart = q.object != "" || params.Get("filter") != ""
	if q.witness, err = witnessOf(api.PrincipalOf(r.Context())); err != nil {
		return q, err
	}
	if !slices.Contains([]string{client.ShowChanges, client.ShowFailures, client.ShowAll}, q.show) {
		return q, fmt.Errorf("%w: show=%.40q, expected changes, failures or all", dcos.ErrInvalid, q.show)
	}
	return q, nil
}

// toldMoment is a moment with its event, as far as filters need it.
type toldMoment struct {
	client.Event
	moment
}

var eventColumns = map[string]api.Column[toldMoment]{
	"topic": endpoint.Text(func(m toldMoment) string { return m.Topic }),
	"key":   endpoint.Text(func(m toldMoment) string { return m.Key }),
	"by":    endpoint.Text(func(m toldMoment) string { return m.By }),
	"time":  endpoint.Text(func(m toldMoment) string { return m.Time }),
	"text":  endpoint.Text(func(m toldMoment) string { return m.Text }),
	"kind":  endpoint.Text(func(m toldMoment) string { return m.Kind }),
}

// events lists the timeline.
func (s *server) events(w http.ResponseWriter, r *http.Request) error {
	params := r.URL.Query()
	q, err := parseTimelineQuery(r, client.ShowChanges)
	if since := params.Get("since"); err == nil && since != "" {
		q.since, err = api.ParseMoment(since, s.State.Time())
	}
	if err != nil {
		return err
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	rows := afterLostCursor(q.moments(v), params)
	list, err := api.Page(params, v.Index(), rows, moment.key, func(m moment) toldMoment { return q.tell(v, m) }, eventColumns)
	if err != nil {
		return err
	}
	out := client.List[client.Event]{Items: make([]client.Event, len(list.Items)), Total: list.Total, Cursor: list.Cursor, Index: list.Index}
	for i, m := range list.Items {
		out.Items[i] = q.inFull(v, m)
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// afterLostCursor lets a list go on although the row of its cursor has happened again, and has
// moved to the top. It then takes the cursor out of params.
func afterLostCursor(rows []moment, params url.Values) []moment {
	at, found := slices.BinarySearchFunc(rows, params.Get("cursor"), func(m moment, key string) int { return strings.Compare(m.key(), key) })
	if found || params.Get("sort") != "" || !strings.Contains(params.Get("cursor"), " !") {
		return rows
	}
	params.Del("cursor")
	return rows[at:]
}

// moments returns the chosen rows in the order of their keys.
func (q *timelineQuery) moments(v state.View) []moment {
	var rows []moment
	about := q.resolve(v, q.object)
	wanted := func(i dcos.Index, at dcos.Time) bool { return at >= q.since && i >= q.from && (q.to == 0 || i <= q.to) }
	returns := map[dcos.Index]bool{} // the audit has them too, without the reason
	for _, prefix := range q.prefixes() {
		for h := range v.Happenings(prefix) {
			if q.show == client.ShowChanges {
				break
			}
			if !wanted(h.Index, h.Last) || q.show == client.ShowFailures && !h.Failure || !q.seesHappening(h) {
				continue
			}
			if h = about.partOf(h); h == nil || h.Last < q.since {
				continue
			}
			if rows = append(rows, moment{index: h.Index, what: h}); h.Kind == dcos.HappenedRollback {
				returns[h.Index] = true
			}
		}
	}
	for a := range v.Audit() {
		if q.show != client.ShowFailures && wanted(a.Index, a.Time) && q.seesChange(v, a) && about.has(v, a) && (a.Act != "return-deployment" || !returns[a.Index]) {
			rows = append(rows, moment{index: a.Index, change: a})
		}
	}
	slices.SortFunc(rows, newestFirst)
	if q.apart {
		return rows
	}
	return foldStorms(rows)
}

// newestFirst compares keys, mostly without making them.
func newestFirst(a, b moment) int {
	switch {
	case a.index != b.index:
		return cmp.Compare(b.index, a.index)
	case a.what != nil && b.what != nil && a.what.Of != b.what.Of:
		return strings.Compare(a.what.Of, b.what.Of)
	}
	return strings.Compare(a.key(), b.key())
}

// foldStorms replaces the rows of each storm by one.
func foldStorms(rows []moment) []moment {
	type sort struct {
		kind    dcos.HappeningKind
		failure bool
	}
	newest, head := map[sort]int{}, make([]int, len(rows)) // both point into rows
	for i, m := range rows {
		if head[i] = i; m.what == nil {
			continue
		}
		of := sort{m.what.Kind, m.what.Failure}
		if at, ok := newest[of]; ok && rows[at].what.Last.Sub(m.what.Last) <= stormSpan {
			head[i] = at
		}
		newest[of] = head[i]
		rows[head[i]].storm = append(rows[head[i]].storm, m.what)
	}
	out := make([]moment, 0, len(rows))
	for i := range rows {
		if m := &rows[i]; len(m.storm) < stormObjects || len(objectsIn(m.storm)) < stormObjects {
			m.storm = nil
		}
		if head[i] == i || rows[head[i]].storm == nil {
			out = append(out, rows[i])
		}
	}
	return out
}

// objectsIn returns the names of the different objects.
func objectsIn(all []*dcos.Happening) (names []string) {
	seen := map[string]bool{}
	for _, h := range all {
		if !seen[h.Of] {
			seen[h.Of], names = true, append(names, cmp.Or(h.Host, h.Of))
		}
	}
	return names
}

// topicEvents is the topic of the timeline. It has no snapshot: the list is for the past.
const topicEvents = "events"

// noteEvent marks the timeline as changed.
func (st *stream) noteEvent(at dcos.Index, ch *state.Change) {
	if !st.topics[topicEvents] || st.dirty[rowKey{topic: topicEvents}] {
		return
	}
	a, _ := ch.New.(*state.AuditRow)
	h, _ := ch.New.(*dcos.Happening)
	if a != nil && st.timeline.seesChange(st.view, a) || h != nil && st.timeline.seesHappening(h) {
		st.timeline.from = at
		st.touch(topicEvents, "")
	}
}

// sendEvents sends what noteEvent has seen, oldest first.
func (st *stream) sendEvents(id string) error {
	q := &st.timeline
	q.to = st.index
	for _, m := range slices.Backward(q.moments(st.view)) {
		row := q.inFull(st.view, q.tell(st.view, m))
		if err := st.frame("upsert", topicEvents, row.Key, row, ""); err != nil {
			return err
		}
	}
	if id == "" {
		return nil
	}
	return st.send("ping", "", nil, id)
}
