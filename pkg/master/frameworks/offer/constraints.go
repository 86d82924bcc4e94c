package offer

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"sync"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Test is what a Constraint asks of a value.
type Test uint8

// The tests. As in Mesos, an attribute that is a number or ranges passes
// all that compare text, and a missing one passes only the negative tests.
const (
	Exists Test = iota + 1
	NotExists
	Equals
	NotEquals
	Matches // the whole value, by RE2
	NotMatches
)

// Constraint is a test of one attribute of a node.
type Constraint struct {
	// Field is the name of an attribute, or with Pseudo "@hostname", "@region" or "@zone".
	Field  string
	Pseudo bool
	Test   Test
	Value  string
}

// The limits of the constraints of one role. They bound the cost of a node's check.
const (
	maxConstraints  = 1000
	maxRegexpBytes  = 4096
	maxInstructions = 100 // as in Mesos
	// maxRanges bounds the memory of an expression: a class like \pL has hundreds.
	maxRanges = 512
)

// Constraints select the nodes that a framework is offered in a role. They never
// change.
type Constraints struct{ groups [][]compiled }

type compiled struct {
	Constraint
	re *regexp.Regexp
}

// Compile returns constraints that a node passes if it passes all of one group.
// It returns dcos.ErrInvalid for those that Mesos refuses.
func Compile(groups [][]Constraint) (*Constraints, error) {
	if len(groups) == 0 {
		return nil, fmt.Errorf("%w: offer constraints of a role without groups: add one, or leave the role out", dcos.ErrInvalid)
	}
	out, count := &Constraints{groups: make([][]compiled, len(groups))}, 0
	for i, group := range groups {
		if len(group) == 0 {
			return nil, fmt.Errorf("%w: an empty group of offer constraints: add one, or leave the group out", dcos.ErrInvalid)
		}
		if count += len(group); count > maxConstraints {
			return nil, fmt.Errorf("%w: more than %d offer constraints for one role", dcos.ErrInvalid, maxConstraints)
		}
		for _, c := range group {
			one, err := compile(c)
			if err != nil {
				return nil, fmt.Errorf("%w: offer constraint on %.64q: %w", dcos.ErrInvalid, c.Field, err)
			}
			out.groups[i] = append(out.groups[i], one)
		}
	}
	return out, nil
}

func compile(c Constraint) (compiled, error) {
	switch {
	case c.Pseudo && !slices.Contains([]string{"@hostname", "@region", "@zone"}, c.Field):
		return compiled{}, errors.New("expected one of the pseudoattributes HOSTNAME, REGION and ZONE")
	case c.Test < Exists || c.Test > NotMatches:
		return compiled{}, errors.New("no known predicate")
	case c.Test < Matches:
		return compiled{Constraint: c}, nil
	case len(c.Value) > maxRegexpBytes:
		return compiled{}, fmt.Errorf("a regular expression of %d bytes, expected at most %d", len(c.Value), maxRegexpBytes)
	}
	tree, err := syntax.Parse(c.Value, syntax.Perl)
	if err != nil {
		return compiled{}, err
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return compiled{}, err
	}
	if n := len(program.Inst); n > maxInstructions {
		return compiled{}, fmt.Errorf("a regular expression of %d instructions, expected at most %d: split it over several groups", n, maxInstructions)
	}
	ranges := 0
	for i := range program.Inst {
		ranges += len(program.Inst[i].Rune) / 2
	}
	if ranges > maxRanges {
		return compiled{}, fmt.Errorf("a regular expression with %d ranges of characters, expected at most %d: use simpler classes", ranges, maxRanges)
	}
	re, err := regexp.Compile(`^(?:` + c.Value + `)$`)
	return compiled{c, re}, err
}

// allow reports whether a node passes. Every node passes nil.
func (cs *Constraints) allow(n *dcos.Node) bool {
	return cs == nil || slices.ContainsFunc(cs.groups, func(group []compiled) bool {
		return !slices.ContainsFunc(group, func(c compiled) bool { return !c.allows(n) })
	})
}

// isText reports whether frameworks see an attribute as text, and not as a number or as ranges.
func isText(value string) bool {
	return !numeric().MatchString(dcos.AttributeText(value))
}

var numeric = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^([+-]?(\d+\.?\d*|\.\d+)|\[\d+-\d+(,\d+-\d+)*\])$`)
})

func (c *compiled) allows(n *dcos.Node) bool {
	value, has := n.Attributes[c.Field]
	if c.Pseudo {
		value, has = n.Attribute(c.Field)
	}
	negative := c.Test == NotExists || c.Test == NotEquals || c.Test == NotMatches
	switch {
	case !has:
		return negative
	case c.Test <= NotExists:
		return !negative
	case !c.Pseudo && !isText(value):
		return true
	case c.re != nil:
		return c.re.MatchString(value) != negative
	}
	return (value == c.Value) != negative
}
