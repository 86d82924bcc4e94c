package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// ErrNoEarlierVersion reports that an app or pod has only ever had one configuration, apart
// from those that never came up. It wraps dcos.ErrNotFound.
var ErrNoEarlierVersion = fmt.Errorf("%w: no earlier version has another configuration", dcos.ErrNotFound)

// Revert gives an app or pod the configuration of an earlier version, and keeps its number of
// instances and its setting for right-sizing. With "" that is the newest version that differs in
// more than these, and is not among s.FailedVersions. It returns the version and the id of the
// deployment, or dcos.ErrConflict if the app is changed at the same time.
func (c *Client) Revert(ctx context.Context, s Service, version string, w Write) (to, deployment string, err error) {
	path, below, scale := appPath(s.ID), "/versions", "instances"
	if s.Pod {
		path, below, scale = podPath(s.ID), "::versions", "scaling"
	}
	read := func(version string) (def map[string]any, err error) { // keeps fields that this version does not know
		_, err = c.full(ctx, call{method: http.MethodGet, path: marathonPath + path + below + "/" + url.PathEscape(version)}, &def)
		delete(def, "version")
		delete(def, "versionInfo")
		delete(def, "rightsize") // it changes within a version, and a write without it keeps it
		if rule, scaled := def["autoscale"].(map[string]any); scaled {
			delete(rule, "suspended") // it belongs to the number of instances
		}
		return def, err
	}
	now, err := read(s.Version)
	if err != nil {
		return "", "", err
	}
	versions := []string{version}
	if version == "" {
		if versions, err = c.versionsOf(ctx, s); err != nil {
			return "", "", err
		}
		versions = slices.DeleteFunc(versions, func(v string) bool { return slices.Contains(s.FailedVersions, v) })
	}
	for _, to := range versions {
		def, err := read(to)
		if err != nil {
			return "", "", err
		}
		if def[scale] = now[scale]; version == "" && to != s.OtherImageVersion && reflect.DeepEqual(def, now) {
			continue
		}
		if s.Autoscale != nil && !s.Autoscale.Suspended && s.Instances == 0 {
			delete(def, scale) // it sleeps, and 0 would stop a version without autoscale
		}
		w.Replace, w.IfMatch = true, s.Version
		put := w.call(http.MethodPut, path, def)
		put.query.Set("imagesOf", to)
		h, err := c.full(ctx, put, new(any))
		return to, h.Get("Marathon-Deployment-Id"), err
	}
	return "", "", fmt.Errorf("%s: %w", s.ID, ErrNoEarlierVersion)
}

func (c *Client) versionsOf(ctx context.Context, s Service) ([]string, error) {
	if s.Pod {
		return c.PodVersions(ctx, s.ID)
	}
	return c.AppVersions(ctx, s.ID)
}
