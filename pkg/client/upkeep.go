package client

import (
	"context"
	"net/http"
)

// RebootRequest begins a rolling reboot.
type RebootRequest struct {
	// Machines are ids, host names or addresses of nodes and masters. All stands for all but rented ones.
	Machines []string `json:"machines,omitempty"`
	All      bool     `json:"all,omitempty"`
	// Parallel is how many machines may take their turn at once, and TimeoutSeconds how long each
	// phase of one may take. 0 means the default.
	Parallel       int `json:"parallel,omitempty"`
	TimeoutSeconds int `json:"timeoutSeconds,omitempty"`
	// DeadlineSeconds is as in DrainRequest.
	DeadlineSeconds int `json:"deadlineSeconds,omitempty"`
	// AllowDowntime also reboots machines that something cannot do without.
	AllowDowntime bool `json:"allowDowntime,omitempty"`
}

// Reboot is the last rolling reboot.
type Reboot struct {
	// State is stopped while a machine is overdue, and incomplete if the reboot has ended and skipped some.
	State     string `json:"state" enum:"none,running,stopped,done,incomplete,cancelled"`
	StartedAt string `json:"startedAt,omitempty"`
	Total     int    `json:"total"`
	Done      int    `json:"done"`
	Waiting   int    `json:"waiting"`
	// Machines leaves out those that are done, or only wait for their turn.
	Machines []RebootMachine `json:"machines" null:"never"`
}

// RebootMachine is a machine in a rolling reboot.
type RebootMachine struct {
	ID      string `json:"id"` // of its node or, without one, its master
	Name    string `json:"name"`
	Phase   string `json:"phase" enum:"waiting,checking,draining,rebooting,recovering,skipped"`
	Since   string `json:"since"`
	Why     string `json:"why,omitempty"`
	Overdue bool   `json:"overdue,omitempty"`
}

// SnapshotSettings turns scheduled snapshots on or changes them. Fields that are left out keep their values.
type SnapshotSettings struct {
	Target   BackupPlace `json:"target,omitzero"`
	Schedule string      `json:"schedule,omitempty"` // five fields of cron in UTC
	Keep     int         `json:"keep,omitempty"`
	// Now makes a snapshot due at once, as a new target does.
	Now bool `json:"now,omitempty"`
}

// SnapshotSchedule says when and where the masters save their state.
type SnapshotSchedule struct {
	State    string      `json:"state" enum:"off,due,idle,failing"`
	Target   BackupPlace `json:"target"`
	Folder   string      `json:"folder,omitempty"` // in which the files are
	Schedule string      `json:"schedule,omitempty"`
	Keep     int         `json:"keep,omitempty"`
	NextAt   string      `json:"nextAt,omitempty"`
	Problem  string      `json:"problem,omitempty"`
	// SavedAt and Bytes are those of the last snapshot.
	SavedAt string   `json:"savedAt,omitempty"`
	Bytes   int64    `json:"bytes,omitempty"`
	Files   []string `json:"files" null:"never"` // the newest first
}

const rebootPath, snapshotsPath = "/dcos/v1/reboot", "/dcos/v1/snapshot/schedule"

// Reboot returns the last rolling reboot.
func (c *Client) Reboot(ctx context.Context) (out Reboot, err error) {
	err = c.do(ctx, call{method: http.MethodGet, path: rebootPath}, &out)
	return out, err
}

// StartReboot begins a rolling reboot, which the cluster carries out by itself.
func (c *Client) StartReboot(ctx context.Context, r RebootRequest) error {
	return c.do(ctx, call{method: http.MethodPost, path: rebootPath, body: r}, nil)
}

// CancelReboot ends the rolling reboot. Machines that are on their way down still reboot.
func (c *Client) CancelReboot(ctx context.Context) error {
	return c.do(ctx, call{method: http.MethodDelete, path: rebootPath}, nil)
}

// SnapshotSchedule returns the schedule of snapshots.
func (c *Client) SnapshotSchedule(ctx context.Context) (out SnapshotSchedule, err error) {
	err = c.do(ctx, call{method: http.MethodGet, path: snapshotsPath}, &out)
	return out, err
}

// ScheduleSnapshots turns scheduled snapshots on, or changes them.
func (c *Client) ScheduleSnapshots(ctx context.Context, to SnapshotSettings) error {
	return c.do(ctx, call{method: http.MethodPut, path: snapshotsPath, body: to}, nil)
}

// StopSnapshots turns scheduled snapshots off. Those that exist stay.
func (c *Client) StopSnapshots(ctx context.Context) error {
	return c.do(ctx, call{method: http.MethodDelete, path: snapshotsPath}, nil)
}
