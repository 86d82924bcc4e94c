package size_test

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
	"github.com/dcos-go/dcos/pkg/master/scheduling/size"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	day = 24 * time.Hour
	web = `{"id":"/web","cmd":"serve","cpus":2,"mem":1000,"portDefinitions":[],"rightsize":"all"`
)

// world is a state with one node, a Sizer, and a clock.
type world struct {
	t      testing.TB
	v      state.View
	now    dcos.Time
	s      *size.Sizer
	writes int
}

func newWorld(t testing.TB, apps ...string) *world {
	w := &world{t: t, v: state.New().View(), now: 1_800_000_000_000, s: size.New()}
	w.do(state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "test", Level: state.Level}},
		state.PutNode{Node: dcos.Node{ID: "n1", Hostname: "n1", Addr: "n1:7445", IP: "10.0.1.1", Boot: "b", Total: resource.Set{CPUs: 10_000, Mem: resource.Whole(10_000)}}})
	for _, doc := range apps {
		w.put(doc)
	}
	w.s.Begin(w.now)
	return w
}

func (w *world) do(cmds ...state.Command) {
	w.t.Helper()
	var res state.Result
	w.v, res, _ = w.v.Try(w.now, cmds...)
	for _, item := range res.Items {
		if err := errors.Join(append(item.Errs, item.Err)...); err != nil {
			w.t.Fatal(err)
		}
	}
}

func (w *world) put(doc string) {
	w.t.Helper()
	a, err := app.Parse([]byte(doc))
	if err != nil {
		w.t.Fatal(err)
	}
	w.do(state.PutApp{App: a, Force: true})
}

// deployed ends the deployment of /web.
func (w *world) deployed() {
	d, _ := w.v.DeploymentOf("/web")
	for n := d.Step; n <= len(d.Steps); n++ {
		w.do(state.AdvanceDeployment{ID: d.ID, Step: n})
	}
}

func (w *world) step(d time.Duration, f size.Figures) {
	w.now = w.now.Add(d)
	cmds := w.s.Step(w.v, w.now, f)
	w.writes += len(cmds)
	w.do(cmds...)
}

// use reports for a time that /web uses thousandths of a core and MiB.
func (w *world) use(d time.Duration, cpu, mem int64) {
	step := min(d/4, 5*time.Minute)
	for range d / step {
		f := size.Figures{}
		f.Add("/web", size.Use{Tasks: 2, CPUMilli: 2 * cpu, PeakMem: mem << 20})
		w.step(step, f)
	}
}

func (w *world) advice() size.Advice {
	row, _ := w.v.App("/web")
	return w.s.Advise(w.v, row)
}

func (w *world) books(when string, leastCPU, mostCPU, leastMem, mostMem int64) {
	w.t.Helper()
	b := w.advice().Allocated
	if cpu, mem := int64(b.CPUs), int64(b.Mem.Float()); cpu < leastCPU || cpu > mostCPU || mem < leastMem || mem > mostMem {
		w.t.Errorf("%s: %s are booked, want %d to %d thousandths and %d to %d MiB", when, size.Amounts(b), leastCPU, mostCPU, leastMem, mostMem)
	}
}

func TestEfficiencySizesBeginToFallAtOnceAndSettleSlowly(t *testing.T) {
	t.Parallel()
	w := newWorld(t, web+`}`)
	w.books("without history", 2000, 2000, 1000, 1000)
	w.use(time.Minute, 100, 100)
	w.books("after a minute", 1800, 1900, 950, 980)
	a := w.advice()
	if words := strings.Join(a.Words("/web"), "\n"); !a.Young() || !strings.Contains(words, "over 60 seconds") || !strings.Contains(words, "it will be 0.12 CPUs and 274 MiB after 10 hours") {
		t.Errorf("young advice:\n%s", words)
	}
	w.use(time.Hour, 100, 100)
	w.books("after an hour", 850, 1100, 630, 720)
	w.use(11*time.Hour, 100, 100)
	w.books("after 12 hours", 120, 126, 270, 280)
	w.use(8*day, 100, 100)
	w.books("after a week", 120, 126, 193, 197)
}

