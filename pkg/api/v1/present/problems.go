package present

import (
	"regexp"
	"strings"
)

// Limits of a cluster's list of what needs attention.
const (
	MaxAttention = 50
	MaxNamed     = 20 // ids in one row
	MaxAlike     = 10 // rows of one kind; the rest shares a row
	maxErrorLine = 300
)

// Earliest returns the earlier of two times as text; "" is no time.
func Earliest(a, b string) string {
	if a == "" || b != "" && b < a {
		return b
	}
	return a
}

// LastLine returns the last line of an error that is not empty, cut to a length that fits
// in a list.
func LastLine(text string) string {
	text = strings.TrimSpace(colour.ReplaceAllString(text, ""))
	text = strings.TrimSpace(text[strings.LastIndexByte(text, '\n')+1:])
	if len(text) <= maxErrorLine {
		return text
	}
	return strings.ToValidUTF8(text[:maxErrorLine], "") + "\u2026"
}

// colour matches the codes with which programs colour their output.
var colour = regexp.MustCompile(`\x1b\[[0-9;]*m`)
