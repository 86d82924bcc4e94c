package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/health"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// node implements the Parts of an agent. If gate is not nil, work blocks until it can
// receive from gate or its context ends.
type node struct {
	mu      sync.Mutex
	records [][]byte                  // guarded by mu
	fail    error                     // guarded by mu; error of the journal
	procs   map[dcos.TaskID]chan bool // guarded by mu; closed at the end
	busy    int                       // guarded by mu; jobs under way
	most    int                       // guarded by mu; highest value of busy
	removed map[dcos.TaskID]int       // guarded by mu
	dropped int                       // guarded by mu; jobs whose context ended
	gate    chan bool
	master  chan net.Conn
	waits   int // guarded by mu; number of calls of Wait that fail
}

func newNode() *node {
	return &node{procs: make(map[dcos.TaskID]chan bool), removed: make(map[dcos.TaskID]int), master: make(chan net.Conn, 16)}
}

func (n *node) Append(recs ...[]byte) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.records = append(n.records, recs...)
	return n.fail
}

func (n *node) Sync() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.fail
}

func (n *node) Compact(live [][]byte) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.records = live
	return n.fail
}

// work counts a job and waits for the gate.
func (n *node) work(ctx context.Context) error {
	n.mu.Lock()
	n.busy++
	n.most = max(n.most, n.busy)
	n.mu.Unlock()
	defer func() {
		n.mu.Lock()
		n.busy--
		n.mu.Unlock()
	}()
	if n.gate == nil {
		return nil
	}
	select {
	case <-n.gate:
		return nil
	case <-ctx.Done():
		n.mu.Lock()
		n.dropped++
		n.mu.Unlock()
		return ctx.Err()
	}
}

func (n *node) Release(dcos.TaskID) {}

// hangs is an image and an artifact whose download never ends, and a command that never
// ends.
const hangs = "hangs"

func (n *node) Check(ctx context.Context, _ dcos.TaskID, c dcos.Check) health.Outcome {
	if c.Shell == hangs {
		<-ctx.Done()
	}
	return health.Outcome{OK: true, Void: ctx.Err() != nil}
}

