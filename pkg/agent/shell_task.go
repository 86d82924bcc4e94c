package agent

import (
	"context"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

const waitAgainAfter = time.Second

// taskEffect carries out an effect that is about a task or a volume.
func (a *Agent) taskEffect(ctx context.Context, e Effect) {
	add := func(id dcos.TaskID, kind chan struct{}, timeout time.Duration, do func(ctx context.Context)) {
		a.jobs.add(ctx, &a.work, id, job{kind: kind, timeout: timeout, do: do})
	}
	p := a.jobs
	switch e := e.(type) {
	case PullImage:
		add(e.Task, nil, 0, func(ctx context.Context) { a.pull(ctx, e) })
	case CreateSandbox:
		add(e.Task, p.others, cleanTimeout, func(context.Context) { a.createSandbox(e) })
	case FetchArtifacts:
		add(e.Task, nil, 0, func(ctx context.Context) { a.fetchArtifacts(ctx, e) })
	case AttachVolumes:
		add(e.Task, p.others, cleanTimeout, func(context.Context) { a.attach(e) })
	case MountVolumes:
		add(e.Task, apart(), mountTimeout, func(ctx context.Context) { a.mount(ctx, e) })
	case MeasureVolumes:
		a.measure(ctx, e)
	case DestroyVolume:
		add(dcos.TaskID("volume "+e.ID), p.others, cleanTimeout, func(context.Context) { a.destroy(e) })
	case StartProcess:
		kind, timeout := p.starts, startTimeout
		if slices.ContainsFunc(e.Spec.Binds, func(b dcos.Bind) bool { return b.FromImage }) {
			kind, timeout = p.copies, copyTimeout
		}
		if slices.ContainsFunc(e.Spec.Binds, func(b dcos.Bind) bool { return b.Network }) {
			kind = apart()
		}
		add(e.Spec.Task, kind, timeout, func(jctx context.Context) { a.start(ctx, jctx, e) })
	case FitProcess:
		add(e.Task, p.others, adoptTimeout, func(context.Context) { a.fit(e) })
	case UpdateFiles:
		add(e.Task, p.others, adoptTimeout, func(context.Context) { a.updateFiles(e) })
	case Adopt:
		add(e.Task, p.others, adoptTimeout, func(jctx context.Context) { a.adopt(ctx, jctx, e) })
	case Signal:
		add(e.Task, p.others, adoptTimeout, func(context.Context) { a.signal(e) })
	case Kill:
		add(e.Task, p.others, adoptTimeout, func(context.Context) {
			if err := a.p.Runtime.Kill(e.Task); err != nil {
				a.p.Log.Warn("task could not be killed", "task", e.Task, "why", err)
			}
		})
	case AnswerExecutor:
		a.answerExecutor(e)
	case TellExecutor:
		a.tellExecutor(ctx, e)
	case RunCheck:
		a.check(ctx, e)
	case ExtendLease:
		a.extendLease(e)
	case Cleanup:
		kind := p.others
		if len(e.Network) > 0 {
			kind = apart()
		}
		a.jobs.add(ctx, &a.work, e.Task, job{kind: kind, timeout: cleanTimeout, urgent: true, do: func(ctx context.Context) {
			err := a.p.Runtime.Remove(ctx, e.Task)
			if err == nil && a.p.Images != nil {
				a.p.Images.Release(e.Task)
			}
			if err == nil {
				err = a.unmount(ctx, e)
			}
			if l := e.Owner; l != nil {
				a.noteUse(l.Task, l.Epoch, l.Mounts, e.EndedAt)
			}
			a.put(Cleaned{Task: e.Task, Err: err})
		}})
	case RemoveSandbox:
		add(e.Task, p.tidies, cleanTimeout, func(context.Context) {
			a.put(SandboxRemoved{Task: e.Task, Err: a.p.Sandboxes.Remove(e.Task)})
		})
	case MeasureSandbox:
		add(e.Task, p.tidies, cleanTimeout, func(ctx context.Context) {
			if n, err := a.p.Sandboxes.Usage(ctx, e.Task); err == nil {
				a.put(SandboxMeasured{Task: e.Task, Bytes: n})
			}
		})
	case List:
		a.work.Go(a.list)
	}
}

// extendLease does not use the pool: it only writes a few bytes for each task, and must
// not be delayed.
func (a *Agent) extendLease(e ExtendLease) {
	f, ok := a.p.Runtime.(Fencer)
	if !ok {
		return
	}
	for _, id := range e.Tasks {
		if err := f.Extend(id, e.Until); err != nil {
			a.p.Log.Warn("a lease could not be extended: the task ends with it", "task", id, "why", err)
		}
	}
}

func (a *Agent) list() {
	tasks, err := a.p.Runtime.List()
	if err != nil {
		a.put(Listed{Err: err})
		return
	}
	if a.p.Mounter != nil {
		tasks = append(tasks, a.p.Mounter.Tasks()...)
		slices.Sort(tasks)
		tasks = slices.Compact(tasks)
	}
	boxes, err := a.p.Sandboxes.List()
	a.put(Listed{Tasks: tasks, Sandboxes: boxes, Err: err})
}

func (a *Agent) createSandbox(e CreateSandbox) {
	out := SandboxReady{Task: e.Task, Shared: make(map[string]string, len(e.Shared))}
	out.Dir, out.Err = a.p.Sandboxes.Create(e.Task, e.User)
	s, ok := a.p.Sandboxes.(Sharer)
	for _, name := range e.Shared {
		switch {
		case !ok:
			out.Err = fmt.Errorf("%w: this node does not support directories shared by the containers of a pod", dcos.ErrInvalid)
		case out.Err == nil:
			out.Shared[name], out.Err = s.Share(e.Task, name)
		}
	}
	a.put(out)
}

func (a *Agent) pull(ctx context.Context, e PullImage) {
	images := a.p.Images
	if e.Isolated {
		images = a.p.Isolated
	}
	if images == nil {
		a.put(ImageReady{Task: e.Task, Err: fmt.Errorf("%w: this node cannot run images", dcos.ErrInvalid)})
		return
	}
	logins, remove, err := a.logins(ctx, e)
	if err != nil {
		a.put(ImageReady{Task: e.Task, Err: err})
		return
	}
	defer remove()
	img, err := images.Ensure(ctx, e.Task, e.Ref, e.Force, logins, a.jobs.pulls.turn(e.App))
	if err == nil {
		a.p.Log.Info("image is ready", "task", e.Task, "image", e.Ref, "digest", img.Digest)
	}
	a.put(ImageReady{Task: e.Task, Image: img, Err: err})
}

// logins returns the app's own credentials for an image, or nil. It downloads artifacts
// into a directory of their own, which remove removes. If the agent is killed before, its
// next start removes the directory, as a sandbox without a task.
func (a *Agent) logins(ctx context.Context, e PullImage) (_ *dcos.Logins, remove func(), err error) {
	switch {
	case len(e.Config) > 0:
		return &dcos.Logins{App: e.App, Config: e.Config}, func() {}, nil
	case len(e.Logins) == 0:
		return nil, func() {}, nil
	}
	id := "logins-" + e.Task.Row()
	remove = func() {
		if err := a.p.Sandboxes.Remove(id); err != nil {
			a.p.Log.Error("the registry credentials for an image could not be removed: they stay on the disk until the agent is restarted", "task", e.Task, "why", err)
		}
	}
	dir, err := a.p.Sandboxes.Create(id, e.User)
	if err == nil {
		err = a.fetch(ctx, e.App, dir, e.Logins, e.Isolated)
	}
	if err != nil {
		remove()
		return nil, nil, fmt.Errorf("logins for image %s: %w", e.Ref, err)
	}
	return &dcos.Logins{App: e.App, Dir: dir}, remove, nil
}

func (a *Agent) fetchArtifacts(ctx context.Context, e FetchArtifacts) {
	begin := time.Now()
	err := a.fetch(ctx, e.App, e.Dir, e.All, e.Isolated)
	if err == nil {
		a.p.Log.Info("artifacts are in the sandbox", "task", e.Task, "artifacts", len(e.All), "took", time.Since(begin))
	}
	a.put(Fetched{Task: e.Task, Err: err})
}

// fetch downloads files into a directory when it is the app's turn.
func (a *Agent) fetch(ctx context.Context, app dcos.AppID, dir string, all []dcos.Artifact, isolated bool) error {
	fetcher := a.p.Fetcher
	if isolated {
		fetcher = a.p.Outside
	}
	if fetcher == nil {
		return fmt.Errorf("%w: this node cannot download artifacts", dcos.ErrInvalid)
	}
	if a.jobs.fetches.enter(ctx, app) {
		defer a.jobs.fetches.leave(app)
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	return fetcher.Fetch(ctx, dir, all)
}

// start starts a process and, after Started, watches it. ctx ends with the agent, jctx
// with the job.
func (a *Agent) start(ctx, jctx context.Context, e StartProcess) {
	begin, s := time.Now(), &e.Spec
	unpause, err := a.servePause(ctx, e.Pausing)
	if err != nil {
		a.put(Started{Task: s.Task, Err: err})
		return
	}
	pid, endpoint, err := a.startProcess(jctx, e)
	if ctx.Err() != nil {
		unpause()
		if endpoint != nil {
			endpoint.Close()
		}
		return // the next run of the agent finds out whether the task runs
	}
	a.put(Started{Task: s.Task, Pid: pid, IP: a.address(s.Task, err == nil), Err: err})
	if err != nil {
		unpause()
		a.p.Log.Warn("task not started", "task", s.Task, "why", err)
		return
	}
	a.p.Log.Info("task started", "task", s.Task, "pid", pid, "took", time.Since(begin))
	stop := a.serveEndpoint(ctx, s.Task, e.Executor, endpoint)
	a.watch(ctx, s.Task, func() { stop(); unpause() })
}

func (a *Agent) fit(e FitProcess) {
	var err error
	if f, ok := a.p.Runtime.(Resizer); ok {
		err = f.Resize(e.Task, e.Limits)
	}
	if err != nil {
		a.p.Log.Warn("task could not be resized", "task", e.Task, "cpus", e.Limits.CPUs, "mem", e.Limits.MemBytes, "why", err)
	} else {
		a.p.Log.Info("task resized", "task", e.Task, "cpus", e.Limits.CPUs, "mem", e.Limits.MemBytes)
	}
	a.put(Fitted{Task: e.Task, Version: e.Version, Err: err})
}

func (a *Agent) updateFiles(e UpdateFiles) {
	if u, ok := a.p.Runtime.(FileUpdater); ok {
		if err := u.UpdateFiles(e.Task, e.Files); err != nil {
			a.put(FilesNotUpdated{Task: e.Task, Err: err})
		}
	}
}

// address returns a task's address in its own network, or "" if it has none or was not
// started.
func (a *Agent) address(id dcos.TaskID, started bool) string {
	if n, ok := a.p.Runtime.(Networked); ok && started {
		return n.Address(id)
	}
	return ""
}

// adopt looks for a process and, after Adopted, watches it if it is alive. The contexts
// are those of start.
func (a *Agent) adopt(ctx, jctx context.Context, e Adopt) {
	id := e.Task
	alive, exit, err := a.p.Runtime.Adopt(jctx, id)
	if ctx.Err() != nil {
		return
	}
	ev := Adopted{Task: id, Alive: alive, Exit: exit, IP: a.address(id, alive || exit != nil), Err: err}
	if exit != nil {
		x := a.exited(id, *exit)
		ev.Exit, ev.Detail, ev.Said, ev.Crowded, ev.Found = &x.Exit, x.Detail, x.Said, x.Crowded, x.Found
	}
	if err != nil {
		a.put(ev)
		return
	}
	unpause, err := a.servePause(ctx, e.Pausing)
	if err != nil {
		a.p.Log.Warn("a backup cannot reach the agent again, and will fail", "task", id, "why", err)
	}
	if !alive {
		unpause()
	}
	a.put(ev)
	if alive {
		a.p.Log.Info("task adopted", "task", id)
		stop := a.serveEndpoint(ctx, id, e.Executor, a.reopenEndpoint(jctx, e))
		a.watch(ctx, id, func() { stop(); unpause() })
	}
}

// watch reports the end of a running process to the core. Before that, and when ctx ends, it
// calls over.
func (a *Agent) watch(ctx context.Context, id dcos.TaskID, over func()) {
	a.work.Go(func() { // until the process or ctx ends
		for {
			exit, err := a.p.Runtime.Wait(ctx, id)
			if ctx.Err() != nil {
				over()
				return
			}
			if err == nil {
				over()
				a.p.Log.Info("task ended", "task", id, "how", exit.String())
				a.put(a.exited(id, exit))
				return
			}
			a.p.Log.Warn("task cannot be watched; will retry", "task", id, "why", err)
			sleep.For(ctx, waitAgainAfter)
		}
	})
}

// exited returns the event for an exit. It must be called before the task is removed.
func (a *Agent) exited(id dcos.TaskID, exit dcos.Exit) Exited {
	if j, ok := a.p.Runtime.(CrowdingJudge); ok && (j.Crowded(id) || exit.OOM && j.Starved(id)) {
		exit.OOM = false // it was not its own limit
		return Exited{Task: id, Exit: exit, Crowded: true, Found: a.examine(id, exit.At)}
	}
	return Exited{Task: id, Exit: exit, Detail: a.detail(id, exit), Said: a.said(id, exit), Found: a.examine(id, exit.At)}
}

// detail explains an exit.
func (a *Agent) detail(id dcos.TaskID, exit dcos.Exit) string {
	if m, ok := a.p.Runtime.(MemoryExplainer); ok && exit.OOM {
		return m.OOMDetails(id)
	}
	if c, ok := a.p.Runtime.(LossCounter); ok {
		if n := c.LostOutput(id); n > 0 { // `dcos run` looks for "bytes of output were lost"
			return fmt.Sprintf("%d bytes of output were lost, because the node's disk was full or failed", n)
		}
	}
	return ""
}

func (a *Agent) signal(e Signal) {
	sig := e.Sig
	if sig == 0 {
		sig = int(syscall.SIGTERM)
	}
	if err := a.p.Runtime.Signal(e.Task, sig); err != nil {
		a.p.Log.Warn("task could not be signaled", "task", e.Task, "signal", sig, "why", err)
	}
}
