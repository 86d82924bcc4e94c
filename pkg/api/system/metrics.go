package system

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const metricsRoot = "/system/v1/agent/{node}/metrics/v0"

// maxUsage bounds an agent's answer about one task, in bytes.
const maxUsage = 1 << 20

type datapoint struct {
	Name      string            `json:"name"`
	Value     float64           `json:"value"`
	Unit      string            `json:"unit"`
	Timestamp string            `json:"timestamp"`
	Tags      map[string]string `json:"tags,omitempty"`
}

type metrics struct {
	Datapoints []datapoint       `json:"datapoints"`
	Dimensions map[string]string `json:"dimensions"`
	now        string
}

func (s *server) newMetrics(v state.View, n *dcos.Node) *metrics {
	cluster, _ := v.Cluster()
	return &metrics{
		Dimensions: map[string]string{"mesos_id": string(n.ID), "cluster_id": cluster.ID, "hostname": n.Hostname},
		now:        time.UnixMilli(int64(s.State.Time())).UTC().Format(time.RFC3339),
	}
}

// add adds a value under each of its names.
func (m *metrics) add(value float64, unit string, tags map[string]string, names ...string) {
	for _, name := range names {
		m.Datapoints = append(m.Datapoints, datapoint{name, value, unit, m.now, tags})
	}
}

// noMetrics is the answer where nothing has been measured. Apps cannot report metrics of
// their own to dcos.
func noMetrics(w http.ResponseWriter, _ *http.Request) error {
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (s *server) nodeMetrics(w http.ResponseWriter, r *http.Request) error {
	v, n, err := s.node(w, r)
	if err != nil {
		return err
	}
	u, ok := s.Usage(n.ID)
	if !ok {
		return noMetrics(w, r)
	}
	m := s.newMetrics(v, n)
	m.add(float64(u.LoadMilli)/1000, "count", nil, "load.1min")
	if cpus := n.Total.CPUs.Float(); cpus > 0 {
		m.add(cpus, "count", nil, "cpu.cores")
		m.add(min(float64(u.CPUMilli)/10/cpus, 100), "percent", nil, "cpu.total")
	}
	m.add(float64(u.MemTotal), "bytes", nil, "memory.total")
	m.add(float64(u.MemTotal-u.MemBytes), "bytes", nil, "memory.free")
	disk := map[string]string{"path": "/"} // clients look for this one; it is that of the data directory
	m.add(float64(u.DiskTotal), "bytes", disk, "filesystem.capacity.total")
	m.add(float64(u.DiskBytes), "bytes", disk, "filesystem.capacity.used")
	m.add(float64(u.DiskTotal-u.DiskBytes), "bytes", disk, "filesystem.capacity.free")
	api.WriteJSON(w, http.StatusOK, m)
	return nil
}

// containers answers with the ids of a node's containers.
func (s *server) containers(w http.ResponseWriter, r *http.Request) error {
	v, n, err := s.node(w, r)
	if err != nil {
		return err
	}
	ids := []dcos.TaskID{}
	for k := range v.TasksOn(n.ID) {
		if k.Live() {
			ids = append(ids, k.ID)
		}
	}
	api.WriteJSON(w, http.StatusOK, ids)
	return nil
}

// containerMetrics answers with what a container uses. The names are those of DC/OS 1.12
// and later, followed by the earlier ones.
func (s *server) containerMetrics(w http.ResponseWriter, r *http.Request) error {
	v, n, err := s.node(w, r)
	if err != nil {
		return err
	}
	id := dcos.TaskID(r.PathValue("container"))
	k, ok := v.Task(id.Row())
	if !ok || !k.Live() || k.Node != n.ID {
		return noMetrics(w, r)
	}
	u, err := s.measure(r, n.ID, id)
	if err != nil {
		return err
	}
	if u == nil {
		return noMetrics(w, r)
	}
	m := s.newMetrics(v, n)
	m.Dimensions["container_id"] = string(id)
	tags := map[string]string{"container_id": string(id)}
	m.add(u.CPUSeconds, "seconds", tags, "cpus.user_time_secs", "cpus.user.time") // with the time in the kernel
	m.add(u.ThrottledSeconds, "seconds", tags, "cpus.throttled_time_secs", "cpus.throttled.time")
	m.add(u.CPUs, "count", tags, "cpus.limit")
	m.add(float64(u.MemLimit), "bytes", tags, "mem.limit_bytes", "mem.limit")
	if len(u.Window) > 0 {
		m.add(float64(u.Window[len(u.Window)-1].MemBytes), "bytes", tags, "mem.total_bytes", "mem.total")
	}
	if u.DiskBytes != nil {
		m.add(float64(*u.DiskBytes), "bytes", tags, "disk.used_bytes", "disk.used")
	}
	m.add(k.Need.Disk.Float()*(1<<20), "bytes", tags, "disk.limit_bytes", "disk.limit")
	api.WriteJSON(w, http.StatusOK, m)
	return nil
}

// measure asks an agent what a task uses. It returns nil if the task does not run there.
func (s *server) measure(r *http.Request, node dcos.NodeID, id dcos.TaskID) (*client.TaskUsage, error) {
	path := "/system/v1/agent/" + url.PathEscape(string(node)) + "/usage/" + url.PathEscape(string(id))
	req, err := http.NewRequestWithContext(r.Context(), http.MethodGet, path, http.NoBody)
	if err != nil {
		return nil, err
	}
	res, err := s.Ask(node, req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if res.StatusCode == http.StatusNotFound {
		return nil, nil
	}
	var u client.TaskUsage
	if res.StatusCode != http.StatusOK || json.NewDecoder(io.LimitReader(res.Body, maxUsage)).Decode(&u) != nil {
		return nil, fmt.Errorf("%w: node %s does not tell what task %s uses (%s)", dcos.ErrUnavailable, node, id, res.Status)
	}
	return &u, nil
}
