package agent

import (
	"context"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Limits for the number and the duration of concurrent jobs, by kind.
const (
	fetchesMax  = 8
	pullsMax    = 8
	startsMax   = 8
	othersMax   = 32
	measuresMax = 4
	tidiesMax   = 4

	measureTimeout = 5 * time.Minute
	fetchTimeout   = 20 * time.Minute
	startTimeout   = 2 * time.Minute
	copyTimeout    = 20 * time.Minute // of a start that copies an image's files into its volumes
	adoptTimeout   = time.Minute
	cleanTimeout   = 2 * time.Minute
)

// pool runs the jobs of tasks. The jobs of one task, including its containers, run one
// after the other. The number of concurrent jobs of each kind is limited.
type pool struct {
	// Each channel holds one element for each running job of its kind. Tidying up after
	// ended tasks has a kind of its own, so that it delays no running task.
	starts, copies, others, measures, tidies chan struct{}
	fetches, pulls                           *shares
	measuring                                sync.Map // keys are the dcos.TaskIDs whose volumes are being measured

	mu    sync.Mutex
	lanes map[dcos.TaskID]*lane // guarded by mu; a lane is removed when it is empty
}

// lane is the queue of one task.
type lane struct {
	queue  []job              // guarded by pool.mu
	cancel context.CancelFunc // cancels the running job; guarded by pool.mu
}

type job struct {
	kind    chan struct{} // nil if the job itself limits its number and duration
	timeout time.Duration
	urgent  bool // cancels the running job of the task
	do      func(ctx context.Context)
}

// apart returns a kind for one job alone. Jobs on network volumes may hang, and must not take the places of others.
func apart() chan struct{} { return make(chan struct{}, 1) }

func newPool() *pool {
	return &pool{
		fetches: newShares(fetchesMax), pulls: newShares(pullsMax),
		starts: make(chan struct{}, startsMax), copies: make(chan struct{}, startsMax), others: make(chan struct{}, othersMax),
		measures: make(chan struct{}, measuresMax), tidies: make(chan struct{}, tidiesMax),
		lanes: make(map[dcos.TaskID]*lane),
	}
}

// add queues a job behind the other jobs of its task.
func (p *pool) add(ctx context.Context, work *sync.WaitGroup, id dcos.TaskID, j job) {
	id = id.Row()
	p.mu.Lock()
	defer p.mu.Unlock()
	if l := p.lanes[id]; l != nil {
		l.queue = append(l.queue, j)
		if j.urgent {
			l.cancel()
		}
		return
	}
	jctx, cancel := context.WithCancel(ctx)
	l := &lane{queue: []job{j}, cancel: cancel}
	p.lanes[id] = l
	work.Go(func() { p.run(ctx, jctx, id, l) }) // until the lane is empty
}

// run runs the jobs of a lane.
func (p *pool) run(ctx, jctx context.Context, id dcos.TaskID, l *lane) {
	for {
		p.mu.Lock()
		if len(l.queue) == 0 {
			l.cancel()
			delete(p.lanes, id)
			p.mu.Unlock()
			return
		}
		j := l.queue[0]
		l.queue = l.queue[1:]
		if jctx.Err() != nil {
			jctx, l.cancel = context.WithCancel(ctx)
		}
		p.mu.Unlock()
		j.run(jctx)
	}
}

// run waits until a job of its kind may run, and runs it. A job that was canceled
// before is run as well, with a canceled context, because the core waits for its
// answer.
func (j *job) run(ctx context.Context) {
	if j.kind == nil {
		j.do(ctx)
		return
	}
	select {
	case j.kind <- struct{}{}:
		defer func() { <-j.kind }()
	case <-ctx.Done():
	}
	ctx, cancel := context.WithTimeout(ctx, j.timeout)
	defer cancel()
	j.do(ctx)
}
