package catalog

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Until returns a copy of the package whose templates and schema are given up as soon
// as stop returns an error, which the methods then wrap. stop may be the method Err of
// a context.
func (p *Package) Until(stop func() error) *Package {
	out := *p
	out.stop = stop
	return &out
}

// budget bounds a piece of work whose amount the author of a package chooses.
type budget struct {
	left  int64
	spent error        // what err becomes when nothing is left
	stop  func() error // may be nil
	err   error        // why the work must end
}

// spend returns an error if the work must end, and then ever after.
func (b *budget) spend(n int64) error {
	if b.err != nil {
		return b.err
	}
	if b.left -= n; b.left < 0 {
		b.err = b.spent
	} else if b.stop != nil {
		b.err = b.stop()
	}
	return b.err
}

// The limits of the values in options, schemas and resources.
const (
	maxDepth    = 64
	maxDigits   = 100
	maxExponent = 400
)

// checkValue returns an error if a decoded JSON value is too deep, or has a number
// that takes long to compare: 1e999999 has a million digits.
func checkValue(v any, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("it is nested deeper than %d levels", maxDepth)
	}
	switch v := v.(type) {
	case json.Number:
		_, exponent, _ := strings.Cut(strings.ToLower(string(v)), "e")
		// A missing exponent is 0, and one out of range is infinite.
		if e, _ := strconv.ParseFloat(exponent, 64); len(v) > maxDigits || math.Abs(e) > maxExponent {
			return fmt.Errorf("the number %.30s has too many digits", v)
		}
	case []any:
		for _, e := range v {
			if err := checkValue(e, depth+1); err != nil {
				return err
			}
		}
	case map[string]any:
		for _, e := range v {
			if err := checkValue(e, depth+1); err != nil {
				return err
			}
		}
	}
	return nil
}

// measure returns the number of values in a decoded JSON value, and the length of its
// names and texts.
func measure(v any) (values, bytes int64) {
	add := func(e any) {
		n, b := measure(e)
		values, bytes = values+n, bytes+b
	}
	switch v := v.(type) {
	case string:
		bytes = int64(len(v))
	case []any:
		for _, e := range v {
			add(e)
		}
	case map[string]any:
		for name, e := range v {
			bytes += int64(len(name))
			add(e)
		}
	}
	return values + 1, bytes
}