func TestSizesRiseAtOnceAndRememberAPeakForEightDays(t *testing.T) {
	t.Parallel()
	w := newWorld(t, web+`}`)
	w.use(2*day, 100, 300)
	w.step(5*time.Second, size.Figures{"/web": {Tasks: 1, CPUMilli: 100, PeakMem: 600 << 20}})
	w.books("when memory doubles", 120, 126, 618, 700)
	w.use(20*time.Minute, 1500, 300)
	w.books("twenty busy minutes", 900, 1500, 618, 700)
	w.use(7*day, 100, 300)
	w.books("a week later", 120, 126, 618, 700)
	w.use(3*day, 100, 300)
	w.books("ten days later", 120, 126, 309, 390)
	w.use(time.Hour, 50_000, 50_000)
	w.books("beyond the request", 2000, 2000, 1000, 1000)
	if a := w.advice(); len(a.Warnings()) != 1 {
		t.Errorf("warnings: %q", a.Warnings())
	}
}

func TestEfficiencyAYearOfDailyWavesHardlyChangesASize(t *testing.T) {
	t.Parallel()
	w, random := newWorld(t, web+`}`), rand.New(rand.NewPCG(1, 2))
	for i := range 365 * 96 {
		if i == 10*96 {
			w.writes = 0
		}
		cpu := (400 + 300*math.Sin(float64(i)*2*math.Pi/96)) * (0.9 + 0.2*random.Float64())
		w.step(15*time.Minute, size.Figures{"/web": {Tasks: 1, CPUMilli: int64(cpu), PeakMem: (300 + random.Int64N(50)) << 20}})
	}
	w.books("after a year", 770, 900, 400, 440)
	if n := len(w.s.Copy(0)); w.writes > 10 || n > 1000 {
		t.Errorf("%d writes, and a history of %d bytes", w.writes, n)
	}
}

func TestMissingAndImpossibleFiguresAndJumpingClocksKeepTheSize(t *testing.T) {
	t.Parallel()
	w := newWorld(t, web+`}`)
	w.use(time.Hour, 500, 500)
	before := w.advice()
	for _, u := range []size.Use{{}, {CPUMilli: 5}, {Tasks: -1}, {Tasks: 1, CPUMilli: -5}, {Tasks: 1, PeakMem: -1}, {Tasks: 1, CPUMilli: math.MaxInt64}, {Tasks: 1, PeakMem: math.MaxInt64}} {
		f := size.Figures{}
		f.Add("/web", u)
		w.step(30*day, f)
	}
	if after := w.advice(); after != before {
		t.Errorf("%+v became %+v", before, after)
	}
	for _, jump := range []time.Duration{400 * day, -400 * day} {
		w.step(jump, size.Figures{"/web": {Tasks: 1, CPUMilli: 500, PeakMem: 500 << 20}})
	}
	if grown := w.advice().History - before.History; grown < 0 || grown > 15*time.Minute {
		t.Errorf("the history grew by %s", grown)
	}
}

func TestOnlyWhatIsAllowedAndMeasuredIsSized(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		mode           string
		used, cpu, mem int64
	}{{"off", 100, 2000, 1000}, {"role", 100, 2000, 1000}, {"cpu", 100, 120, 1000}, {"all", 0, 120, 1000}} {
		w := newWorld(t, strings.Replace(web, `"all"`, `"`+c.mode+`"`, 1)+`}`)
		w.use(day, 100, c.used)
		w.books(c.mode, c.cpu, c.cpu*105/100, c.mem, c.mem)
		if a := w.advice(); a.Advised.CPUs != 120 {
			t.Errorf("%s: the advice is %+v", c.mode, a.Advised)
		}
	}
}

func TestAnotherProgramKeepsTheSizeAndBeginsANewHistory(t *testing.T) {
	t.Parallel()
	w := newWorld(t, web+`}`)
	w.use(day, 100, 100)
	w.put(web + `,"labels":{"a":"b"}}`)
	w.do(state.RestartApp{App: "/web", Force: true})
	w.step(time.Second, nil)
	w.books("after a restart", 120, 126, 260, 280)
	before := w.advice().Allocated
	w.put(web + `,"env":{"CACHE":"large"}}`)
	w.use(time.Hour, 100, 100)
	if a := w.advice(); a.Allocated != before || a.History != 0 {
		t.Errorf("while the old tasks may run: %+v", a)
	}
	w.deployed()
	w.use(time.Minute, 100, 100)
	w.books("a minute after the deployment", 120, 126, 260, 280)
	w.use(time.Minute, 100, 600)
	w.books("when it needs more", 120, 126, 618, 700)
	w.do(state.DeleteApp{App: "/web"}, state.RemoveApp{App: "/web"})
	w.step(time.Second, nil)
	if n, empty := len(w.s.Copy(0)), len(size.New().Copy(0)); n != empty {
		t.Errorf("%d bytes are left of a removed app", n-empty)
	}
}

