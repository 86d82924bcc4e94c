package client

import (
	"context"
	"net/http"
)

// ClusterBackupSettings turns the backups of the whole cluster on, or changes them. Fields that are
// left out keep their values.
type ClusterBackupSettings struct {
	Target   BackupPlace `json:"target,omitzero"`
	Schedule string      `json:"schedule,omitempty"` // five fields of cron in UTC, or "never"
	Keep     int         `json:"keep,omitempty"`
	Rules    BackupRules `json:"rules,omitzero"`
	// Except are apps, services and groups that need no backup from now on. Include takes that back.
	Except  []string `json:"except,omitempty"`
	Include []string `json:"include,omitempty"`
	// RecoveryKey is needed if the cluster has none; see SuggestRecoveryKey.
	RecoveryKey string `json:"recoveryKey,omitempty"`
}

// ClusterBackups says how the whole cluster is backed up.
type ClusterBackups struct {
	State string `json:"state" enum:"off,idle,running,failing"`
	// Pending says what is due or under way, and Problems what has failed.
	Pending  []string    `json:"pending" null:"never"`
	Problems []string    `json:"problems" null:"never"`
	Target   BackupPlace `json:"target,omitzero"`
	Schedule string      `json:"schedule,omitempty"`
	Keep     int         `json:"keep,omitempty"`
	Rules    BackupRules `json:"rules,omitzero"`
	Except   []string    `json:"except" null:"never"`
	// KeyID names the recovery key of new backups, which has been in use since KeySince.
	KeyID    string `json:"keyId,omitempty"`
	KeySince string `json:"keySince,omitempty"`
	// Parts are what a restore would bring back now.
	Parts []BackupPart `json:"parts" null:"never"`
	Gaps  []BackupGap  `json:"gaps" null:"never"`
}

// BackupPart is the state of the masters, or the data of one service or app.
type BackupPart struct {
	Of string `json:"of"` // an id, or "masters"
	// Backup is a name, and At when that backup began. Both are "" if there is none.
	Backup string `json:"backup,omitempty"`
	At     string `json:"at,omitempty"`
}

// BackupGap is data that no backup covers. Why continues a sentence that begins with its id.
type BackupGap struct {
	Of  string `json:"of"`
	Why string `json:"why"`
}

// RecoveryKey is the key to all encrypted backups of a cluster.
type RecoveryKey struct {
	Key string `json:"key"`
}

// Recovery is the last restore of the whole cluster.
type Recovery struct {
	State     string          `json:"state" enum:"none,restoring,done"`
	At        string          `json:"at,omitempty"`
	From      string          `json:"from,omitempty"`
	Rehearsal bool            `json:"rehearsal,omitempty"`
	Awaits    int             `json:"awaits,omitempty"` // the nodes that must have joined before tasks start
	Parts     []RecoveredPart `json:"parts" null:"never"`
	Notes     []string        `json:"notes" null:"never"`
}

// RecoveredPart is how far a part has come.
type RecoveredPart struct {
	BackupPart
	// State is deferred for an app without the instances that are to get the data, and empty without a backup.
	State   string `json:"state" enum:"restoring,deferred,restored,empty"`
	Logs    bool   `json:"logs,omitempty"`   // the logs after the backup are replayed too
	LogsTo  string `json:"logsTo,omitempty"` // when the last of them was stored
	Problem string `json:"problem,omitempty"`
}

const (
	clusterBackupsPath = "/dcos/v1/cluster-backups"
	recoveryKeyPath    = "/dcos/v1/recovery-key"
)

// ClusterBackups returns how the whole cluster is backed up.
func (c *Client) ClusterBackups(ctx context.Context) (out ClusterBackups, err error) {
	err = c.do(ctx, call{method: http.MethodGet, path: clusterBackupsPath}, &out)
	return out, err
}

// SetClusterBackups turns the backups of the whole cluster on, or changes them.
func (c *Client) SetClusterBackups(ctx context.Context, to ClusterBackupSettings) error {
	return c.do(ctx, call{method: http.MethodPut, path: clusterBackupsPath, body: to}, nil)
}

// StartClusterBackup makes all backups due at once. They have ended when nothing is pending.
func (c *Client) StartClusterBackup(ctx context.Context) error {
	return c.do(ctx, call{method: http.MethodPost, path: clusterBackupsPath}, nil)
}

// StopClusterBackups turns the backups of the whole cluster off. Those that exist stay.
func (c *Client) StopClusterBackups(ctx context.Context) error {
	return c.do(ctx, call{method: http.MethodDelete, path: clusterBackupsPath}, nil)
}

// SuggestRecoveryKey returns a random key, and changes nothing. Store it before you set it: no request
// returns it again.
func (c *Client) SuggestRecoveryKey(ctx context.Context) (out RecoveryKey, err error) {
	err = c.do(ctx, call{method: http.MethodGet, path: recoveryKeyPath + "/suggestion"}, &out)
	return out, err
}

// SetRecoveryKey has all backups go on in new folders, encrypted with a key.
func (c *Client) SetRecoveryKey(ctx context.Context, key RecoveryKey) error {
	return c.do(ctx, call{method: http.MethodPut, path: recoveryKeyPath, body: key}, nil)
}

// Recovery returns the last restore of the whole cluster.
func (c *Client) Recovery(ctx context.Context) (out Recovery, err error) {
	err = c.do(ctx, call{method: http.MethodGet, path: "/dcos/v1/recovery"}, &out)
	return out, err
}
