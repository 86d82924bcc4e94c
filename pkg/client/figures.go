package client

import (
	"context"
	"strings"
)

// The JSON types of what services tell about themselves.
type (
	// Figures are the numbers that the package of a service declares, as just read.
	Figures struct {
		Service string   `json:"service"`
		ReadAt  string   `json:"readAt"`
		Figures []Figure `json:"figures"`
		// Unread says, by the names of instances, why they gave no figures.
		Unread map[string]string `json:"unread"`
	}
	// Figure is one number of a type of pod.
	Figure struct {
		Name  string `json:"name"`
		Pod   string `json:"pod"`
		Title string `json:"title"`
		// Unit is bytes, seconds, percent, or "" for a count.
		Unit string `json:"unit,omitempty"`
		// Total is sum, max or min: how Value follows from Instances.
		Total string `json:"total"`
		// Value is nil if no instance has told the figure.
		Value     *float64           `json:"value,omitempty"`
		Instances map[string]float64 `json:"instances"`
	}
	// MetricsTarget is a port on which a task serves metrics, in the format of Prometheus'
	// discovery by HTTP.
	MetricsTarget struct {
		Targets []string          `json:"targets"`
		Labels  map[string]string `json:"labels"`
	}
)

// Figures reads the figures of a service from its instances. They are at most a few seconds old.
func (c *Client) Figures(ctx context.Context, id string) (Figures, error) {
	var out Figures
	return out, c.get(ctx, "figures/"+strings.TrimPrefix(appPath(id), "/apps/"), nil, &out)
}

// MetricsTargets lists the ports of running tasks that have the label DCOS_METRICS_FORMAT=prometheus.
func (c *Client) MetricsTargets(ctx context.Context) ([]MetricsTarget, error) {
	var out []MetricsTarget
	return out, c.get(ctx, "metrics/targets", nil, &out)
}
