package client

import (
	"context"
	"net/http"
	"net/url"
)

type (
	// Alerts says where alerts go, and which are silenced, as far as the user may see.
	Alerts struct {
		Receivers []Receiver `json:"receivers" null:"never"`
		Silences  []Silence  `json:"silences" null:"never"`
	}
	// Receiver is a place to which alerts go, without its secrets.
	Receiver struct {
		Name         string  `json:"name"`
		Kind         string  `json:"kind"`
		Team         string  `json:"team,omitempty"`
		Where        string  `json:"where"` // a host, or the recipients of mail
		BadOnly      bool    `json:"badOnly,omitempty"`
		EverySeconds float64 `json:"everySeconds,omitempty"`
		Open         int     `json:"open"`              // alerts that it has got, and not yet their end
		Failure      string  `json:"failure,omitempty"` // why messages do not arrive
		FailingSince string  `json:"failingSince,omitempty"`
	}
	// NewReceiver defines a receiver.
	NewReceiver struct {
		Name string `json:"name"`
		Kind string `json:"kind"` // slack, alertmanager, mail or heartbeat
		// Team limits it to the problems of a team or another group, such as shop or shop/web.
		Team         string  `json:"team,omitempty"`
		BadOnly      bool    `json:"badOnly,omitempty"` // leave out warnings
		URL          string  `json:"url,omitempty"`     // for every kind but mail
		Mail         *Mail   `json:"mail,omitempty"`
		EverySeconds float64 `json:"everySeconds,omitempty"` // of a heartbeat; 60 by default
		Replace      bool    `json:"replace,omitempty"`      // a receiver of this name may exist
	}
	// Mail is the way of alerts by SMTP.
	Mail struct {
		Server   string   `json:"server"`        // host:port
		TLS      string   `json:"tls,omitempty"` // starttls, implicit or none; by default implicit on port 465, else starttls
		From     string   `json:"from"`
		To       []string `json:"to"`
		User     string   `json:"user,omitempty"`
		Password string   `json:"password,omitempty"`
	}
	// Silence keeps problems from becoming alerts.
	Silence struct {
		Of     string `json:"of"`
		Kind   string `json:"kind,omitempty"`
		Until  string `json:"until"`
		Reason string `json:"reason,omitempty"`
		By     string `json:"by"`
	}
	// NewSilence asks for a silence.
	NewSilence struct {
		// Of is the id of an app, job or group with its leading slash; the name of a machine, pool,
		// certificate or receiver; or "*" for everything.
		Of      string  `json:"of"`
		Kind    string  `json:"kind,omitempty"` // that of an Attention; all by default
		Seconds float64 `json:"seconds"`
		Reason  string  `json:"reason,omitempty"`
	}
)

const (
	receiversPath = "/dcos/v1/alerts/receivers"
	silencesPath  = "/dcos/v1/alerts/silences"
)

// OwnStatus is Cluster, or with stale StaleCluster, for everybody who may read some apps. The
// leader answers it, which alone knows the problems of edges.
func (c *Client) OwnStatus(ctx context.Context, stale bool) (ClusterStatus, error) {
	var out ClusterStatus
	return out, c.get(ctx, "status", Query{Stale: stale}.values(), &out)
}

// Alerts returns the receivers and the silences.
func (c *Client) Alerts(ctx context.Context) (Alerts, error) {
	var out Alerts
	return out, c.get(ctx, "alerts", nil, &out)
}

// AddReceiver adds a receiver, which is then told the present problems.
func (c *Client) AddReceiver(ctx context.Context, in NewReceiver) error {
	return c.do(ctx, call{method: http.MethodPost, path: receiversPath, body: in}, nil)
}

// RemoveReceiver removes a receiver.
func (c *Client) RemoveReceiver(ctx context.Context, name string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: receiversPath + "/" + url.PathEscape(name)}, nil)
}

// TestReceiver has the leader send a test message. It returns dcos.ErrConflict if that is not accepted.
func (c *Client) TestReceiver(ctx context.Context, name string) error {
	return c.do(ctx, call{method: http.MethodPost, path: receiversPath + "/" + url.PathEscape(name) + "/test"}, nil)
}

// Silence adds a silence, or replaces that of the same thing and kind.
func (c *Client) Silence(ctx context.Context, in NewSilence) error {
	return c.do(ctx, call{method: http.MethodPost, path: silencesPath, body: in}, nil)
}

// EndSilence removes a silence.
func (c *Client) EndSilence(ctx context.Context, of, kind string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: silencesPath + "/" + url.PathEscape(of), query: url.Values{"kind": {kind}}}, nil)
}