func TestOldTasksThatOutgrowTheirSizeInARolloutAreBookedHigher(t *testing.T) {
	t.Parallel()
	w := newWorld(t, web+`}`)
	row, _ := w.v.App("/web")
	w.do(state.AddTasks{App: "/web", Version: row.App.Version, Count: 1})
	var id dcos.TaskID
	for k := range w.v.TasksOf("/web") {
		id = k.ID
	}
	w.do(state.Place{Items: []state.Placement{{Task: id, Node: "n1"}}})
	w.use(day, 100, 100)
	w.put(web + `,"env":{"A":"b"}}`)
	for _, c := range []struct {
		mem, least, most int64
	}{{100, 130, 140}, {600, 618, 700}, {1000, 1000, 1000}} {
		w.use(time.Minute, 100, c.mem)
		if k, _ := w.v.Task(id); k.Need.Mem < resource.Whole(c.least) || k.Need.Mem > resource.Whole(c.most) {
			t.Errorf("at %d MiB the old task books %s", c.mem, k.Need)
		}
	}
}

func TestALeaderWithoutHistoryKeepsSizesAndStillRaisesThem(t *testing.T) {
	t.Parallel()
	w := newWorld(t, web+`}`)
	w.use(12*time.Hour, 100, 100)
	w.s = size.New()
	w.use(2*time.Hour, 100, 100)
	w.books("with the same use", 120, 126, 270, 280)
	w.use(time.Minute, 100, 500)
	w.books("with more memory", 120, 126, 515, 620)
}

func merge(t *testing.T, into *size.Sizer, copies ...[]byte) {
	t.Helper()
	for _, b := range copies {
		if err := size.Read(bytes.NewReader(b), into.Merge); err != nil {
			t.Fatal(err)
		}
	}
}

