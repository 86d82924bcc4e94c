package input

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
)

// The forms of the YAML library's messages.
var (
	yamlLine = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?s)^line (\d+): (.*)$`) })
	yamlType = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile("(?s)^cannot unmarshal !!(\\w+)(?: `(.*)`)? into (.+)$")
	})
	yamlUnknown = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?s)^field (.*) not found in type `) })
	yamlTwice   = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(?s)^mapping key (".*") already defined at line (\d+)$`)
	})
	yamlAnchor = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?s)^unknown anchor '(.*)' referenced$`) })
)

// yamlCauses are the usual causes of the library's errors of syntax, by a part of its
// message.
var yamlCauses = []struct{ part, cause string }{
	{"tab character", yamlTab},
	{"cannot start any token", "a value that begins with @, ` or % must be in quotes"},
	{"mapping values are not allowed", `a value that contains ": " must be in quotes, and keys below each other must be indented alike`},
	{"entries are not allowed", `a list begins in the line below its key, and a value that begins with "- " must be in quotes`},
	{"could not find expected ':'", `expected a key, a colon and a space, like "name: value"`},
	{"did not find expected key", yamlIndent},
	{"did not find expected '-'", yamlIndent},
	{"did not find expected <document start>", yamlIndent},
	{"did not find expected ',' or ']'", "a comma or a closing bracket is missing"},
	{"did not find expected ',' or '}'", "a comma or a closing brace is missing"},
	{"did not find expected node content", "a value or a closing bracket is missing, or there is one comma too many"},
	{"unexpected end of stream", "a closing quotation mark is missing"},
	{"unexpected document indicator", "a closing quotation mark is missing"},
	{"escape", yamlEscape},
	{"hexdecimal", yamlEscape},
	{"alphabetic or numeric character", "a value that begins with * or & must be in quotes"},
	{"control characters", "it has a control character: remove it"},
	{"excessive aliasing", "its aliases repeat too much: write the values out"},
	{"contains itself", "an alias is within the value that it names"},
	{"exceeded max depth", "it is nested too deeply"},
}

const (
	yamlTab    = "it is indented with a tab: use spaces"
	yamlIndent = "a line from here on is indented differently from those beside it, or has text after a closing quotation mark"
	yamlEscape = `a backslash within double quotes begins an escape: write \\, or use single quotes`
)

// ExplainYAML explains to users why a YAML document could not be decoded, as Explain
// does for JSON. The error must be from go.yaml.in/yaml. line is that of the first
// mistake, or 0 if it is not known; words does not name it.
func ExplainYAML(doc []byte, err error) (line int, words string) {
	words = strings.TrimPrefix(err.Error(), "yaml: ")
	if all, ok := strings.CutPrefix(words, "unmarshal errors:\n  "); ok {
		words, _, _ = strings.Cut(all, "\n  line ")
	}
	if m := yamlLine().FindStringSubmatch(words); m != nil {
		line, _ = strconv.Atoi(m[1]) // it is the library's number
		words = m[2]
	}
	if m := yamlType().FindStringSubmatch(words); m != nil {
		return line, fmt.Sprintf("got %s, expected %s", cmp.Or(yamlKinds[m[1]], strconv.Quote(m[2])), goKind(m[3]))
	}
	if m := yamlUnknown().FindStringSubmatch(words); m != nil {
		return line, fmt.Sprintf("unknown field %.64q", m[1])
	}
	if m := yamlTwice().FindStringSubmatch(words); m != nil {
		return line, fmt.Sprintf("%.64s is already set in line %s", m[1], m[2])
	}
	if m := yamlAnchor().FindStringSubmatch(words); m != nil {
		return lineWith(doc, 0, func(text string) bool { return strings.Contains(text, "*"+m[1]) }),
			fmt.Sprintf("not YAML: there is no anchor &%.64s before this alias; a value that begins with * must be in quotes", m[1])
	}
	for _, c := range yamlCauses {
		if !strings.Contains(words, c.part) {
			continue
		}
		if at, cause := Pasted(doc); at > 0 {
			return at, "not YAML: " + cause
		}
		// The library reports a tab in many ways, and often in the line before.
		tab := lineWith(doc, line-1, func(text string) bool { return strings.HasPrefix(strings.TrimLeft(text, " "), "\t") })
		if tab > 0 && (tab <= line+1 || c.cause == yamlTab) {
			return tab, "not YAML: " + yamlTab
		}
		return line, "not YAML: " + c.cause
	}
	return line, words
}

// YAMLError returns the words of ExplainYAML with their line.
func YAMLError(doc []byte, err error) error {
	line, words := ExplainYAML(doc, err)
	switch {
	case line == 0:
		return errors.New(words)
	case strings.HasPrefix(words, "not YAML"):
		return fmt.Errorf("line %d is %s", line, words)
	}
	return fmt.Errorf("line %d: %s", line, words)
}

var yamlKinds = map[string]string{"seq": "a list", "map": "an object"}

// goKind describes a Go type by its name.
func goKind(name string) string {
	switch {
	case strings.HasPrefix(name, "[]"):
		return "a list"
	case strings.HasPrefix(name, "int"), strings.HasPrefix(name, "uint"):
		return "a whole number"
	}
	return cmp.Or(kinds[name], "an object")
}

// lineWith returns the number of the first line that matches after so many lines, or 0.
func lineWith(doc []byte, skip int, matches func(text string) bool) int {
	n := 0
	for text := range strings.Lines(string(doc)) {
		if n++; n > skip && matches(text) {
			return n
		}
	}
	return 0
}
