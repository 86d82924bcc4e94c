package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Tasks lists tasks, including ended ones that are still kept.
func (c *Client) Tasks(ctx context.Context, q Query) (List[Task], error) {
	return list[Task](ctx, c, "tasks", q)
}

// Task returns a task.
func (c *Client) Task(ctx context.Context, id string) (Task, error) {
	var out Task
	return out, c.get(ctx, "tasks/"+url.PathEscape(id), nil, &out)
}

// KillTask kills a task. Its instance continues with a new one.
func (c *Client) KillTask(ctx context.Context, id string) (Task, error) {
	var out Task
	return out, c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/tasks/" + url.PathEscape(id) + "/kill"}, &out)
}

// UsageSample is what a task used at one moment.
type UsageSample struct {
	At       string  `json:"at"`
	CPUs     float64 `json:"cpus"`     // average since the previous sample
	MemBytes int64   `json:"memBytes"` // without reclaimable cache
	Pids     int64   `json:"pids"`     // processes and threads
	// Percentage of the last ten seconds in which a process of the task waited.
	WaitCPU float64 `json:"waitCpu"`
	WaitMem float64 `json:"waitMem"`
	WaitIO  float64 `json:"waitIo"`
}

// TaskUsage is what a running task uses and has used so far. A limit of 0 means
// no limit.
type TaskUsage struct {
	Task             string        `json:"task"`
	CPUSeconds       float64       `json:"cpuSeconds"`
	ThrottledSeconds float64       `json:"throttledSeconds"`
	CPUs             float64       `json:"cpus"` // guaranteed share when CPUs are scarce
	CPULimit         float64       `json:"cpuLimit"`
	MemPeak          int64         `json:"memPeak"`
	MemCache         int64         `json:"memCache"`
	MemReserved      int64         `json:"memReserved"`
	MemLimit         int64         `json:"memLimit"`
	PidsLimit        int64         `json:"pidsLimit"`
	OOMKills         int64         `json:"oomKills"`
	DiskBytes        *int64        `json:"diskBytes,omitempty"` // size of its sandbox; absent if it holds too many files to count
	Window           []UsageSample `json:"window"`              // the last ten minutes, oldest first
}

// TaskNow is the latest sample of one task.
type TaskNow struct {
	Task string `json:"task"`
	UsageSample
}

// NodeTaskUsage is what the tasks of one node use.
type NodeTaskUsage struct {
	Node  string    `json:"node"`
	Tasks []TaskNow `json:"tasks" null:"never"`
}

// NodeTaskUsage returns what the tasks of a node use. The node must be
// reachable.
func (c *Client) NodeTaskUsage(ctx context.Context, node string) (NodeTaskUsage, error) {
	var out NodeTaskUsage
	return out, c.do(ctx, call{method: http.MethodGet, path: "/system/v1/agent/" + url.PathEscape(node) + "/usage"}, &out)
}

// TaskUsage returns what a running task uses.
func (c *Client) TaskUsage(ctx context.Context, node, task string) (TaskUsage, error) {
	var out TaskUsage
	return out, c.do(ctx, call{method: http.MethodGet, path: "/system/v1/agent/" + url.PathEscape(node) + "/usage/" + url.PathEscape(task)}, &out)
}

// sandboxCall returns a request to the files API of a task's node.
func sandboxCall(node, task, what, name string) call {
	return call{
		method: http.MethodGet, path: "/agent/" + url.PathEscape(node) + "/files/" + what,
		query: url.Values{"path": {"/tasks/" + task + "/" + name}},
	}
}

// Files lists a directory in a task's sandbox; "" is the sandbox itself. The
// paths it returns begin with /tasks/TASK/.
func (c *Client) Files(ctx context.Context, node, task, dir string) ([]File, error) {
	const fullPage = 10_000
	out := []File{}
	for after := ""; ; after = path.Base(out[len(out)-1].Path) {
		var page []File
		next := sandboxCall(node, task, "browse", dir)
		if after != "" {
			next.query.Set("after", after)
		}
		if err := c.do(ctx, next, &page); err != nil {
			return nil, err
		}
		for i, f := range page {
			if name, err := url.PathUnescape(f.Escaped); err == nil && name != "" {
				page[i].Path = name
			}
		}
		if len(page) > 0 && path.Base(page[0].Path) <= after {
			return nil, fmt.Errorf("%w: node %s lists only %d entries of the directory %q: upgrade it", dcos.ErrExhausted, node, fullPage, dir)
		}
		if out = append(out, page...); len(page) < fullPage {
			return out, nil
		}
	}
}

// ReadFile returns a part of a file in a task's sandbox, at most 64 KiB.
// Offsets of stdout and stderr count from the first byte ever written; parts
// that have been dropped since are skipped.
func (c *Client) ReadFile(ctx context.Context, node, task, name string, offset, length int64) (FileData, error) {
	k := sandboxCall(node, task, "read", name)
	k.query.Set("offset", fmt.Sprint(offset))
	k.query.Set("length", fmt.Sprint(length))
	var out FileData
	err := c.do(ctx, k, &out)
	return out, err
}

// Download copies a file from a task's sandbox and returns its size.
func (c *Client) Download(ctx context.Context, node, task, name string, to io.Writer) (int64, error) {
	k := sandboxCall(node, task, "download", name)
	res, err := c.send(ctx, k)
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	n, err := io.Copy(to, res.Body)
	if err != nil {
		return n, k.lost(ctx, err)
	}
	return n, nil
}
