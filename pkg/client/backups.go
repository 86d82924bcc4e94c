package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
)

// BackupPlace is a folder for backups.
type BackupPlace struct {
	// URL is s3://BUCKET/FOLDER, or a path that the machines share. The other fields are for S3.
	URL      string `json:"url,omitempty"`
	Endpoint string `json:"endpoint,omitempty"` // "" means Amazon
	Region   string `json:"region,omitempty"`
	CA       string `json:"ca,omitempty"`     // the store's authority, in PEM
	Secret   string `json:"secret,omitempty"` // the path of the secret with the access key
}

// BackupSettings turns backups on or changes them. Fields that are left out keep their values.
type BackupSettings struct {
	Target   BackupPlace `json:"target,omitzero"`
	Schedule string      `json:"schedule,omitempty"` // five fields of cron in UTC, or "never"
	Keep     int         `json:"keep,omitempty"`
	Rules    BackupRules `json:"rules,omitzero"`
	// Before and After are shell commands that run in an app's tasks around a backup. "" removes one.
	Before *string `json:"before,omitempty"`
	After  *string `json:"after,omitempty"`
	// TrialStart is false for an app whose trials are only to restore its files.
	TrialStart *bool `json:"trialStart,omitempty"`
}

// BackupRules say which older backups stay, and when backups are tried. In a request, fields that
// are left out keep their values.
type BackupRules struct {
	// These each keep the last backup of so many days, weeks or months that have one.
	KeepDaily   *int   `json:"keepDaily,omitempty"`
	KeepWeekly  *int   `json:"keepWeekly,omitempty"`
	KeepMonthly *int   `json:"keepMonthly,omitempty"`
	Trials      string `json:"trials,omitempty"` // five fields of cron in UTC, or "never"
}

// BackupSeries is the backups of one service or app in one target.
type BackupSeries struct {
	ID       string      `json:"id"` // also its folder in the target
	Of       string      `json:"of"`
	Kind     string      `json:"kind"` // a package, or "volumes"
	Target   BackupPlace `json:"target"`
	Schedule string      `json:"schedule"`
	Keep     int         `json:"keep"`
	// State is orphaned if the service or app is gone.
	State string `json:"state" enum:"idle,waiting,running,stopped,orphaned"`
	Why   string `json:"why,omitempty"` // what a backup that is due waits for
	// Problem says how the last backup has failed, or why one was missed.
	Problem string `json:"problem,omitempty"`
	NextAt  string `json:"nextAt,omitempty"`
	// Ended counts the attempts that have ended, and Awaited is that count after those that are
	// running or due.
	Ended   uint64   `json:"ended"`
	Awaited uint64   `json:"awaited"`
	Backups []Backup `json:"backups"` // the newest first
	// Notes say why the newest backup in the list may not be the one to restore.
	Notes     []string    `json:"notes,omitempty"`
	Rules     BackupRules `json:"rules,omitzero"`
	Before    string      `json:"before,omitempty"`
	After     string      `json:"after,omitempty"`
	Encrypted bool        `json:"encrypted,omitempty"`
	// Inherits means that target, schedule and rules follow those of the cluster's backups.
	Inherits bool         `json:"inherits,omitempty"`
	Trial    BackupTrials `json:"trial,omitzero"`
}

// BackupTrials describes the trial restores of a series.
type BackupTrials struct {
	// Ended and Awaited count trials, as those of a BackupSeries count attempts.
	Ended   uint64 `json:"ended"`
	Awaited uint64 `json:"awaited"`
	Doing   string `json:"doing,omitempty"` // what one that is due or under way does
	NextAt  string `json:"nextAt,omitempty"`
	NoStart bool   `json:"noStart,omitempty"` // see BackupSettings.TrialStart
	// The other fields are about the last one that has ended.
	Backup     string `json:"backup,omitempty"`
	At         string `json:"at,omitempty"`
	Failure    string `json:"failure,omitempty"`
	NotStarted string `json:"notStarted,omitempty"` // why no copy was run on the data
}