func TestCopiesInAnyOrderGiveTheSameAdvice(t *testing.T) {
	t.Parallel()
	w := newWorld(t, web+`}`)
	w.use(3*day, 900, 900)
	old := w.s.Copy(0)
	w.put(web + `,"env":{"A":"b"}}`)
	w.deployed()
	w.use(5*time.Hour, 300, 200)
	first, serial := w.s.Copy(0), w.s.Serial()
	w.use(20*time.Minute, 300, 200)
	if n := len(w.s.Copy(serial)); n != len(size.New().Copy(0)) {
		t.Errorf("%d bytes tell of no news", n)
	}
	w.use(20*time.Minute, 300, 400)
	news, want := w.s.Copy(serial), w.advice()
	for _, copies := range [][][]byte{{old, first, news}, {news, first, old}} {
		w.s = size.New()
		merge(t, w.s, copies...)
		w.s.Forget(state.New().View()) // a master that has not read its log yet
		if got := w.advice(); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	for n := range news {
		damaged := bytes.Clone(news)
		damaged[n] ^= 0x10
		for _, b := range [][]byte{news[:n], damaged} {
			if err := size.Read(bytes.NewReader(b), func(size.Record) {}); !errors.Is(err, dcos.ErrInvalid) {
				t.Fatalf("a fault at byte %d: %v", n, err)
			}
		}
	}
}

func FuzzRead(f *testing.F) {
	w := newWorld(f, web+`}`)
	w.use(3*time.Hour, 100, 100)
	const header, frame = len("dcos sizes 1\n"), 8
	whole := w.s.Copy(0)
	f.Add(whole[header+frame : len(whole)-frame])
	f.Fuzz(func(_ *testing.T, body []byte) {
		s := size.New()
		_ = size.Read(bytes.NewReader(body), s.Merge)
		_ = size.Read(bytes.NewReader(usage.AppendEnd(usage.AppendFrame(bytes.Clone(whole[:header]), body))), s.Merge)
		s.Begin(w.now)
		s.Step(w.v, w.now.Add(time.Hour), size.Figures{"/web": {Tasks: 1}})
	})
}

func TestIdleFiguresAreWrittenCoarselyAndOnlyWhileSomebodyCanBorrow(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	var l size.Lender
	lends := func(when string, after time.Duration, cpu, want int64) {
		t.Helper()
		w.now = w.now.Add(after)
		l.Report(w.now, "n1", wire.Lend{CPUMilli: cpu, MemBytes: 1 << 30, Known: cpu >= 0})
		l.Report(w.now, "gone", wire.Lend{Known: true})
		w.do(l.Step(w.v, w.now)...)
		got := int64(-1)
		if s := w.v.Slack("n1"); s.Measured {
			got = int64(s.Idle.CPUs)
		}
		if again := l.Step(w.v, w.now); got != want || len(again) > 0 {
			t.Errorf("%s: the state has %d, want %d; then %v", when, got, want, again)
		}
	}
	lends("without borrowers", time.Second, 5000, -1)
	w.put(`{"id":"/batch","cmd":"work","priority":"best-effort"}`)
	lends("at first", time.Second, 5000, 5000)
	lends("a small rise", time.Second, 5400, 5000)
	lends("a small fall", time.Second, 4900, 5000)
	lends("a fall", time.Second, 4700, 4700)
	lends("a small change that lasts", 2*time.Minute, 4750, 4750)
	lends("more than the node has", time.Second, math.MaxInt64, 10_000)
	lends("pressure", time.Second, 0, 0)
	lends("no figure", time.Second, -1, -1)
	w.do(state.DeleteApp{App: "/batch", Force: true}, state.RemoveApp{App: "/batch"})
	lends("just after the last borrower", time.Second, 3000, 3000)
	lends("long after it", 2*time.Minute, 3000, -1)
}

func BenchmarkStep(b *testing.B) {
	w, f := newWorld(b), size.Figures{}
	for i := range 10_000 {
		w.put(strings.Replace(web, "/web", fmt.Sprint("/app-", i), 1) + `}`)
		f.Add(dcos.AppID(fmt.Sprint("/app-", i)), size.Use{Tasks: 1, CPUMilli: 100, PeakMem: 100 << 20})
	}
	for range 50 {
		w.step(15*time.Minute, f)
	}
	for b.Loop() {
		w.step(5*time.Second, f)
	}
}

// settledOn returns a world in which /web has run for a day on a node of that size.
func settledOn(t *testing.T, cpus, mem int64, instances int) *world {
	w := newWorld(t, fmt.Sprintf(`%s,"instances":%d}`, web, instances))
	w.do(state.PutNode{Node: dcos.Node{ID: "n2", Hostname: "n2", Boot: "b", Total: resource.Set{CPUs: resource.Whole(cpus), Mem: resource.Whole(mem)}}})
	row, _ := w.v.App("/web")
	w.do(state.AddTasks{App: "/web", Version: row.App.Version, Count: row.App.Instances})
	for k := range w.v.TasksOf("/web") {
		w.do(state.Place{Items: []state.Placement{{Task: k.ID, Node: "n2"}}})
	}
	w.deployed()
	w.use(day, 200, 100)
	return w
}

func TestQueueMarginsFollowTheSizeOfTheNode(t *testing.T) {
	t.Parallel()
	settledOn(t, 4, 2000, 1).books("on a small node", 435, 470, 245, 260)
	settledOn(t, 64, 256_000, 30).books("with instances that jump together", 225, 250, 120, 145)
	w := settledOn(t, 64, 256_000, 1)
	w.books("on a large node", 225, 250, 103, 110)

	// The size of the node is in no copy. A new leader must not fall back to larger margins.
	next, writes := size.New(), w.writes
	if err := size.Read(bytes.NewReader(w.s.Copy(0)), next.Merge); err != nil {
		t.Fatal(err)
	}
	w.s = next
	if w.step(time.Second, nil); w.writes != writes {
		t.Errorf("a new leader books %s", size.Amounts(w.advice().Allocated))
	}
}
