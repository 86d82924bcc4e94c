package api

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Limits of one page.
const (
	DefaultPage = 200
	MaxPage     = 5000
)

// Column is a field by which a list can be filtered and sorted. Exactly one of
// the two functions is set.
type Column[T any] struct {
	Text   func(T) string
	Number func(T) float64
}

// Page returns one page of a list, as a query asks for it:
// filter=state=lost,cpus>2 (comma means "and"; operators = != ~ (contains) < >),
// sort=-cpus, limit and cursor.
//
// row makes the list's rows from all, which must be sorted by key and is not
// changed. Keys are unique: they break ties, and a cursor is the key of the last
// row seen, so that it stays valid while other rows come and go. Without a filter
// and a sort order, row is called for the rows of the page only.
func Page[S, T any](q url.Values, index dcos.Index, all []S, key func(S) string, row func(S) T, columns map[string]Column[T]) (client.List[T], error) {
	keep, err := filter(q.Get("filter"), columns)
	if err != nil {
		return client.List[T]{}, err
	}
	order, err := sorting(q.Get("sort"), columns)
	if err != nil {
		return client.List[T]{}, err
	}
	if keep == nil && order == nil {
		return cut(q, index, all, key, row, true)
	}
	type keyed struct {
		key string
		row T
	}
	var kept []keyed
	for _, s := range all {
		if r := row(s); keep == nil || keep(r) {
			kept = append(kept, keyed{key(s), r})
		}
	}
	if order != nil {
		slices.SortStableFunc(kept, func(a, b keyed) int { return order(a.row, b.row) })
	}
	return cut(q, index, kept, func(k keyed) string { return k.key }, func(k keyed) T { return k.row }, order == nil)
}

// cut returns the page that starts after the query's cursor. byKey reports
// whether rows are sorted by key.
func cut[S, T any](q url.Values, index dcos.Index, rows []S, key func(S) string, row func(S) T, byKey bool) (client.List[T], error) {
	limit := DefaultPage
	if text := q.Get("limit"); text != "" {
		var err error
		limit, err = strconv.Atoi(text)
		if err != nil || limit < 1 || limit > MaxPage {
			return client.List[T]{}, fmt.Errorf("%w: limit %q, expected a number from 1 to %d", dcos.ErrInvalid, text, MaxPage)
		}
	}
	start := 0
	if cursor := q.Get("cursor"); cursor != "" {
		i, found := 0, false
		if byKey {
			i, found = slices.BinarySearchFunc(rows, cursor, func(s S, cursor string) int { return strings.Compare(key(s), cursor) })
		} else {
			i = slices.IndexFunc(rows, func(s S) bool { return key(s) == cursor })
			found = i >= 0
		}
		if !found {
			return client.List[T]{}, fmt.Errorf("%w: the row of cursor %q is gone: list again from the start", dcos.ErrConflict, cursor)
		}
		start = i + 1
	}
	end := min(start+limit, len(rows))
	out := client.List[T]{Items: make([]T, 0, end-start), Total: len(rows), Index: uint64(index)}
	for _, s := range rows[start:end] {
		out.Items = append(out.Items, row(s))
	}
	if end < len(rows) {
		out.Cursor = key(rows[end-1])
	}
	return out, nil
}

// filter returns nil if text is empty: all rows are wanted.
func filter[T any](text string, columns map[string]Column[T]) (func(T) bool, error) {
	var tests []func(T) bool
	for term := range strings.SplitSeq(text, ",") {
		if term = strings.TrimSpace(term); term == "" {
			continue
		}
		test, err := filterTerm(term, columns)
		if err != nil {
			return nil, err
		}
		tests = append(tests, test)
	}
	if len(tests) == 0 {
		return nil, nil
	}
	return func(r T) bool {
		for _, t := range tests {
			if !t(r) {
				return false
			}
		}
		return true
	}, nil
}

func filterTerm[T any](term string, columns map[string]Column[T]) (func(T) bool, error) {
	i := strings.IndexAny(term, "=!~<>")
	if i < 1 {
		return nil, fmt.Errorf("%w: filter %q, expected FIELD OPERATOR VALUE with one of = != ~ < >", dcos.ErrInvalid, term)
	}
	op, n := term[i:i+1], 1
	if strings.HasPrefix(term[i:], "!=") {
		op, n = "!=", 2
	}
	field, value := strings.TrimSpace(term[:i]), strings.TrimSpace(term[i+n:])
	c, ok := columns[field]
	if !ok {
		return nil, unknownColumn("filter", field, columns)
	}
	if c.Number != nil {
		want, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return nil, fmt.Errorf("%w: filter %q: %q is not a number", dcos.ErrInvalid, term, value)
		}
		return compare(op, term, func(r T) int { return cmp.Compare(c.Number(r), want) }, nil)
	}
	contains := func(r T) bool { return strings.Contains(c.Text(r), value) }
	return compare(op, term, func(r T) int { return strings.Compare(c.Text(r), value) }, contains)
}

func compare[T any](op, term string, order func(T) int, contains func(T) bool) (func(T) bool, error) {
	switch {
	case op == "=":
		return func(r T) bool { return order(r) == 0 }, nil
	case op == "!=":
		return func(r T) bool { return order(r) != 0 }, nil
	case op == "<":
		return func(r T) bool { return order(r) < 0 }, nil
	case op == ">":
		return func(r T) bool { return order(r) > 0 }, nil
	case op == "~" && contains != nil:
		return contains, nil
	}
	return nil, fmt.Errorf("%w: filter %q: operator %q does not work on this field", dcos.ErrInvalid, term, op)
}

// sorting returns nil if text is empty: rows stay sorted by key.
func sorting[T any](text string, columns map[string]Column[T]) (func(a, b T) int, error) {
	if text == "" {
		return nil, nil
	}
	field, sign := text, 1
	if rest, ok := strings.CutPrefix(text, "-"); ok {
		field, sign = rest, -1
	}
	c, ok := columns[field]
	if !ok {
		return nil, unknownColumn("sort", field, columns)
	}
	return func(a, b T) int {
		if c.Number != nil {
			return sign * cmp.Compare(c.Number(a), c.Number(b))
		}
		return sign * strings.Compare(c.Text(a), c.Text(b))
	}, nil
}

func unknownColumn[T any](act, field string, columns map[string]Column[T]) error {
	return fmt.Errorf("%w: %s by %q, expected one of %s", dcos.ErrInvalid, act, field, strings.Join(slices.Sorted(maps.Keys(columns)), ", "))
}