// Backup is a verified backup.
type Backup struct {
	Name  string `json:"name"`
	At    string `json:"at"`    // when it was complete
	Bytes int64  `json:"bytes"` // in the target
	// Changed means that files changed while they were copied.
	Changed bool  `json:"changed,omitempty"`
	Added   int64 `json:"added,omitempty"` // the bytes that no earlier backup had
	// Instant says how the files of each instance came to show one moment, if they do.
	Instant      string `json:"instant,omitempty" enum:"idle,reflink,paused"`
	PausedMillis int64  `json:"pausedMillis,omitempty"`
}

// RestoreRequest restores a backup into a new service or app.
type RestoreRequest struct {
	// Of is a service or app with listed backups. For others, From is the folder of their series,
	// and Name and either Package or App are needed.
	Of   string      `json:"of,omitempty"`
	From BackupPlace `json:"from,omitzero"`
	Name string      `json:"name,omitempty"` // "" means the newest
	At   string      `json:"at,omitempty"`   // a point in time, for packages that keep logs
	As   string      `json:"as"`             // the new id
	// RecoveryKey opens the folder in From if that is encrypted. The masters keep it.
	RecoveryKey string `json:"recoveryKey,omitempty"`
	// Options are merged into those of the old service.
	Package        string          `json:"package,omitempty"`
	PackageVersion string          `json:"packageVersion,omitempty"`
	Options        json.RawMessage `json:"options,omitempty"`
	// App is the definition of an app or pod, in place of the old one's.
	App json.RawMessage `json:"app,omitempty"`
}

// Restore is a restore under way.
type Restore struct {
	ID      string `json:"id"` // of the service or app that gets the data
	From    string `json:"from"`
	Name    string `json:"name"`
	At      string `json:"at,omitempty"`
	Problem string `json:"problem,omitempty"`
}

// Backups lists the series of backups.
func (c *Client) Backups(ctx context.Context, q Query) (List[BackupSeries], error) {
	return list[BackupSeries](ctx, c, "backups", q)
}

func backupsPath(id string) string {
	return "/dcos/v1/backups/" + strings.TrimPrefix(appPath(id), "/apps/")
}

// SetBackups turns the backups of a service or app on, or changes them.
func (c *Client) SetBackups(ctx context.Context, id string, to BackupSettings) (out BackupSeries, err error) {
	err = c.do(ctx, call{method: http.MethodPut, path: backupsPath(id), body: to}, &out)
	return out, err
}

// StartBackup makes a backup due at once. It has ended when the series' Ended has reached the
// Awaited of the answer.
func (c *Client) StartBackup(ctx context.Context, id string) (out BackupSeries, err error) {
	err = c.do(ctx, call{method: http.MethodPost, path: backupsPath(id)}, &out)
	return out, err
}

// StopBackups turns the backups of a service or app off. Those that exist stay.
func (c *Client) StopBackups(ctx context.Context, id string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: backupsPath(id)}, nil)
}

// ForgetBackups takes the stopped and orphaned series of an id off the list. It deletes no data.
func (c *Client) ForgetBackups(ctx context.Context, id string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: backupsPath(id), query: url.Values{"forget": {"true"}}}, nil)
}

// StartRestore begins a restore. It has ended when Restores no longer lists it.
func (c *Client) StartRestore(ctx context.Context, r RestoreRequest) (out Restore, err error) {
	err = c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/restores", body: r}, &out)
	return out, err
}

// Restores lists the restores under way.
func (c *Client) Restores(ctx context.Context, q Query) (List[Restore], error) {
	return list[Restore](ctx, c, "restores", q)
}

// CancelRestore lets those instances of an app start empty that wait for the data of a backup.
func (c *Client) CancelRestore(ctx context.Context, id string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: "/dcos/v1/restores" + strings.TrimPrefix(appPath(id), "/apps")}, nil)
}

// TryBackup makes a trial restore of the newest backup due at once.
func (c *Client) TryBackup(ctx context.Context, id string) (out BackupSeries, err error) {
	err = c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/backup-trials" + strings.TrimPrefix(appPath(id), "/apps")}, &out)
	return out, err
}
