package monitoring

import (
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/api/v1/workloads"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
)

// snapshotRows is the number of rows in one frame of a snapshot. The rest follows in
// frames with the op "append".
const snapshotRows = 1000

// clusterEvery bounds how often the cluster's row is sent to one client.
const clusterEvery = time.Second

// clusterKey is the key of the one row of the topic cluster.
const clusterKey = "cluster"

// touch marks a row as changed if the client wants its topic.
func (st *stream) touch(topic, key string) {
	if !st.topics[topic] || topic == "tasks" && key == "" || st.hides(topic, key) {
		return
	}
	if topic == "cluster" {
		key = clusterKey
	}
	st.dirty[rowKey{topic, key}] = true
}

// note marks the rows that a commit changes. They may belong to other topics: a task
// changes the free resources of its node.
func (st *stream) note(c *state.Commit) {
	st.index = c.Index
	if c.Index > st.view.Index() { // for old changes, a resumed client gets the present rows
		st.view = c.View
	}
	for _, ch := range c.Changes {
		switch ch.Table {
		case state.TableCluster, state.TableMasters, state.TableReceivers, state.TableAlertBooks, state.TableSilences, state.TableBackupPlan, state.TableImageCopies:
			st.touch("cluster", "")
		case state.TableNodes:
			st.touch("nodes", ch.Key)
			st.touch("cluster", "")
		case state.TableIdle:
			st.touch("nodes", ch.Key)
		case state.TableServices:
			st.touch("services", ch.Key)
			st.touch("cluster", "")
		case state.TableApps, state.TablePackages:
			st.touchService(dcos.AppID(ch.Key))
			if ch.Table == state.TablePackages {
				st.touch("packages", ch.Key)
			}
			st.touch("cluster", "")
		case state.TableDeployments:
			if st.viewOf("deployments").SeesChange(&ch) {
				st.touch("deployments", ch.Key)
			}
			for _, row := range []any{ch.Old, ch.New} {
				if d, ok := row.(*dcos.Deployment); ok && d != nil {
					st.touch("services", string(d.App))
				}
			}
		case state.TableGroupDeployments:
			if st.viewOf("deployments").SeesChange(&ch) {
				st.touch("deployments", ch.Key)
			}
			st.touch("cluster", "")
		case state.TableJobs, state.TableJobStatuses, state.TableRuns:
			st.noteJob(ch)
		case state.TableAudit, state.TableTimeline:
			st.noteEvent(c.Index, &ch)
		case state.TableTasks:
			st.noteTask(ch)
		}
	}
}

func (st *stream) noteTask(ch state.Change) {
	for _, row := range []any{ch.Old, ch.New} {
		k, ok := row.(*dcos.Task)
		if !ok || k == nil {
			continue
		}
		if st.app == "" || k.App == st.app {
			st.touch("tasks", ch.Key)
		}
		st.touchService(k.App)
		if k.Node != "" {
			st.touch("nodes", string(k.Node))
		}
	}
	st.touch("cluster", "")
}

// touchService marks an app as changed, and the service whose pod it is.
func (st *stream) touchService(id dcos.AppID) {
	if _, ok := st.view.Run(dcos.RunID(path.Base(string(id)))); ok {
		return // a run is no service
	}
	if row, ok := st.view.App(id); ok && !row.App.Listed() || !ok && id.OfFramework() {
		return
	}
	st.touch("services", string(id))
	if row, ok := st.view.App(id); ok && row.App.Owner() != "" {
		st.touch("services", string(row.App.Owner()))
	}
}

// flush sends the changed rows. Only the last frame carries the index: a client that
// loses the connection before it gets all of them again.
func (st *stream) flush() error {
	st.flushedAt = time.Now()
	keys := make([]rowKey, 0, len(st.dirty))
	for k := range st.dirty {
		if k.topic == "cluster" && time.Since(st.clusterAt) < clusterEvery {
			continue // later
		}
		keys = append(keys, k)
	}
	slices.SortFunc(keys, func(a, b rowKey) int {
		return cmp.Or(strings.Compare(a.topic, b.topic), strings.Compare(a.key, b.key))
	})
	for i, k := range keys {
		id := ""
		if i == len(keys)-1 {
			id = st.id()
		}
		if err := st.sendRow(k, id); err != nil {
			return err
		}
		if k.topic == "cluster" {
			st.clusterAt = st.flushedAt
		}
		delete(st.dirty, k)
	}
	return nil
}