func (n *node) Fetch(ctx context.Context, _ string, all []dcos.Artifact) error {
	if all[0].URI == hangs {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (n *node) Ensure(ctx context.Context, _ dcos.TaskID, ref string, _ bool, _ *dcos.Logins, turn func(context.Context) func()) (dcos.Unpacked, error) {
	leave := turn(ctx)
	if leave == nil {
		return dcos.Unpacked{}, ctx.Err()
	}
	defer leave()
	if ref == hangs {
		<-ctx.Done()
	}
	return dcos.Unpacked{Digest: ref, Entrypoint: []string{"/x"}}, n.work(ctx)
}

func (n *node) Start(ctx context.Context, s dcos.Spec) (int, error) {
	if s.Kind != dcos.KindImage {
		if err := n.work(ctx); err != nil {
			return 0, err
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.procs[s.Task] != nil {
		return 0, dcos.ErrConflict
	}
	n.procs[s.Task] = make(chan bool)
	return 1, nil
}

func (n *node) Adopt(_ context.Context, id dcos.TaskID) (bool, *dcos.Exit, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.procs[id] != nil, nil, nil
}

func (n *node) Wait(ctx context.Context, id dcos.TaskID) (dcos.Exit, error) {
	n.mu.Lock()
	p := n.procs[id]
	n.waits--
	left := n.waits
	n.mu.Unlock()
	if left >= 0 {
		return dcos.Exit{}, dcos.ErrUnavailable
	}
	select {
	case <-p:
		return dcos.Exit{Code: 7}, nil
	case <-ctx.Done():
		return dcos.Exit{}, ctx.Err()
	}
}

func (n *node) Signal(id dcos.TaskID, _ int) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	close(n.procs[id])
	return nil
}

func (n *node) Kill(id dcos.TaskID) error { return n.Signal(id, 9) }

func (n *node) Remove(_ context.Context, id dcos.TaskID) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.removed[id]++
	delete(n.procs, id)
	return nil
}

func (n *node) List() ([]dcos.TaskID, error) { return nil, nil }

type noBoxes struct{}

func (noBoxes) Create(id dcos.TaskID, _ string) (string, error)   { return "/s/" + string(id), nil }
func (noBoxes) Remove(dcos.TaskID) error                          { return nil }
func (noBoxes) List() ([]dcos.TaskID, error)                      { return nil, nil }
func (noBoxes) Usage(context.Context, dcos.TaskID) (int64, error) { return 0, nil }

// life is one run of an agent, with the master's side of its session.
type life struct {
	t    *testing.T
	n    *node
	stop context.CancelFunc
	end  chan error
	conn net.Conn
	mu   sync.Mutex
	got  []string // guarded by mu; "task STATE" for reports, names of other messages
	seq  uint64
	held map[dcos.TaskID]dcos.Epoch
}

func (n *node) start(t *testing.T) *life {
	t.Helper()
	a, err := New(config(), Parts{
		Runtime: n, Images: n, Fetcher: n, Prober: n, Sandboxes: noBoxes{}, Journal: n, Log: slog.New(slog.DiscardHandler),
		Master: func() string { return "master:7444" },
		Dial: func(context.Context, string) (net.Conn, error) {
			mine, theirs := net.Pipe()
			n.master <- theirs
			return mine, nil
		},
		Probe: func(_ context.Context, addr string) (bool, error) { return addr == "there:1", nil },
	}, n.records)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	l := &life{t: t, n: n, stop: cancel, end: make(chan error, 1), held: make(map[dcos.TaskID]dcos.Epoch)}
	go func() { l.end <- a.Run(ctx) }()
	l.conn = <-n.master
	go l.read()
	synctest.Wait()
	l.send(wire.Welcome{Version: 1, Term: 1, BeatMillis: 2000})
	synctest.Wait()
	if on, _ := a.Connected(); !on {
		t.Fatal("no session after the welcome")
	}
	full := wire.Assign{Full: true}
	for id, epoch := range l.held {
		full.Keep = append(full.Keep, wire.TaskRef{ID: id, Epoch: epoch})
	}
	l.assign(full)
	return l
}

func (l *life) read() {
	for {
		m, _, err := wire.ReadMsg(l.conn, nil)
		if err != nil {
			return
		}
		l.mu.Lock()
		switch m := m.(type) {
		case wire.Report:
			for _, s := range m.Statuses {
				l.got = append(l.got, fmt.Sprintf("%s %s", s.Task, s.State))
			}
		case wire.Hello:
			l.seq = m.Seq
			for _, r := range m.Tasks {
				l.held[r.ID] = r.Epoch
			}
		default:
			l.got = append(l.got, strings.TrimPrefix(fmt.Sprintf("%T", m), "wire."))
		}
		l.mu.Unlock()
	}
}

func (l *life) send(m wire.Msg) {
	l.t.Helper()
	if err := wire.WriteMsg(l.conn, m); err != nil {
		l.t.Fatal(err)
	}
	synctest.Wait()
}

func (l *life) assign(m wire.Assign) {
	l.seq++
	m.Term, m.Seq = 1, l.seq
	l.send(m)
	synctest.Wait()
}

func (l *life) count(what string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := 0
	for _, g := range l.got {
		if strings.HasSuffix(g, what) {
			n++
		}
	}
	return n
}

func (l *life) quit() {
	l.t.Helper()
	l.stop()
	if err := <-l.end; err != nil {
		l.t.Errorf("run: %v", err)
	}
	synctest.Wait()
}

func manyLaunches(n int, image string) []dcos.Launch {
	var out []dcos.Launch
	for i := range n {
		l := launch(fmt.Sprintf("i%d._app.1", i), dcos.Epoch(i+1))
		l.Image = image
		if image != "" {
			l.Cmd = ""
		}
		out = append(out, l)
	}
	return out
}

func TestStartsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode()
		n.gate = make(chan bool)
		l := n.start(t)
		l.assign(wire.Assign{Run: manyLaunches(50, "")})
		if n.most != startsMax {
			t.Errorf("%d concurrent starts, want %d", n.most, startsMax)
		}
		close(n.gate)
		synctest.Wait()
		if got := l.count("TASK_RUNNING"); got != 50 || n.most != startsMax {
			t.Errorf("%d tasks run after up to %d concurrent starts, want 50 and %d", got, n.most, startsMax)
		}
		l.quit()
	})
}

// All instances of an app wait for a server that hangs.
func TestAppThatHangsLeavesRoomForOthers(t *testing.T) {
	for what, set := range map[string]func(l *dcos.Launch, from string){
		"images":    func(l *dcos.Launch, from string) { l.Image = from },
		"artifacts": func(l *dcos.Launch, from string) { l.Fetch = []dcos.Artifact{{URI: from}} },
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode()
			l := n.start(t)
			all := manyLaunches(50, "")
			for i := range all {
				set(&all[i], hangs)
			}
			l.assign(wire.Assign{Run: all})
			other := launch("other._app.1", 100)
			other.App = "/other"
			set(&other, "here")
			l.assign(wire.Assign{Run: []dcos.Launch{other}})
			if got := l.count("other._app.1 TASK_RUNNING"); got != 1 {
				t.Errorf("%s: the other app's task does not run: %v", what, l.got)
			}
			l.quit()
		})
	}
}

