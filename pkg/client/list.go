package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
)

// Query filters, sorts and pages a list.
type Query struct {
	Filter string // "state=lost,cpus>2"
	Sort   string // "-cpus"
	Limit  int    // maximum rows per page; 0 means the server's default
	Cursor string // from the previous page
	Stale  bool   // accept the state of the master that answers, even without a leader
	Object string // for Events: only changes of this app, service or node
	// History adds to Tasks the ended tasks that only the histories of frameworks remember.
	History bool
	// Show chooses among Events; "" means ShowChanges. Since is their earliest time, such as "-8h".
	Show, Since string
}

func (q Query) values() url.Values {
	out := url.Values{}
	for name, value := range map[string]string{"filter": q.Filter, "sort": q.Sort, "cursor": q.Cursor, "object": q.Object, "show": q.Show, "since": q.Since} {
		if value != "" {
			out.Set(name, value)
		}
	}
	if q.Limit > 0 {
		out.Set("limit", strconv.Itoa(q.Limit))
	}
	if q.History {
		out.Set("history", "true")
	}
	if q.Stale {
		out.Set("stale", "true")
	}
	return out
}

func (c *Client) get(ctx context.Context, path string, q url.Values, into any) error {
	return c.do(ctx, call{method: http.MethodGet, path: "/dcos/v1/" + path, query: q}, into)
}

// list returns one page of a list under /dcos/v1.
func list[T any](ctx context.Context, c *Client, path string, q Query) (List[T], error) {
	var out List[T]
	return out, c.get(ctx, path, q.values(), &out)
}

// All returns all rows of a list, which it reads page by page, as in All(ctx,
// c.Nodes, Query{}). If the row at the end of a page disappears in between, it
// starts again, up to three times.
func All[T any](ctx context.Context, page func(context.Context, Query) (List[T], error), q Query) ([]T, error) {
	if q.Limit == 0 {
		q.Limit = 5000 // the maximum; for each page the master goes through the whole list
	}
	for try := 0; ; try++ {
		rows, err := all(ctx, page, q)
		if e := (&Error{}); err == nil || try == 3 || !asError(err, &e) || e.Status != http.StatusConflict {
			return rows, err
		}
	}
}

func all[T any](ctx context.Context, page func(context.Context, Query) (List[T], error), q Query) ([]T, error) {
	var rows []T
	for {
		l, err := page(ctx, q)
		if err != nil {
			return nil, err
		}
		rows = append(rows, l.Items...)
		if l.Cursor == "" {
			return rows, nil
		}
		q.Cursor = l.Cursor
	}
}
