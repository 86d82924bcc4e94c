package client

import (
	"context"
	"net/http"
	"net/url"
)

// Volume is a persistent volume.
type Volume struct {
	ID       string  `json:"id"`
	App      string  `json:"app,omitempty"` // the app whose instances may use it
	Path     string  `json:"path,omitempty"`
	SizeMiB  float64 `json:"sizeMiB"`
	Node     string  `json:"node"`
	Hostname string  `json:"hostname,omitempty"`
	// Task is the task that uses it; "" means none.
	Task string `json:"task,omitempty"`
	// State is attached, free, away (its node does not accept tasks) or
	// destroying.
	State       string `json:"state"`
	Reservation string `json:"reservation"`
	CreatedAt   string `json:"createdAt"`
	// Role and Name are set for a volume of frameworks: the role for which it is reserved,
	// and its persistence id.
	Role string `json:"role,omitempty"`
	Name string `json:"name,omitempty"`
	// Disk is the mount point of its further disk; "" means the agent's data disk.
	Disk string `json:"disk,omitempty"`
	// MovingTo is the name of the host to which it is being moved.
	MovingTo string `json:"movingTo,omitempty"`
	// Sharers are the apps of which a kept version mounts volumes of App, with spaces between them.
	Sharers string `json:"sharers,omitempty"`
	// OfProject means that any service of a compose project in App's group gets the volume by its
	// name: App is removed, only keeps volumes, or is a service that has Sharers.
	OfProject bool `json:"ofProject,omitempty"`
}

// SharedVolume names a persistent volume of another app.
type SharedVolume struct {
	App    string `json:"app"`
	Volume string `json:"volume"`
}

// Volumes lists persistent volumes.
func (c *Client) Volumes(ctx context.Context, q Query) (List[Volume], error) {
	return list[Volume](ctx, c, "volumes", q)
}

// DestroyVolume deletes a volume that no task uses, with the other volumes of
// its instance. With gone the caller confirms that the volume's node is lost
// and stays off; the volumes are then removed from the list immediately.
func (c *Client) DestroyVolume(ctx context.Context, id string, gone bool) error {
	q := url.Values{}
	if gone {
		q.Set("gone", "true")
	}
	return c.do(ctx, call{method: http.MethodDelete, path: "/dcos/v1/volumes/" + url.PathEscape(id), query: q}, nil)
}

// VolumeMove is the move of one instance's volumes.
type VolumeMove struct {
	ID  string `json:"id"`
	App string `json:"app"`
	// Volumes are the ids before the move, and NewVolumes those after it, in the same order.
	Volumes    []string `json:"volumes"`
	NewVolumes []string `json:"newVolumes"`
	From       string   `json:"from"` // host name
	To         string   `json:"to"`   // host name
	// State is copying, finishing (the instance is stopped), moved, failed or cancelled.
	State       string `json:"state"`
	CopiedBytes int64  `json:"copiedBytes"`
	Why         string `json:"why,omitempty"` // it waits, or has failed
	StartedAt   string `json:"startedAt"`
	EndedAt     string `json:"endedAt,omitempty"`
}

// VolumeTarget says where volumes are to move.
type VolumeTarget struct {
	// To is the id, host name or address of a node; "" means the best other one.
	To string `json:"to,omitempty"`
}

// MoveVolume begins to move a volume, with the others of its instance. If they are
// on their way to that target already, it returns that move.
func (c *Client) MoveVolume(ctx context.Context, id string, to VolumeTarget) (VolumeMove, error) {
	var out VolumeMove
	err := c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/volumes/" + url.PathEscape(id) + "/move", body: to}, &out)
	return out, err
}

// CancelVolumeMove ends the move of a volume, which stays where it is, and deletes its copy.
// If the copy may have the only or newest data, that takes force.
func (c *Client) CancelVolumeMove(ctx context.Context, id string, force bool) error {
	q := url.Values{}
	if force {
		q.Set("force", "true")
	}
	return c.do(ctx, call{method: http.MethodDelete, path: "/dcos/v1/volumes/" + url.PathEscape(id) + "/move", query: q}, nil)
}

// VolumeMoves lists the moves that are under way, and those that ended last.
func (c *Client) VolumeMoves(ctx context.Context, q Query) (List[VolumeMove], error) {
	return list[VolumeMove](ctx, c, "volume-moves", q)
}

// Disk is a disk for volumes that an agent offers besides its data disk.
type Disk struct {
	Node     string  `json:"node"`
	Hostname string  `json:"hostname"`
	Path     string  `json:"path"`
	Type     string  `json:"type"` // mount or path
	Profile  string  `json:"profile,omitempty"`
	SizeMiB  float64 `json:"sizeMiB"` // 0 if it is not mounted
	FreeMiB  float64 `json:"freeMiB"` // that no volume has taken
}

// Disks lists the further disks of all agents.
func (c *Client) Disks(ctx context.Context, q Query) (List[Disk], error) {
	return list[Disk](ctx, c, "disks", q)
}

// ExternalVolume asks for a network volume in a definition.
type ExternalVolume struct {
	Name     string `json:"name"`
	Provider string `json:"provider"` // dvdi
	// Options has dvdi/driver, and those for that driver with the same prefix.
	Options map[string]string `json:"options"`
	Size    int64             `json:"size,omitempty"` // GiB
	Shared  bool              `json:"shared,omitempty"`
}

// NetworkVolume is one app's use of a network volume.
type NetworkVolume struct {
	ID     string `json:"id"` // DRIVER/NAME
	App    string `json:"app"`
	Shared bool   `json:"shared"`
	// State is attached, free, waiting (the app's task has no node) or away (that node is lost).
	State string `json:"state"`
	Why   string `json:"why,omitempty"`
	// Tasks is how many of the app's tasks have it, on Hostnames.
	Tasks     int      `json:"tasks"`
	Hostnames []string `json:"hostnames,omitempty"`
}

// NetworkVolumes lists the network volumes that apps and pods name.
func (c *Client) NetworkVolumes(ctx context.Context, q Query) (List[NetworkVolume], error) {
	return list[NetworkVolume](ctx, c, "network-volumes", q)
}
