package input

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
)

// MaxRegexp is the largest size of a regular expression that Regexp compiles.
const MaxRegexp = 5000

// Regexp compiles a regular expression and returns its size, the number of its parts
// with all repetitions written out. A match costs at most so many steps for each byte
// of the text. The length says little about that: a{1000} has the size 1000.
func Regexp(expr string) (re *regexp.Regexp, size int, err error) {
	if len(expr) > MaxRegexp {
		return nil, 0, fmt.Errorf("the regular expression has %d bytes, expected at most %d", len(expr), MaxRegexp)
	}
	tree, err := syntax.Parse(expr, syntax.Perl)
	if bad, ok := errors.AsType[*syntax.Error](err); ok {
		return nil, 0, fmt.Errorf("%.80q is not a regular expression (RE2): %s: %.40s", expr, bad.Code, bad.Expr)
	}
	if err != nil {
		return nil, 0, err
	}
	if size = sizeOf(tree); size > MaxRegexp {
		return nil, 0, fmt.Errorf("the regular expression has %d parts with its repetitions written out, expected at most %d: use + or * instead of large counts", size, MaxRegexp)
	}
	re, err = regexp.Compile(expr)
	return re, size, err
}

// sizeOf cannot overflow: the parser refuses counts whose product is above 1000.
func sizeOf(re *syntax.Regexp) int {
	n := 0
	for _, sub := range re.Sub {
		n += sizeOf(sub)
	}
	switch re.Op {
	case syntax.OpLiteral:
		return len(re.Rune)
	case syntax.OpRepeat:
		return 1 + n*max(1, re.Min, re.Max)
	default:
		return 1 + n
	}
}
