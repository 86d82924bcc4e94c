package agent

import (
	"context"
	"log/slog"
	"net"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/guard"
	"github.com/dcos-go/dcos/pkg/agent/health"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// Runtime runs tasks. A Runtime in a later process finds what this one started, until
// Remove is called.
type Runtime interface {
	// Start returns once the task's program runs. It returns dcos.ErrConflict if the
	// task exists already. After an error nothing of the task runs.
	Start(ctx context.Context, s dcos.Spec) (pid int, err error)
	// Adopt finds a task that an earlier process may have started. The task is alive,
	// or has an exit, or (neither) is unknown.
	Adopt(ctx context.Context, id dcos.TaskID) (alive bool, exit *dcos.Exit, err error)
	// Wait returns when the task has ended.
	Wait(ctx context.Context, id dcos.TaskID) (dcos.Exit, error)
	// Signal and Kill do nothing if the task does not run.
	Signal(id dcos.TaskID, signal int) error
	Kill(id dcos.TaskID) error
	// Remove kills whatever runs of a task and removes everything that belongs to it.
	// It is idempotent, and allowed at any time.
	Remove(ctx context.Context, id dcos.TaskID) error
	// List returns the tasks that were started and not removed.
	List() ([]dcos.TaskID, error)
}

// Fencer is a Runtime that ends tasks when their lease (dcos.Spec.Lease) runs out, also
// if this process does not run.
type Fencer interface {
	// Extend extends a task's lease. The time is by the clock of Parts.Now.
	Extend(id dcos.TaskID, until time.Time) error
}

// MemoryExplainer is a Runtime that can describe how a task exceeded its memory.
type MemoryExplainer interface {
	OOMDetails(id dcos.TaskID) string
}

// CrowdingJudge is a Runtime that knows whether the kernel has killed a process of a task
// that was within its own limits. Crowded is for best-effort tasks and those with a guess, Starved for all.
type CrowdingJudge interface {
	Crowded(id dcos.TaskID) bool
	Starved(id dcos.TaskID) bool
}

// LossCounter is a Runtime that knows how much of an ended task's output is not in its log.
type LossCounter interface {
	LostOutput(id dcos.TaskID) (bytes uint64)
}

// Networked is a Runtime that gives tasks networks of their own (dcos.Spec.Bridge).
type Networked interface {
	// Address returns the address of a started task, or "" if it uses the machine's.
	Address(id dcos.TaskID) string
}

// Resizer is a Runtime that can change the CPU and memory limits of running tasks.
type Resizer interface {
	// Resize succeeds without effect where the Runtime limits nothing.
	Resize(id dcos.TaskID, l dcos.Limits) error
}

// FileUpdater is a Runtime that can change the files of running tasks.
type FileUpdater interface {
	// UpdateFiles replaces the text of those files that change in place. files are all
	// that the task was started with. It succeeds if the task was not started.
	UpdateFiles(id dcos.TaskID, files []dcos.LaunchFile) error
}

// Images makes images available on the node.
type Images interface {
	// Ensure makes an image available to the task until Release, and pulls it if
	// necessary. Before it pulls, it calls turn, which waits until the task may pull
	// and returns a function that ends its turn, or nil if ctx ended first. Ensure
	// itself limits how long a pull takes. logins may be nil. They are untrusted and
	// used for this image only.
	Ensure(ctx context.Context, task dcos.TaskID, ref string, forcePull bool, logins *dcos.Logins, turn func(context.Context) func()) (dcos.Unpacked, error)
	// Release is idempotent, and allowed for any task. Processes that still use the
	// image's layers keep them.
	Release(task dcos.TaskID)
}

// Fetcher downloads files into sandboxes. They belong to the sandbox's owner.
type Fetcher interface {
	Fetch(ctx context.Context, dir string, all []dcos.Artifact) error
}

// Sandboxes manages the tasks' directories.
type Sandboxes interface {
	// Create creates a task's directory, owned by the user, unless it exists. The
	// directory of a pod's container is inside the pod's.
	Create(id dcos.TaskID, user string) (dir string, err error)
	// Remove succeeds if there is no directory.
	Remove(id dcos.TaskID) error
	// List returns the tasks that have a directory.
	List() ([]dcos.TaskID, error)
	// Usage returns the bytes on disk of a task's directory.
	Usage(ctx context.Context, id dcos.TaskID) (int64, error)
}

// Sharer is implemented by Sandboxes that support directories shared by the containers
// of a pod.
type Sharer interface {
	// Share creates a shared directory for a container, unless it exists.
	Share(container dcos.TaskID, name string) (dir string, err error)
}

// Volumes manages the node's persistent volumes.
type Volumes interface {
	// AttachOn gives a volume to the task of an epoch, and creates it on a disk if it does not
	// exist. It returns dcos.ErrConflict if a task of a higher epoch had the volume.
	AttachOn(disk string, id dcos.VolumeID, epoch dcos.Epoch, size int64, user string) (dir string, err error)
	// Find returns the directory of a volume, whichever task has it. It returns
	// dcos.ErrNotFound if the volume is not on this node.
	Find(id dcos.VolumeID) (dir string, err error)
	// Destroy succeeds if the volume does not exist.
	Destroy(id dcos.VolumeID) error
	// Measure returns the volume's bytes on disk, or a number above limit if it exceeds
	// that.
	Measure(ctx context.Context, id dcos.VolumeID, limit int64) (int64, error)
}

// Journal stores the checkpoint. It must not be used after it returned an error.
type Journal interface {
	Append(recs ...[]byte) error
	Sync() error
	// Compact replaces all records by live, durably and atomically.
	Compact(live [][]byte) error
}

// Prober runs checks. It returns within the check's timeout, which ctx carries.
type Prober interface {
	Check(ctx context.Context, id dcos.TaskID, c dcos.Check) health.Outcome
}

// Names keeps the answers to the DNS names that tasks ask for. Its methods do not block.
type Names interface {
	// Resend makes it pass all names to Agent.AskNames.
	Resend()
	// Answer passes on a master's answers.
	Answer(a wire.Answers)
}

// Tables keeps the tables of edges, virtual IPs and the overlay. Its methods do not block.
type Tables interface {
	// Begin makes it pass its first report of a session to Agent.ReportTables.
	Begin()
	// Update passes on a master's changes.
	Update(m wire.Tables)
	// Drop ends what the tables have set up, and forgets them.
	Drop()
}

// Parts are the services that an Agent uses. Those marked as optional may be nil.
type Parts struct {
	Runtime   Runtime
	Images    Images // optional: without it the node runs no images
	Isolated  Images // the same for the tasks of teams
	Prober    Prober // optional: without it no check has a result
	Sandboxes Sandboxes
	Fetcher   Fetcher // optional: without it the node downloads no artifacts
	Outside   Fetcher // the same for the tasks of teams
	Volumes   Volumes // optional: without it the node has no persistent volumes
	Pauses    Pauses  // optional: without it backups that pause tasks fail
	Mounter   Mounter // optional: without it the node has no network volumes
	Names     Names   // optional: without it tasks use the machine's name servers
	Tables    Tables  // optional: without it the node directs no traffic
	Journal   Journal // open; its records are passed to New
	// Master returns the session port of a master to try if no leader is known, each
	// time of another one, or "" if there is none.
	Master func() string
	// Dial connects to the session port of the master at addr.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Probe reports whether the machine at addr is alive. An error means that this
	// could not be determined.
	Probe func(ctx context.Context, addr string) (alive bool, err error)
	// Usage returns the node's current usage. Optional.
	Usage func(ctx context.Context) (wire.Usage, error)
	// TaskUse returns what each task has used since the last call. Optional.
	TaskUse func() map[dcos.TaskID]TaskUse
	// Look carries out the effect of that name. It is needed only with Config.LendWindow.
	Look func(reins guard.Reins, weigh bool) (guard.Reading, error)
	// Rank, if set, carries out Look.Ranks.
	Rank func([]guard.Rank)
	// Weigh returns how much of the node's disk a task's files use. Optional.
	Weigh func(ctx context.Context, id dcos.TaskID) (Weight, error)
	// ServeExecutor serves the endpoint of a custom executor until ctx ends, and closes it.
	// Optional: without it the node runs no such executors.
	ServeExecutor func(ctx context.Context, l net.Listener, x *Executor)
	// Now is the clock; nil means time.Now. Leases need a clock that cannot be set and
	// that does not stop while the machine is suspended.
	Now func() time.Time
	Log *slog.Logger
}

func (a *Agent) rank(all []guard.Rank) {
	if a.p.Rank != nil {
		a.p.Rank(all)
	}
}
