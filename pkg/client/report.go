package client

import (
	"context"
	"net/http"
	"net/url"
)

// Report says who asks for, reserves and uses how much of the cluster. All money is an estimate
// for a month of 730 hours, from the price list.
type Report struct {
	By    string `json:"by"`              // group, role or app
	Group string `json:"group,omitempty"` // the rows cover only this group
	// Span is the time over which use is averaged: hour, day or month.
	Span     string `json:"span"`
	Currency string `json:"currency"`
	Nodes    int    `json:"nodes"`
	// Capacity is what all nodes offer and cost, and Unreserved what is free of it.
	Capacity   ReportAmount `json:"capacity"`
	Unreserved ReportAmount `json:"unreserved"`
	Rows       []ReportRow  `json:"rows" null:"never"` // the costliest idleness first
	Total      ReportRow    `json:"total"`
	Savings    []Saving     `json:"savings" null:"never"` // the largest first
	// Rent is this month's bill, if machines were rented in it.
	Rent *Bill `json:"rent,omitempty"`
	// Estimates says in sentences what the figures rest on.
	Estimates []string `json:"estimates" null:"never"`
}

// ReportAmount is a quantity of resources, with its part of what the machines cost.
type ReportAmount struct {
	CPUs float64 `json:"cpus"`
	GiB  float64 `json:"memGiB"`
	GPUs float64 `json:"gpus,omitempty"`
	Cost float64 `json:"estimatedCost"`
}

// ReportRow is what the tasks of a group, role or app take.
type ReportRow struct {
	Name  string `json:"name"`
	Tasks int    `json:"tasks"`
	// Unmeasured counts the tasks that Used and Idle leave out. Those are missing if all are.
	Unmeasured int           `json:"unmeasured"`
	Asked      ReportAmount  `json:"asked"`
	Reserved   ReportAmount  `json:"reserved"`
	Used       *ReportAmount `json:"used,omitempty"`
	Idle       *ReportAmount `json:"idle,omitempty"` // reserved and not used
	// OwnVMs is the price of a machine for each task, by what it asks for.
	OwnVMs float64 `json:"estimatedCostOnOwnVMs"`
	// GPUs is set if the tasks have GPUs.
	GPUs *ReportGPUs `json:"gpus,omitempty"`
}

// ReportGPUs says how busy reserved GPUs are. Its amounts have only GPUs and what these cost.
type ReportGPUs struct {
	Reserved ReportAmount `json:"reserved"`
	// Used and Idle leave out the GPUs without figures, and are missing if none has any.
	Used *ReportAmount `json:"used,omitempty"`
	Idle *ReportAmount `json:"idle,omitempty"`
}

// Saving is one way to free resources.
type Saving struct {
	App     string       `json:"app,omitempty"` // the app to right-size; otherwise machines are to be emptied
	Text    string       `json:"text"`
	Command string       `json:"command"`
	Amount  ReportAmount `json:"amount"`
}

// ReportQuery chooses a report. Empty fields mean by group, the whole cluster and the last hour.
type ReportQuery struct{ By, Group, Span string }

// Report returns who takes how much of the cluster.
func (c *Client) Report(ctx context.Context, q ReportQuery) (Report, error) {
	query := url.Values{}
	for name, value := range map[string]string{"by": q.By, "group": q.Group, "span": q.Span} {
		if value != "" {
			query.Set(name, value)
		}
	}
	var out Report
	return out, c.do(ctx, call{method: http.MethodGet, path: "/dcos/v1/report", query: query}, &out)
}

// Prices is the price list of a cluster.
type Prices struct {
	BuiltIn  bool          `json:"builtIn"` // no operator has given one
	Currency string        `json:"currency"`
	Types    []MachineType `json:"types" null:"never"`
}

// MachineType is a kind of machine with its price.
type MachineType struct {
	Name   string  `json:"name"`
	CPUs   float64 `json:"cpus"`
	GiB    float64 `json:"memGiB"`
	GPUs   int64   `json:"gpus,omitempty"`
	Hourly float64 `json:"pricePerHour"`
}

// PriceSheet is a new price list.
type PriceSheet struct {
	// CSV has the columns name, cpus, mem_gib and price_per_hour, and perhaps gpus and currency.
	CSV string `json:"csv"`
	// Currency applies if the sheet names none. Without either, the present one stays.
	Currency string `json:"currency,omitempty"`
}

const pricesPath = "/dcos/v1/prices"

// Prices returns the price list.
func (c *Client) Prices(ctx context.Context) (Prices, error) {
	var out Prices
	return out, c.do(ctx, call{method: http.MethodGet, path: pricesPath}, &out)
}

// SetPrices replaces the price list.
func (c *Client) SetPrices(ctx context.Context, in PriceSheet) error {
	return c.do(ctx, call{method: http.MethodPut, path: pricesPath, body: in}, nil)
}

// ResetPrices goes back to the built-in price list.
func (c *Client) ResetPrices(ctx context.Context) error {
	return c.do(ctx, call{method: http.MethodDelete, path: pricesPath}, nil)
}
