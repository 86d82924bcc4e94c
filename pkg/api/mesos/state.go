package mesos

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"net/http"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
)

type (
	// master is the document of /state.
	master struct {
		Version      string      `json:"version"`
		ID           string      `json:"id"`
		PID          string      `json:"pid"`
		Hostname     string      `json:"hostname"`
		Cluster      string      `json:"cluster"`
		StartTime    float64     `json:"start_time"`
		Leader       string      `json:"leader"`
		LeaderInfo   *leaderInfo `json:"leader_info,omitempty"`
		Activated    int         `json:"activated_slaves"`
		Deactivated  int         `json:"deactivated_slaves"`
		Unreachable  int         `json:"unreachable_slaves"`
		Capabilities []string    `json:"capabilities"`
		Slaves       []slave     `json:"slaves"`
		Recovered    []slave     `json:"recovered_slaves"`
		frameworks
		Orphans []task `json:"orphan_tasks"`
	}
	leaderInfo struct {
		ID       string `json:"id"`
		PID      string `json:"pid"`
		Port     uint32 `json:"port"`
		Hostname string `json:"hostname"`
	}
	// frameworks is the document of /frameworks.
	frameworks struct {
		Frameworks   []frameworkState `json:"frameworks"`
		Completed    []frameworkState `json:"completed_frameworks"`
		Unregistered []frameworkState `json:"unregistered_frameworks"`
	}
	// frameworkState is a framework with its long lists, which writeLists inserts.
	frameworkState struct {
		frameworkSummary
		User         string            `json:"user"`
		Principal    string            `json:"principal,omitempty"`
		Failover     float64           `json:"failover_timeout"`
		Checkpoint   bool              `json:"checkpoint"`
		Registered   float64           `json:"registered_time"`
		Reregistered float64           `json:"reregistered_time,omitempty"`
		Unregistered float64           `json:"unregistered_time"`
		Labels       []json.RawMessage `json:"labels,omitempty"`
		Resources    resources         `json:"resources"`
		Tasks        [0]task           `json:"tasks"`
		Unreachable  [0]task           `json:"unreachable_tasks"`
		Completed    [0]task           `json:"completed_tasks"`
		Offers       [0]offerState     `json:"offers"`
		Executors    [0]executorState  `json:"executors"`
	}
	// fullSlave is an agent in /slaves.
	fullSlave struct {
		slave
		ReservedFull   map[string][]json.RawMessage `json:"reserved_resources_full"`
		UnreservedFull []json.RawMessage            `json:"unreserved_resources_full"`
		UsedFull       []json.RawMessage            `json:"used_resources_full"`
		OfferedFull    []json.RawMessage            `json:"offered_resources_full"`
	}
)

// state handles GET /state. It returns everything, so clients need permission
// to read everything.
func (s *server) state(w http.ResponseWriter, r *http.Request) error {
	c, err := s.scene(w, r)
	if err != nil {
		return err
	}
	sum := s.summaryOf(c)
	doc := master{
		Version: config.Version, Hostname: sum.Hostname, Cluster: sum.Cluster, StartTime: seconds(s.started), Capabilities: []string{},
		Slaves: sum.Slaves, Recovered: []slave{}, frameworks: c.frameworksOf(sum, ""), Orphans: []task{},
	}
	if info := s.masterInfo(c); info != nil {
		doc.ID, doc.PID, doc.Leader = fmt.Sprint(c.leader.ID), info.GetPid(), info.GetPid()
		doc.LeaderInfo = &leaderInfo{doc.ID, info.GetPid(), info.GetPort(), info.GetHostname()}
		for _, one := range info.Capabilities {
			doc.Capabilities = append(doc.Capabilities, one.GetType().String())
		}
	}
	for n := range c.Nodes() {
		switch {
		case n.State == dcos.NodeLost:
			doc.Unreachable++
		case n.Schedulable():
			doc.Activated++
		default:
			doc.Deactivated++
		}
	}
	return writeLists(w, doc, c.listsOf(doc.frameworks))
}

func (s *server) frameworks(w http.ResponseWriter, r *http.Request) error {
	c, err := s.scene(w, r)
	if err != nil {
		return err
	}
	doc := c.frameworksOf(s.summaryOf(c), r.URL.Query().Get("framework_id"))
	return writeLists(w, doc, c.listsOf(doc))
}

func (s *server) slaves(w http.ResponseWriter, r *http.Request) error {
	c, err := s.scene(w, r)
	if err != nil {
		return err
	}
	id, all := cmp.Or(r.PathValue("id"), r.URL.Query().Get("slave_id")), s.summaryOf(c).Slaves
	doc := struct {
		Slaves    [0]fullSlave `json:"slaves"`
		Recovered [0]slave     `json:"recovered_slaves"`
	}{}
	return writeLists(w, doc, []longList{{"slaves", func(yield func(any) bool) {
		for _, one := range all {
			if (id == "" || one.ID == id) && !yield(c.fullSlave(one)) {
				return
			}
		}
	}}})
}

