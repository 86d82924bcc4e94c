package client

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// The JSON types of POST /dcos/v1/apply and GET /dcos/v1/export.
type (
	// Apply asks that the cluster be made to match some documents.
	Apply struct {
		// Source is where the documents come from. The cluster remembers what each source has
		// made, unless this is nil.
		Source    *Source    `json:"source,omitempty"`
		Documents []Document `json:"documents"`
		// Values holds values of secrets by their ids. Each needs a document of the kind secret.
		Values map[string][]byte `json:"values,omitempty"`
		// Prune removes what the source has made and no longer has, unless it holds data.
		Prune bool `json:"prune,omitempty"`
		// Force overrides deployments that are in the way.
		Force bool `json:"force,omitempty"`
		// KeepImages keeps the images that were released, even if their tags have moved.
		KeepImages bool `json:"keepImages,omitempty"`
		// Remove removes all that the source has made, except volumes and secrets. The documents
		// only tell sources of one name apart, and may be left out.
		Remove bool `json:"remove,omitempty"`
		// ExpireSeconds removes the source's environment after this time. Without it, the environment stays.
		ExpireSeconds int64 `json:"expireSeconds,omitempty"`
		// Plan, if set, is that of an earlier answer. The request is refused as a conflict if
		// it would now do anything else.
		Plan string `json:"plan,omitempty"`
	}
	// Source identifies a folder or a file.
	Source struct {
		Name string `json:"name"`
		// Place tells sources of one name apart; it may be any short text. Sources in two places
		// are the same one if more than half of the smaller one's definitions are in the other.
		Place string `json:"place,omitempty"`
		// Within names the sources of which this one may be a part. What they have made stays theirs.
		Within []string `json:"within,omitempty"`
		// Environment tells copies of one application apart. None can change what another has made.
		Environment string `json:"environment,omitempty"`
	}
	// Environment is what a source has made in one environment.
	Environment struct {
		Source string `json:"source"`
		Name   string `json:"name"` // "" for what was applied without one
		// Things are the ids of its apps, jobs and services.
		Things    []string `json:"things" null:"never"`
		ExpiresAt string   `json:"expiresAt,omitempty"`
	}
	// Document is one definition.
	Document struct {
		Kind string `json:"kind" enum:"app,pod,group,job,package,secret"`
		// Definition is in the form of its kind's API.
		Definition json.RawMessage `json:"definition"`
		// Origin tells where it is written, like shop/web.yaml:1. Messages about other documents use it.
		Origin string `json:"origin,omitempty"`
	}
	// Applied tells what an Apply does, or would do.
	Applied struct {
		DryRun bool `json:"dryRun"`
		// Problems are what is wrong with the documents. The API sends them as the fields of a
		// Problem, with paths like /documents/2/env/HOME.
		Problems []Remark `json:"-"`
		Warnings []Remark `json:"warnings,omitempty"`
		// Changes has an entry for each definition, and for each thing that is left over.
		Changes []Difference `json:"changes" null:"never"`
		// Plan stands for the changes; see Apply.
		Plan string `json:"plan,omitempty"`
		// Deployment is the one that carries the changes out. It is "" if none is needed.
		Deployment string `json:"deployment,omitempty"`
		// UnderWay tells that an earlier request for the same changes has started it.
		UnderWay bool `json:"underWay,omitempty"`
	}
	// Remark is a problem or a warning.
	Remark struct {
		// Document is the index of the one that it concerns, or -1.
		Document int `json:"document"`
		// Pointer is the JSON pointer of the field; "" stands for the whole document.
		Pointer string `json:"pointer,omitempty"`
		Text    string `json:"text"`
		Kind    string `json:"kind,omitempty"` // as in FieldErrors
	}
	// Difference tells what happens to one thing.
	Difference struct {
		Kind string `json:"kind" enum:"app,pod,group,job,package,secret"`
		ID   string `json:"id"` // as a path, also for jobs
		// Action is "leftover" for what the source no longer has and Prune would remove, and
		// "keep" for what Prune does not remove.
		Action string `json:"action" enum:"create,update,unchanged,delete,leftover,keep"`
		// Fields are those that change. They never hold the value of a secret.
		Fields []FieldDifference `json:"fields,omitempty"`
		// Runs tells that a job runs as a step of the deployment.
		Runs bool `json:"runs,omitempty"`
		// Note says in words what else there is to know, such as why it is kept.
		Note string `json:"note,omitempty"`
	}
	// FieldDifference is a field that changes. From is missing if it is added, and To if it is removed.
	// Both are missing for a user who may not read it.
	FieldDifference struct {
		Path string          `json:"path"` // like container.docker.image or routes[0].host
		From json.RawMessage `json:"from,omitempty"`
		To   json.RawMessage `json:"to,omitempty"`
	}
	// Export holds documents that apply unchanged.
	Export struct {
		Documents []Document `json:"documents" null:"never"`
		// Notes tell what the documents leave out.
		Notes []string `json:"notes,omitempty"`
	}
)

// The actions of a Difference.
const (
	ApplyCreate    = "create"
	ApplyUpdate    = "update"
	ApplyUnchanged = "unchanged"
	ApplyDelete    = "delete"
	ApplyLeftover  = "leftover"
	ApplyKeep      = "keep"
)

// Changes reports whether an Apply does anything to the thing.
func (d Difference) Changes() bool {
	return d.Runs || d.Action == ApplyCreate || d.Action == ApplyUpdate || d.Action == ApplyDelete
}

// Apply makes the cluster match documents. If some are invalid it changes nothing, and
// returns their Problems together with an error that wraps dcos.ErrInvalid.
func (c *Client) Apply(ctx context.Context, a Apply) (Applied, error) { return c.apply(ctx, a, nil) }

// Diff returns what Apply would return, and changes nothing.
func (c *Client) Diff(ctx context.Context, a Apply) (Applied, error) {
	return c.apply(ctx, a, url.Values{"dryRun": {"1"}})
}

func (c *Client) apply(ctx context.Context, a Apply, q url.Values) (Applied, error) {
	var out Applied
	err := c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/apply", query: q, body: a}, &out)
	if refusal := new(Error); errors.As(err, &refusal) {
		for _, f := range refusal.Fields {
			r := Remark{Document: -1, Kind: f.Kind}
			if rest, ok := strings.CutPrefix(f.Path, "/documents/"); ok {
				number, _, _ := strings.Cut(rest, "/")
				if n, err := strconv.Atoi(number); err == nil && n >= 0 && n < len(a.Documents) {
					r.Document, r.Pointer = n, rest[len(number):]
				}
			}
			for _, r.Text = range f.Words() {
				out.Problems = append(out.Problems, r)
			}
		}
	}
	return out, err
}

// Environments lists what each source has made.
func (c *Client) Environments(ctx context.Context, q Query) (List[Environment], error) {
	return list[Environment](ctx, c, "environments", q)
}

// Export returns the definitions of everything at or below a path, without their defaults.
func (c *Client) Export(ctx context.Context, path string) (Export, error) {
	var out Export
	err := c.do(ctx, call{method: http.MethodGet, path: "/dcos/v1/export", query: url.Values{"id": {path}}}, &out)
	return out, err
}
