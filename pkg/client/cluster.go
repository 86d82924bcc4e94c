package client

import (
	"context"
	"net/http"
	"net/url"
	"strings"
)

// Services lists apps with the packages they were installed from.
func (c *Client) Services(ctx context.Context, q Query) (List[Service], error) {
	return list[Service](ctx, c, "services", q)
}

// Service returns an app with the package it was installed from.
func (c *Client) Service(ctx context.Context, id string) (Service, error) {
	var out Service
	return out, c.get(ctx, "services/"+strings.TrimPrefix(appPath(id), "/apps/"), nil, &out)
}

// InstalledPackages lists the installed packages in short form.
func (c *Client) InstalledPackages(ctx context.Context, q Query) (List[InstalledPackage], error) {
	return list[InstalledPackage](ctx, c, "packages", q)
}

// Events lists the timeline, newest first: who changed what, unless q.Show asks for more.
func (c *Client) Events(ctx context.Context, q Query) (List[Event], error) {
	return list[Event](ctx, c, "events", q)
}

// Cluster returns a summary of the cluster.
func (c *Client) Cluster(ctx context.Context) (ClusterStatus, error) {
	var out ClusterStatus
	return out, c.get(ctx, "cluster", nil, &out)
}

// StaleCluster returns the summary last known to the master that answers. It
// works without a majority of the masters.
func (c *Client) StaleCluster(ctx context.Context) (ClusterStatus, error) {
	var out ClusterStatus
	return out, c.get(ctx, "cluster", Query{Stale: true}.values(), &out)
}

// Why explains why an app's instances are not running.
func (c *Client) Why(ctx context.Context, app string) (Why, error) {
	var out Why
	return out, c.get(ctx, "why/"+strings.TrimPrefix(appPath(app), "/apps/"), nil, &out)
}

// Version returns the version of the master that answers.
func (c *Client) Version(ctx context.Context) (Version, error) {
	var out Version
	return out, c.get(ctx, "version", nil, &out)
}

// StateWords returns the words for states, with their glyphs.
func (c *Client) StateWords(ctx context.Context) ([]StateWord, error) {
	var out struct{ States []StateWord }
	err := c.get(ctx, "meta/enums", nil, &out)
	return out.States, err
}

// UpgradeFinished answers POST /dcos/v1/upgrade/finish. Level is the cluster's
// new feature level, or what it would become in a dry run.
type UpgradeFinished struct {
	Level  uint64 `json:"featureLevel"`
	Before uint64 `json:"before"`
	DryRun bool   `json:"dryRun,omitempty"`
}

// FinishUpgrade enables the features of the version that the masters run. It
// returns dcos.ErrConflict if a master does not support them. Afterwards there
// is no way back to the previous version.
func (c *Client) FinishUpgrade(ctx context.Context, dryRun bool) (UpgradeFinished, error) {
	q := url.Values{}
	if dryRun {
		q.Set("dryRun", "true")
	}
	var out UpgradeFinished
	return out, c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/upgrade/finish", query: q}, &out)
}

// GossipKeys are the cluster's gossip keys and the progress of a rotation.
type GossipKeys struct {
	Serial  uint64      `json:"serial"` // increases with every step
	Step    string      `json:"step"`   // settled, spread or use
	Since   string      `json:"since,omitempty"`
	Keys    []GossipKey `json:"keys" null:"never"`
	Members int         `json:"members"`              // machines that are alive according to gossip
	Waiting []string    `json:"waiting" null:"never"` // members that do not have exactly these keys yet
	Problem string      `json:"problem,omitempty"`
}

// GossipKey is one key, identified by its fingerprint.
type GossipKey struct {
	ID       string `json:"id"`
	Encrypts bool   `json:"encrypts"`
}

// GossipKeys returns the fingerprints of the gossip keys and the progress of a
// rotation.
func (c *Client) GossipKeys(ctx context.Context) (GossipKeys, error) {
	var out GossipKeys
	return out, c.get(ctx, "gossip/keys", nil, &out)
}

// RotateGossipKey starts a rotation of the gossip key. The leader finishes it
// by itself; GossipKeys returns the progress.
func (c *Client) RotateGossipKey(ctx context.Context, dryRun bool) (GossipKeys, error) {
	q := url.Values{}
	if dryRun {
		q.Set("dryRun", "true")
	}
	var out GossipKeys
	return out, c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/gossip/keys/rotate", query: q}, &out)
}
