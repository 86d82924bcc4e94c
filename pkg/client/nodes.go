package client

import (
	"context"
	"net/http"
	"net/url"
)

// Nodes lists nodes.
func (c *Client) Nodes(ctx context.Context, q Query) (List[Node], error) {
	return list[Node](ctx, c, "nodes", q)
}

// Node returns a node.
func (c *Client) Node(ctx context.Context, id string) (Node, error) {
	var out Node
	return out, c.get(ctx, "nodes/"+url.PathEscape(id), nil, &out)
}

// RemoveNode removes a lost node from the cluster for good: its certificate is
// refused from then on. With gone the caller confirms that the machine is off
// and stays off, so tasks that wait for it are given up too.
func (c *Client) RemoveNode(ctx context.Context, id string, gone bool) error {
	path := "/dcos/v1/nodes/" + url.PathEscape(id)
	if gone {
		path += "?gone=true"
	}
	return c.do(ctx, call{method: http.MethodDelete, path: path}, nil)
}

// DrainNode moves a node's tasks to other nodes.
func (c *Client) DrainNode(ctx context.Context, id string, how DrainRequest) error {
	return c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/nodes/" + url.PathEscape(id) + "/drain", body: how}, nil)
}

// DeactivateNode keeps new tasks off a node. Those that it has stay.
func (c *Client) DeactivateNode(ctx context.Context, id string) error {
	return c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/nodes/" + url.PathEscape(id) + "/deactivate"}, nil)
}

// ActivateNode ends a drain and a deactivation.
func (c *Client) ActivateNode(ctx context.Context, id string) error {
	return c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/nodes/" + url.PathEscape(id) + "/activate"}, nil)
}

// NodeImages lists the images of one node.
type NodeImages struct {
	Node   string      `json:"node"`
	Images []NodeImage `json:"images" null:"never"` // most recently used first
	Pulls  []NodePull  `json:"pulls" null:"never"`  // in progress
}

// NodeImage is one image that is unpacked on a node.
type NodeImage struct {
	Digest   string   `json:"digest"`
	Names    []string `json:"names,omitempty"`
	Bytes    int64    `json:"bytes"` // unpacked; a shared layer counts for each image
	Layers   int      `json:"layers"`
	LastUsed string   `json:"lastUsed"`
	InUse    bool     `json:"inUse"` // images in use are never deleted to make room
	Tasks    []string `json:"tasks,omitempty"`
}

// NodePull is an image that is being pulled.
type NodePull struct {
	Name   string `json:"name"`
	Since  string `json:"since"`
	Layers int    `json:"layers"`
	Bytes  int64  `json:"bytes"`
	Total  int64  `json:"total"`
}

// NodeImages lists the images of a node. The node must be reachable.
func (c *Client) NodeImages(ctx context.Context, node string) (NodeImages, error) {
	var out NodeImages
	return out, c.do(ctx, call{method: http.MethodGet, path: "/system/v1/agent/" + url.PathEscape(node) + "/images"}, &out)
}