func (c *scene) fullSlave(short slave) fullSlave {
	n, _ := c.Node(dcos.NodeID(short.ID)) // the summary is that of this scene
	use, format := useOf(c.View, n), convert.Endpoint("")
	out := fullSlave{
		slave: short, ReservedFull: map[string][]json.RawMessage{}, UnreservedFull: rawList(convert.Set(use.unreserved, format)),
		UsedFull: rawList(convert.Set(use.used, format)), OfferedFull: rawList(convert.Resources(c.offers.of(n.ID), format)),
	}
	for role, portions := range use.byRole() {
		out.ReservedFull[role] = rawList(convert.Resources(portions, format))
	}
	return out
}

// frameworksOf returns the framework with an id, or all for "".
func (c *scene) frameworksOf(sum *summary, id string) frameworks {
	out := frameworks{Frameworks: []frameworkState{}, Completed: []frameworkState{}, Unregistered: []frameworkState{}}
	for _, f := range sum.Frameworks {
		if id == "" || id == f.ID {
			out.Frameworks = append(out.Frameworks, c.frameworkState(f))
		}
	}
	for f := range c.Frameworks() {
		if f.Removed() && (id == "" || id == string(f.ID)) {
			out.Completed = append(out.Completed, c.frameworkState(c.frameworkSummary(f, nil)))
		}
	}
	return out
}

func (c *scene) frameworkState(short frameworkSummary) frameworkState {
	f := short.row
	if f == nil {
		return frameworkState{frameworkSummary: short, User: "root", Checkpoint: true, Registered: seconds(c.cluster.CreatedAt), Resources: short.Used}
	}
	return frameworkState{
		frameworkSummary: short, User: f.User, Principal: f.Principal, Failover: float64(f.FailoverMillis) / 1000, Checkpoint: f.Checkpoint,
		Registered: seconds(f.CreatedAt), Reregistered: seconds(resubscribed(f)), Unregistered: seconds(f.RemovedAt),
		Labels: rawList(convert.FrameworkInfo(f).GetLabels().GetLabels()), Resources: resourcesOf(c.FrameworkUse(f.ID).Holds.Plus(c.offers.to(f.ID).sum)),
	}
}

// resubscribed returns when a framework last subscribed, or 0 if it has done so only once.
func resubscribed(f *dcos.Framework) dcos.Time {
	if f.SubscribedAt == f.CreatedAt {
		return 0
	}
	return f.SubscribedAt
}

// longList holds the rows of a list that is empty in its document.
type longList struct {
	name string
	rows iter.Seq[any]
}

// listsOf returns the lists of frameworks in the order of their document.
func (c *scene) listsOf(doc frameworks) (out []longList) {
	for _, group := range [...][]frameworkState{doc.Frameworks, doc.Completed} {
		for _, f := range group {
			for _, name := range taskLists {
				rows := tasksOf(c.View, name, f.ID)
				if f.row != nil {
					rows = c.frameworkTaskStates(f.row, name)
				}
				out = append(out, longList{name, rows})
			}
			out = append(out, longList{"offers", c.offerStates(dcos.FrameworkID(f.ID))}, longList{"executors", c.executorStates(dcos.FrameworkID(f.ID))})
		}
	}
	return out
}

// writeLists writes a document and inserts its lists. It encodes their rows one by one,
// because a million encoded tasks would take too much memory.
func writeLists(w http.ResponseWriter, doc any, lists []longList) error {
	rest, err := json.Marshal(doc)
	if err != nil {
		return fmt.Errorf("encode answer: %w", err)
	}
	w.Header().Set("Content-Type", "application/json")
	out := bufio.NewWriterSize(w, 64<<10)
	for _, list := range lists {
		// This cannot match inside a string, where the quotes would be escaped.
		empty := []byte(`"` + list.name + `":[]`)
		at := bytes.Index(rest, empty) + len(empty) - 1
		if _, err = out.Write(rest[:at]); err == nil {
			err = writeRows(out, list.rows)
		}
		if err != nil {
			panic(http.ErrAbortHandler) // lets the client notice that the response is incomplete
		}
		rest = rest[at:]
	}
	if _, err = out.Write(append(rest, '\n')); err == nil {
		err = out.Flush()
	}
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}

func writeRows(w io.Writer, rows iter.Seq[any]) error {
	comma := ""
	for row := range rows {
		b, err := json.Marshal(row)
		if err == nil {
			_, err = io.WriteString(w, comma)
		}
		if err == nil {
			_, err = w.Write(b)
		}
		if err != nil {
			return err
		}
		comma = ","
	}
	return nil
}
