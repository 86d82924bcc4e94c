package client

import (
	"context"
	"net/http"
	"net/url"
)

// UseHistory is how much of its resources the cluster, a node, a group or an app used over a
// span of time.
type UseHistory struct {
	Of     string    `json:"of"`           // cluster, node or app
	ID     string    `json:"id,omitempty"` // "" for the cluster
	Span   string    `json:"span"`         // hour, day or month
	Step   int       `json:"step"`         // seconds between two values
	From   string    `json:"from"`         // when the first value begins
	Series UseSeries `json:"series"`
	Total  UseTotal  `json:"total"`
}

// UseSeries holds a value for each step, the newest last. All slices that are not nil have
// the same length. A nil value is not known.
type UseSeries struct {
	CPUs   []*float64 `json:"cpus" null:"never"`   // cores
	Mem    []*float64 `json:"mem" null:"never"`    // bytes
	Disk   []*float64 `json:"disk" null:"never"`   // bytes; not known for apps
	NetIn  []*float64 `json:"netIn" null:"never"`  // bytes per second
	NetOut []*float64 `json:"netOut" null:"never"` // bytes per second
	// What tasks reserve; nil for apps.
	AllocatedCPUs []*float64 `json:"allocatedCpus,omitempty"`
	AllocatedMem  []*float64 `json:"allocatedMem,omitempty"`
	// What came through edges; nil except for apps that have or had routes. Latency is the
	// time until an answer begins.
	Requests  []*float64 `json:"requests,omitempty"`  // per second
	Errors    []*float64 `json:"errors,omitempty"`    // per second
	Latency   []*float64 `json:"latency,omitempty"`   // seconds, the mean
	Latency95 []*float64 `json:"latency95,omitempty"` // seconds, the 95th percentile
	Latency99 []*float64 `json:"latency99,omitempty"` // seconds, the 99th percentile
}

// UseTotal is what the cluster or a node offers, or what the tasks of an app reserve.
type UseTotal struct {
	CPUs float64 `json:"cpus"`
	Mem  float64 `json:"mem"` // bytes
}

// UseHistory returns how much of its resources something used. of is cluster, node, group or app,
// id is "" for the cluster, and span is hour, day or month.
func (c *Client) UseHistory(ctx context.Context, of, id, span string) (UseHistory, error) {
	var out UseHistory
	q := url.Values{"of": {of}, "span": {span}}
	if id != "" {
		q.Set("id", id)
	}
	return out, c.do(ctx, call{method: http.MethodGet, path: "/dcos/v1/usage", query: q}, &out)
}

// UseNow is the newest use of everything of one kind.
type UseNow struct {
	Of    string   `json:"of"` // node or app
	Items []UseRow `json:"items" null:"never"`
}

// UseRow is what a node or an app uses. Values that are not known are nil.
type UseRow struct {
	ID     string   `json:"id"`
	Name   string   `json:"name"` // host name of a node
	Tasks  int      `json:"tasks"`
	CPUs   *float64 `json:"cpus"`
	Mem    *float64 `json:"mem"`
	Disk   *float64 `json:"disk"`
	NetIn  *float64 `json:"netIn"`
	NetOut *float64 `json:"netOut"`
	Total  UseTotal `json:"total"`
	// What comes through edges, as in UseSeries.
	Requests *float64 `json:"requests,omitempty"`
	Errors   *float64 `json:"errors,omitempty"`
	Latency  *float64 `json:"latency,omitempty"`
}

// UseNow returns the newest use of all nodes or apps, sorted by id. of is node or app.
func (c *Client) UseNow(ctx context.Context, of string) (UseNow, error) {
	var out UseNow
	return out, c.do(ctx, call{method: http.MethodGet, path: "/dcos/v1/usage/now", query: url.Values{"of": {of}}}, &out)
}