func (st *stream) sendRow(k rowKey, id string) error {
	if k.topic == topicEvents {
		return st.sendEvents(id)
	}
	op, row := "upsert", st.row(k)
	if row == nil {
		op = "delete"
	}
	return st.frame(op, k.topic, k.key, row, id)
}

// row returns the present row, or nil if it is gone.
func (st *stream) row(k rowKey) any {
	v := st.viewOf(k.topic)
	switch k.topic {
	case "cluster":
		return st.cluster()
	case "nodes":
		if n, ok := v.Node(dcos.NodeID(k.key)); ok {
			return present.NodeRow(st.s.Server, v, n)
		}
	case "services":
		if s, ok := v.Service(dcos.AppID(k.key)); ok {
			return workloads.PodsRow(v, s, st.s.State.Time())
		}
		if row, ok := v.App(dcos.AppID(k.key)); ok {
			return st.service(row)
		}
	case "tasks":
		if t, ok := v.Task(dcos.TaskID(k.key)); ok {
			return present.TaskRow(v, t)
		}
	case "jobs":
		if j, ok := v.Job(dcos.JobID(k.key)); ok {
			return st.streamedJob(v, j)
		}
	case "packages":
		if p, ok := v.Package(dcos.AppID(k.key)); ok {
			return present.PackageRow(v, p)
		}
	case "deployments":
		if d, ok := v.Deployment(dcos.DeploymentID(k.key)); ok {
			return present.DeploymentRow(v, d)
		}
		if d, ok := v.GroupDeployment(dcos.DeploymentID(k.key)); ok && d.State == state.GroupRunning {
			return group.Info(v, d)
		}
	}
	return nil
}

// snapshot sends all rows of all topics.
func (st *stream) snapshot() error {
	for _, t := range topics {
		if !st.topics[t.name] {
			continue
		}
		var err error
		switch v := st.viewOf(t.name); t.name {
		case "cluster":
			err = sendAll(st, t.name, slices.Values([]client.ClusterStatus{st.cluster()}))
			st.clusterAt = time.Now()
		case "nodes":
			err = sendAll(st, t.name, oneByOne(v, v.Nodes(), endpoint.Bind(st.s.Server, present.NodeRow)))
		case "services":
			err = sendAll(st, t.name, oneByOne(v, workloads.ServiceSources(v), func(_ state.View, from workloads.ServiceSource) client.Service {
				if from.Pods != nil {
					return workloads.PodsRow(v, from.Pods, st.s.State.Time())
				}
				return st.service(from.App)
			}))
		case "tasks":
			err = sendAll(st, t.name, st.taskRows())
		case "jobs":
			err = sendAll(st, t.name, oneByOne(v, v.Jobs(), st.streamedJob))
		case "packages":
			err = sendAll(st, t.name, oneByOne(v, v.Packages(), present.PackageRow))
		case "deployments":
			err = sendAll(st, t.name, workloads.AllDeployments(v))
		}
		if err != nil {
			return err
		}
	}
	// The client can resume from this id, because it has everything now.
	return st.out.Send(st.id(), "", client.Event{Seq: uint64(st.index), Time: st.view.Time().String(), Op: "ping"})
}

// id returns the event id from which the client can resume.
func (st *stream) id() string { return strconv.FormatUint(uint64(st.index), 10) + st.idSuffix() }

// idSuffix returns the part of event ids that names the denied topics.
func (st *stream) idSuffix() string {
	out := st.scopeMark()
	for _, e := range st.denied {
		out += "-" + e.Topic
	}
	return out
}

// resumeFrom returns the index in a client's last event id. If other topics were denied
// then, it returns no number, so that the client gets a snapshot.
func (st *stream) resumeFrom(id string) string {
	index, same := strings.CutSuffix(id, st.idSuffix())
	if id != "" && !same {
		return "other topics"
	}
	return index
}

func (st *stream) sendDenied() error {
	for _, e := range st.denied {
		e.Seq, e.Time = uint64(st.index), st.view.Time().String()
		if err := st.out.Send("", "", e); err != nil {
			return err
		}
	}
	return nil
}