func TestChecksThatHangLeaveRoomForThoseOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := dcos.Check{Purpose: dcos.ForHealth, Probe: dcos.ProbeCommand, Shell: hangs, IntervalMillis: 1000, TimeoutMillis: 3_000_000}
		n := newNode()
		l := n.start(t)
		all := manyLaunches(commandChecksMax, "")
		for i := range all {
			all[i].Checks = []dcos.Check{check}
		}
		l.assign(wire.Assign{Run: all})
		<-time.NewTimer(time.Second).C // in the bubble's time
		other := launch("other._app.1", 100)
		other.App = "/other"
		check.Shell = "true"
		other.Checks = []dcos.Check{check}
		l.assign(wire.Assign{Run: []dcos.Launch{other}})
		<-time.NewTimer(time.Second).C
		synctest.Wait()
		if got := l.count("other._app.1 TASK_RUNNING"); got != 2 {
			t.Errorf("%d reports of the other app's task, want two: running, and then healthy", got)
		}
		l.quit()
	})
}

func TestPlacesAreSharedAmongAppsAndGivenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShares(8)
		ctx, cancel := context.WithCancel(t.Context())
		in := make(map[dcos.AppID]int)
		for _, app := range []dcos.AppID{"/a", "/b", "/c"} {
			for range 10 {
				go func() {
					if s.enter(ctx, app) {
						s.mu.Lock()
						in[app]++
						s.mu.Unlock()
					}
				}()
			}
			synctest.Wait()
		}
		if got := fmt.Sprint(in); got != "map[/a:4 /b:2 /c:1]" {
			t.Errorf("places: %s", got)
		}
		s.leave("/a")
		synctest.Wait()
		if got := fmt.Sprint(in); got != "map[/a:4 /b:2 /c:2]" {
			t.Errorf("places after one was given back: %s", got)
		}
		cancel()
		synctest.Wait()
		for app, n := range map[dcos.AppID]int{"/a": 3, "/b": 2, "/c": 2} {
			for range n {
				s.leave(app)
			}
		}
		if s.free != 8 || len(s.held) != 0 || len(s.queue) != 0 {
			t.Errorf("at the end %d places are free, %v are held, and %d claims wait", s.free, s.held, len(s.queue))
		}
	})
}

func TestStoppedTaskDoesNotWaitForItsImage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode()
		n.gate = make(chan bool)
		l := n.start(t)
		l.assign(wire.Assign{Run: manyLaunches(1, "nginx")})
		l.assign(wire.Assign{Stop: []wire.TaskRef{{ID: "i0._app.1", State: dcos.TaskStaging}}})
		if l.count("TASK_KILLED") != 1 || n.dropped != 1 || n.removed["i0._app.1"] != 1 {
			t.Errorf("got %v, %d pulls abandoned, removed %v", l.got, n.dropped, n.removed)
		}
		l.quit()
	})
}

func TestStartCutOffByTheAgentsEndIsDoneAgainByTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode()
		n.gate = make(chan bool)
		l := n.start(t)
		l.assign(wire.Assign{Run: manyLaunches(1, "")})
		l.quit()
		if l.count("TASK_FAILED") != 0 || l.count("Bye") != 1 || n.dropped != 1 {
			t.Errorf("got %v, %d starts abandoned; want a Bye and no failure", l.got, n.dropped)
		}
		n.gate = nil
		l = n.start(t)
		if l.count("TASK_RUNNING") != 1 {
			t.Errorf("after a restart the agent reports %v, want the task running", l.got)
		}
		if _, ok := l.held["i0._app.1"]; !ok {
			t.Errorf("hello names %v, want the task", l.held)
		}
		l.quit()
	})
}

func TestJournalThatFailsStopsTheAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode()
		l := n.start(t)
		n.mu.Lock()
		n.fail = errors.New("no space left on device")
		n.mu.Unlock()
		l.assign(wire.Assign{Run: manyLaunches(1, "")})
		if err := <-l.end; err == nil || !strings.Contains(err.Error(), "no space left") || !strings.Contains(err.Error(), "start the agent again") {
			t.Errorf("run ended with %v, want the journal's error and a remedy", err)
		}
		if len(n.procs) != 0 || l.count("TASK_STAGING") != 0 {
			t.Errorf("%v runs and %v was reported although nothing is in the checkpoint", n.procs, l.got)
		}
		l.stop()
	})
}

