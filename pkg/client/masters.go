package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Masters lists the masters.
func (c *Client) Masters(ctx context.Context, q Query) (List[MasterStatus], error) {
	return list[MasterStatus](ctx, c, "masters", q)
}

// RemoveMaster removes a dead master from the cluster.
func (c *Client) RemoveMaster(ctx context.Context, id string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: "/dcos/v1/masters/" + url.PathEscape(id)}, nil)
}

// LeaveMaster removes a master that may be running. It hands over leadership
// first. The call may be repeated until it is answered.
func (c *Client) LeaveMaster(ctx context.Context, id string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: "/dcos/v1/masters/" + url.PathEscape(id), query: url.Values{"leave": {"true"}}}, nil)
}

// ChangeMaster makes a master a voter ("promote"), a learner ("demote") or the
// leader ("lead"). The call may be repeated until it is answered.
func (c *Client) ChangeMaster(ctx context.Context, id, change string) error {
	return c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/masters/" + url.PathEscape(id) + "/" + change}, nil)
}

// Snapshot writes the cluster's whole state to a writer and returns its log
// index. The stream contains a hash that tells whether it is complete.
func (c *Client) Snapshot(ctx context.Context, into io.Writer) (index uint64, err error) {
	res, err := c.send(ctx, call{method: http.MethodPost, path: "/dcos/v1/snapshot", query: url.Values{"plain": {"true"}}})
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	if index, err = strconv.ParseUint(res.Header.Get("X-Dcos-Index"), 10, 64); err != nil {
		return 0, fmt.Errorf("%w: the answer is not a snapshot", dcos.ErrUnavailable)
	}
	if _, err := io.Copy(into, res.Body); err != nil {
		return 0, fmt.Errorf("%w: the snapshot is incomplete: %w", dcos.ErrUnavailable, err)
	}
	return index, nil
}
