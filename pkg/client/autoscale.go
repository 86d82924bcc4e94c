package client

import (
	"context"
	"net/http"
	"strings"
)

// The JSON types of autoscaling. None is part of Marathon's API.
type (
	// Autoscale lets the cluster choose the number of instances of an app or pod. Each target is
	// for one instance, and the one that needs the most instances decides.
	Autoscale struct {
		Min      int              `json:"min"` // 0 lets it sleep until a request comes
		Max      int              `json:"max"`
		CPU      float64          `json:"cpu,omitempty"`      // percent of cpus
		Memory   float64          `json:"memory,omitempty"`   // percent of mem
		Requests float64          `json:"requests,omitempty"` // in a second, through edges
		Metric   *AutoscaleMetric `json:"metric,omitempty"`
		// CalmSeconds is how long fewer instances must have been enough before any is stopped.
		CalmSeconds float64             `json:"calmSeconds,omitempty"`
		Schedules   []AutoscaleSchedule `json:"schedules,omitempty"`
		// Suspended means that a user has scaled it to 0. Nothing else starts it again.
		Suspended bool `json:"suspended,omitempty"`
		// WarmUpSeconds is how long an instance may use CPU and memory for its start; 0 for the default.
		WarmUpSeconds float64 `json:"warmUpSeconds,omitempty"`
	}
	// AutoscaleMetric is a number that each instance reports over HTTP.
	AutoscaleMetric struct {
		Path string `json:"path,omitempty"`
		Port int    `json:"port,omitempty"` // the index; a document may give the name instead
		// Name selects samples in Prometheus' text format. Without it the answer is a plain number.
		Name   string  `json:"name,omitempty"`
		Target float64 `json:"target"`
		// Shared means that every instance reports the total, such as the length of a common queue.
		Shared bool `json:"shared,omitempty"`
	}
	// AutoscaleSchedule narrows the bounds from each time of one cron expression to the next time
	// of another.
	AutoscaleSchedule struct {
		From     string `json:"from"`
		Until    string `json:"until"`
		Timezone string `json:"timezone,omitempty"`
		Min      int    `json:"min,omitempty"`
		Max      int    `json:"max,omitempty"`
	}
	// AutoscaleStatus tells how an app is scaled, and why.
	AutoscaleStatus struct {
		App  string    `json:"app"`
		Rule Autoscale `json:"rule"`
		// State is growing if more instances are needed or on their way, calming if fewer would do,
		// limited if Max or a lack of room holds it back, and unknown if figures are missing.
		State string `json:"state" enum:"steady,growing,calming,limited,unknown,asleep,suspended"`
		Why   string `json:"why"` // the present decision, also one not to scale
		// Instances are wanted. Those that are not Ready are Starting, or Waiting for a place.
		Instances int `json:"instances"`
		Ready     int `json:"ready"`
		Starting  int `json:"starting"`
		Waiting   int `json:"waiting"`
		// Min and Max are the bounds at present, with the schedules.
		Min     int               `json:"min"`
		Max     int               `json:"max"`
		Signals []AutoscaleSignal `json:"signals" null:"never"`
		// DownAt is when instances stop if the load stays as it is.
		DownAt   string    `json:"downAt,omitempty"`
		Scalings []Scaling `json:"scalings" null:"never"` // the last ones, newest first
	}
	// AutoscaleSignal compares a figure with its target.
	AutoscaleSignal struct {
		Name string `json:"name" enum:"cpu,memory,requests,metric"`
		// Value is the mean of the ready instances, in the unit of Target, and Needs the instances
		// that would meet the target. Both are missing if there is no figure.
		Value  *float64 `json:"value,omitempty"`
		Target float64  `json:"target"`
		Needs  *int     `json:"needs,omitempty"`
		Text   string   `json:"text"` // all of it in words, with what is missing and why
	}
	// Scaling is a change of the number of instances that the cluster has made.
	Scaling struct {
		At    string `json:"at"`
		From  int    `json:"from"`
		To    int    `json:"to"`
		Cause string `json:"cause" enum:"cpu,memory,requests,metric,schedule,wake,sleep"`
		Why   string `json:"why"` // continues "because"
	}
)

// The states of an AutoscaleStatus.
const (
	AutoscaleSteady    = "steady"
	AutoscaleGrowing   = "growing"
	AutoscaleCalming   = "calming"
	AutoscaleLimited   = "limited"
	AutoscaleUnknown   = "unknown"
	AutoscaleAsleep    = "asleep"
	AutoscaleSuspended = "suspended"
)

func autoscalePath(id string) string {
	return "/dcos/v1/autoscale" + strings.TrimPrefix(appPath(id), "/apps")
}

// Autoscaled returns the apps and pods that have autoscale.
func (c *Client) Autoscaled(ctx context.Context, q Query) (List[AutoscaleStatus], error) {
	return list[AutoscaleStatus](ctx, c, "autoscale", q)
}

// Autoscale tells how an app or pod is scaled. It returns dcos.ErrNotFound if it has no autoscale.
func (c *Client) Autoscale(ctx context.Context, id string) (AutoscaleStatus, error) {
	var out AutoscaleStatus
	return out, c.do(ctx, call{method: http.MethodGet, path: autoscalePath(id)}, &out)
}

// SetAutoscale gives an app or pod a rule, in place of any other. No task restarts.
func (c *Client) SetAutoscale(ctx context.Context, id string, rule Autoscale, w Write) error {
	return c.do(ctx, autoscaleCall(http.MethodPut, id, rule, w), nil)
}

// RemoveAutoscale leaves an app or pod with the instances that it has, or one if it sleeps.
func (c *Client) RemoveAutoscale(ctx context.Context, id string, w Write) error {
	return c.do(ctx, autoscaleCall(http.MethodDelete, id, nil, w), nil)
}

func autoscaleCall(method, id string, body any, w Write) call {
	k := w.call(method, "", body)
	k.path = autoscalePath(id)
	return k
}