func TestWatchGoesOnAfterAnErrorAndTheExitIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode()
		n.waits = 3
		l := n.start(t)
		l.assign(wire.Assign{Run: manyLaunches(1, "")})
		if err := n.Kill("i0._app.1"); err != nil {
			t.Fatal(err)
		}
		<-time.NewTimer(5 * waitAgainAfter).C // in the bubble's time
		synctest.Wait()
		if l.count("TASK_FAILED") != 1 {
			t.Errorf("got %v, want the failure", l.got)
		}
		l.quit()
	})
}

func TestProbesForTheMasterAreAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode()
		l := n.start(t)
		l.send(wire.ProbeAsk{ID: 1, Target: "there:1"})
		l.send(wire.ProbeAsk{ID: 2, Target: "gone:1"})
		if l.count("ProbeAnswer") != 2 {
			t.Errorf("got %v, want two answers", l.got)
		}
		l.quit()
	})
}

func TestMasterThatDoesNotReadIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newConn(1)
		mine, theirs := net.Pipe()
		defer theirs.Close()
		ended := make(chan error, 1)
		go func() { ended <- c.carry(t.Context(), mine, func(Event) {}) }()
		for range 2*sendBuffer + 2 {
			c.send(wire.Bye{})
		}
		if err := <-ended; err == nil {
			t.Error("carry returned no reason")
		}
	})
}

// coldDisk is a disk that measures nothing before ctx ends.
type coldDisk struct {
	noBoxes
	Volumes
	began atomic.Int32
}

func (d *coldDisk) Usage(ctx context.Context, _ dcos.TaskID) (int64, error) {
	return d.Measure(ctx, "", 0)
}

func (d *coldDisk) Measure(ctx context.Context, _ dcos.VolumeID, _ int64) (int64, error) {
	d.began.Add(1)
	<-ctx.Done()
	return 0, ctx.Err()
}

func TestMeasuringKeepsNothingElseWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, n := &coldDisk{}, newNode()
		a, err := New(config(), Parts{Runtime: n, Sandboxes: d, Volumes: d, Journal: n, Log: slog.New(slog.DiscardHandler)}, nil)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		for i := range 2 * othersMax {
			a.taskEffect(ctx, MeasureSandbox{Task: dcos.TaskID(fmt.Sprintf("ended-%d", i))})
		}
		killed := make(chan bool)
		n.procs["lives"] = killed
		a.taskEffect(ctx, Kill{Task: "lives"})
		synctest.Wait()
		select {
		case <-killed:
		default:
			t.Error("a task is not killed while sandboxes of ended tasks are measured")
		}
		before := d.began.Load()
		for range 3 { // the core asks again every 15 seconds
			a.taskEffect(ctx, MeasureVolumes{Task: "lives", Mounts: make([]dcos.Mount, 1)})
			synctest.Wait()
		}
		if n := d.began.Load() - before; n != 1 {
			t.Errorf("%d measurements of one volume at the same time", n)
		}
		cancel()
		a.work.Wait()
	})
}

// copier takes ten minutes to copy an image's files into its volumes.
type copier struct{ *node }

func (c copier) Start(ctx context.Context, s dcos.Spec) (int, error) {
	if len(s.Binds) > 0 {
		select {
		case <-time.After(10 * time.Minute):
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
	return c.node.Start(ctx, s)
}

func TestImageWithGigabytesInItsVolumesStartsAndKeepsNobodyWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode()
		a, err := New(config(), Parts{Runtime: copier{n}, Sandboxes: noBoxes{}, Journal: n, Log: slog.New(slog.DiscardHandler)}, nil)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		for i := range startsMax {
			a.taskEffect(ctx, StartProcess{Spec: dcos.Spec{Task: dcos.TaskID(fmt.Sprintf("db-%d", i)), Binds: []dcos.Bind{{Target: "/data", FromImage: true}}}})
		}
		synctest.Wait()
		begin := time.Now()
		a.taskEffect(ctx, StartProcess{Spec: dcos.Spec{Task: "small"}})
		for i := range startsMax + 1 {
			ev, ok := (<-a.events).(Started)
			if !ok || ev.Err != nil {
				t.Errorf("%+v", ev)
			}
			if first := ev.Task == "small"; first != (i == 0) || first && time.Since(begin) > 0 {
				t.Errorf("%s is number %d to start, after %v", ev.Task, i+1, time.Since(begin))
			}
		}
		cancel()
		a.work.Wait()
	})
}