func (st *stream) taskRows() iter.Seq[client.Task] {
	v := st.viewOf("tasks")
	if st.app != "" && !v.Sees(st.app) {
		return slices.Values([]client.Task{})
	}
	if st.app == "" {
		return oneByOne(v, v.Tasks(), present.TaskRow)
	}
	return func(yield func(client.Task) bool) {
		for _, some := range []iter.Seq[*dcos.Task]{v.TasksOf(st.app), v.EndedTasksOf(st.app)} {
			for t := range some {
				if !yield(present.TaskRow(v, t)) {
					return
				}
			}
		}
	}
}

// oneByOne makes rows one at a time, so that the first ones are sent before the last ones
// are made.
func oneByOne[S, T any](v state.View, all iter.Seq[S], row func(state.View, S) T) iter.Seq[T] {
	return func(yield func(T) bool) {
		for from := range all {
			if !yield(row(v, from)) {
				return
			}
		}
	}
}

// sendAll sends the rows in frames of at most snapshotRows.
func sendAll[T any](st *stream, topic string, rows iter.Seq[T]) error {
	op, part := "snapshot", make([]T, 0, snapshotRows)
	for row := range rows {
		if len(part) == snapshotRows {
			if err := st.frame(op, topic, "", part, ""); err != nil {
				return err
			}
			op, part = "append", part[:0]
		}
		part = append(part, row)
	}
	return st.frame(op, topic, "", part, "")
}

func (st *stream) send(op, topic string, data any, id string) error {
	return st.frame(op, topic, "", data, id)
}

func (st *stream) frame(op, topic, key string, data any, id string) error {
	e := client.Event{Seq: uint64(st.index), Time: st.view.Time().String(), Topic: topic, Op: op, Key: key}
	if data != nil {
		b, err := json.Marshal(data)
		if err != nil {
			return fmt.Errorf("encode row %s of %s: %w", key, topic, err)
		}
		e.Data = b
	}
	return st.out.Send(id, "", e)
}

// lookAtServices marks the rows of services that have changed only because time has
// passed: there is no commit for them.
func (st *stream) lookAtServices(flush *time.Timer) {
	now := st.s.State.Time()
	if st.clusterChange != 0 && st.clusterChange <= now {
		st.clusterChange = 0
		st.touch("cluster", "")
		flush.Reset(endpoint.FlushSoon)
	}
	for app, at := range st.changes {
		if now < at {
			continue
		}
		delete(st.changes, app)
		st.touchService(app)
		flush.Reset(endpoint.FlushSoon)
	}
}

// clusterAtLeast is the longest time without the cluster's row. Problems follow from more
// than the stream watches, such as gossip and the ends of certificates and silences.
const clusterAtLeast = 10 * time.Second

// cluster returns the cluster's row for the stream, and records when it changes without a
// commit.
func (st *stream) cluster() client.ClusterStatus {
	_, st.clusterChange = st.s.status.attention(st.view, st.s.status.at(st.view), st.s.State.Time())
	st.clusterChange = min(cmp.Or(st.clusterChange, math.MaxInt64), st.s.State.Time().Add(clusterAtLeast))
	return st.s.statusFor(st.view, st.sees)
}

// service returns a service's row for the stream, and records in st.changes when it
// changes without a commit.
func (st *stream) service(row *state.AppRow) client.Service {
	now := st.s.State.Time()
	out, t := present.ServiceAndTrouble(st.view, row, now)
	if at := t.NextChange(now); at == 0 {
		delete(st.changes, row.App.ID)
	} else {
		if st.changes == nil {
			st.changes = map[dcos.AppID]dcos.Time{}
		}
		st.changes[row.App.ID] = at
	}
	return out
}

// streamedJob returns a job's row for a stream.
func (st *stream) streamedJob(v state.View, j *dcos.Job) client.JobStatus {
	// The state records each time of a schedule, but the clock of this master may be behind.
	return workloads.JobRow(v, j, max(st.s.State.Time(), v.JobStatus(j.ID).Since))
}

// noteJob marks the row of the job that a change concerns.
func (st *stream) noteJob(ch state.Change) {
	if ch.Table != state.TableRuns {
		st.touch("jobs", ch.Key)
	} else if r, ok := ch.New.(*dcos.Run); ok && r != nil && r.Job != "" {
		st.touch("jobs", string(r.Job))
	}
}
