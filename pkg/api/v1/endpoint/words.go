package endpoint

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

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

// Many is count for large numbers: "1,000 nodes".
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

// Colon returns a reason with a colon before it, or "" if there is none.
func Colon(why string) string {
	if why == "" {
		return ""
	}
	return ": " + why
}

// SomeOf names the first few.
func SomeOf(names []string) string {
	const most = 8
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}

// Count returns a number of things in words.
func Count(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return strconv.Itoa(n) + " " + thing + "s"
}
