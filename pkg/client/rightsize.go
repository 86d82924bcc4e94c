package client

import (
	"context"
	"net/http"
	"net/url"
	"strings"
)

// The modes of right-sizing.
const (
	RightsizeOff = "off" // reserve what is asked for
	RightsizeCPU = "cpu" // reserved CPUs follow use
	RightsizeAll = "all" // reserved CPUs and memory follow use
	// RightsizeInherit removes a setting, so that the group or the role above decides.
	RightsizeInherit = "inherit"
)

type (
	// Rightsizing is the advice for some apps, pods and jobs.
	Rightsizing struct {
		Apps []SizeAdvice `json:"apps" null:"never"` // in the order of their ids
		// Jobs are in the order of their ids too.
		Jobs []JobSizeAdvice `json:"jobs,omitempty"`
		// Settings are those of the groups and roles around these apps.
		Settings []SizeSetting `json:"settings" null:"never"`
		// Notes say what a change has done, in sentences.
		Notes []string `json:"notes,omitempty"`
	}
	// SizeAdvice says what each instance of an app or a pod should reserve.
	SizeAdvice struct {
		App       string `json:"app"`
		Role      string `json:"role"`
		Instances int    `json:"instances"`
		Asked     Size   `json:"asked"`
		Reserved  Size   `json:"reserved"`
		// Used has the CPUs of a busy hour and the peak of memory. It is nil without history.
		Used *Size `json:"used,omitempty"`
		// Advised is what is safe to reserve now. The shorter the history, the nearer it is to Asked.
		Advised Size `json:"advised"`
		// Settled is what Advised will be once the history is long enough, if use stays as it is.
		Settled Size `json:"settled"`
		// HistorySeconds is how long the app has been measured, and Young says that this is too
		// short for Advised to be Settled.
		HistorySeconds int64 `json:"historySeconds"`
		Young          bool  `json:"young"`
		// Mode is off, cpu or all. SetBy is the id of the app or of a group, "role NAME", or ""
		// if nobody has set a mode.
		Mode  string `json:"mode"`
		SetBy string `json:"setBy,omitempty"`
		// Fixed says why the app gets advice only, whatever the mode.
		Fixed string `json:"fixed,omitempty"`
		// Warnings say where the app asks for too little.
		Warnings []string `json:"warnings,omitempty"`
		// Words explain all of this in sentences.
		Words []string `json:"words" null:"never"`
	}
	// JobSizeAdvice says what each task of a job's next run should reserve. Fields without a
	// comment are as in SizeAdvice.
	JobSizeAdvice struct {
		Job      string `json:"job"`  // shop.nightly
		Path     string `json:"path"` // /shop/nightly
		Role     string `json:"role"`
		Asked    Size   `json:"asked"`
		Reserved Size   `json:"reserved"`
		// Used is the most that a task of the last Runs has used: CPUs on average, and memory at its peak.
		Used    *Size `json:"used,omitempty"`
		Runs    int   `json:"runs"`
		Advised Size  `json:"advised"`
		// Mode is cpu in place of an inherited all if the job must not run twice.
		Mode  string   `json:"mode"`
		SetBy string   `json:"setBy,omitempty"`
		Fixed string   `json:"fixed,omitempty"`
		Words []string `json:"words" null:"never"`
	}
	// Size is an amount for one instance.
	Size struct {
		CPUs float64 `json:"cpus"`
		Mem  float64 `json:"mem"` // MiB
	}
	// SizeSetting is the mode of a group, or else of a role.
	SizeSetting struct {
		ID   string `json:"id,omitempty"`
		Role string `json:"role,omitempty"`
		Mode string `json:"mode"`
	}
	// SizeMode is the body of PUT /dcos/v1/rightsize/apps/{id} and /dcos/v1/rightsize/roles/{role}.
	SizeMode struct {
		Mode string `json:"mode"` // off, cpu, all or inherit
	}
)

// Rightsizing returns the advice for an app or for all below a group, and for a role with those
// below it. An empty id or role selects all.
func (c *Client) Rightsizing(ctx context.Context, id, role string) (Rightsizing, error) {
	var out Rightsizing
	q := url.Values{}
	if id != "" {
		q.Set("id", id)
	}
	if role != "" {
		q.Set("role", role)
	}
	return out, c.do(ctx, call{method: http.MethodGet, path: "/dcos/v1/rightsize", query: q}, &out)
}

// Rightsize sets the mode of an app, of a job by its path, or of a group with its present and future
// apps and jobs. The reservations of apps change at once, and no task restarts.
func (c *Client) Rightsize(ctx context.Context, id, mode string) (Rightsizing, error) {
	return c.putSizeMode(ctx, "apps/", strings.TrimPrefix(id, "/"), mode)
}

// RightsizeRole is like Rightsize, for a role and those below it.
func (c *Client) RightsizeRole(ctx context.Context, role, mode string) (Rightsizing, error) {
	return c.putSizeMode(ctx, "roles/", role, mode)
}

func (c *Client) putSizeMode(ctx context.Context, kind, name, mode string) (Rightsizing, error) {
	var out Rightsizing
	path := "/dcos/v1/rightsize/" + kind + (&url.URL{Path: name}).EscapedPath()
	return out, c.do(ctx, call{method: http.MethodPut, path: path, body: SizeMode{mode}}, &out)
}
