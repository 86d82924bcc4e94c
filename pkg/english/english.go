// Package english puts counts, lists and outside text into messages.
package english

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Count returns "1 node" or "2 nodes".
func Count(n int, thing string) string { return CountOf(n, thing, thing+"s") }

// CountOf is Count for any plural: "1 node has" or "2 nodes have".
func CountOf(n int, one, more string) string { return strconv.Itoa(n) + " " + Plural(n, one, more) }

// Many is Count for large numbers: "1,000 nodes".
func Many(n int, thing string) string {
	digits := strconv.Itoa(n)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits + " " + Plural(n, thing, thing+"s")
}

// Plural chooses the word that goes with n.
func Plural(n int, one, more string) string {
	if n == 1 {
		return one
	}
	return more
}

// Sentence returns text that begins with a capital letter and ends with a full stop.
func Sentence(text string) string {
	if text == "" {
		return ""
	}
	r, n := utf8.DecodeRuneInString(text)
	text = strings.ToUpper(string(r)) + text[n:]
	if !strings.ContainsAny(text[len(text)-1:], ".!?") {
		text += "."
	}
	return text
}

// First lists at most so many names, and counts the rest: "a, b and 3 more".
func First(most int, names []string) string {
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}

// Cut returns at most so many bytes of a text, as valid UTF-8.
func Cut(text string, most int) string { return strings.ToValidUTF8(text[:min(len(text), most)], "") }

// Shorten cuts a text that is longer than so many bytes, and marks that with three more.
func Shorten(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return Cut(text, most) + "..."
}

// OneLine returns the printable words of a text, with one space between them.
func OneLine(text string) string {
	return strings.Join(strings.FieldsFunc(strings.ToValidUTF8(text, "?"), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " ")
}

// Colon returns a reason with a colon before it, or "" if there is none.
func Colon(why string) string {
	if why == "" {
		return ""
	}
	return ": " + why
}
