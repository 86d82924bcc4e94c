// Package quote writes texts into the formats that packages use for their files, so
// that the program that reads a file gets each text as it was given.
//
// A text that a format cannot hold is refused, never changed. Errors do not repeat
// the text, which may be a secret.
package quote

import (
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Format is a way to write a text. The parts of a text may be escaped one by one,
// and then be put between one Open and one Close.
type Format struct {
	Open, Close string
	escape      func(string) (string, error)
}

// The names of the formats for Java's properties files.
const (
	Property    = "property"
	PropertyKey = "propertyKey"
)

var formats = map[string]Format{
	Property:    {escape: property(false)},
	PropertyKey: {escape: property(true)},
	"jvm":       {`"`, `"`, replace(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`, "\t", `\t`, "\f", `\f`)},
	"awk":       {`"`, `"`, replace(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`)},
	"cql":       {`'`, `'`, replace(`'`, `''`)},
	"cqlName":   {`"`, `"`, replace(`"`, `""`)},
	"shell":     {`'`, `'`, replace(`'`, `'\''`)},
	"quote":     {`"`, `"`, jsonAndYAML},
	"xml":       {escape: xmlText},
	"line":      {escape: line},
}

// Names returns the names of all formats, sorted.
func Names() []string { return slices.Sorted(maps.Keys(formats)) }

// Named returns a format by its name.
func Named(name string) (Format, bool) {
	f, ok := formats[name]
	return f, ok
}

// Escape returns a text as it must be written between Open and Close.
func (f Format) Escape(s string) (string, error) {
	if !utf8.ValidString(s) || strings.ContainsRune(s, 0) {
		return "", errors.New("expected text in UTF-8 without a zero byte")
	}
	return f.escape(s)
}

func replace(pairs ...string) func(string) (string, error) {
	r := strings.NewReplacer(pairs...)
	return func(s string) (string, error) { return r.Replace(s), nil }
}

// property writes only ASCII, because Java reads some properties files as Latin-1 and
// others as UTF-8.
func property(key bool) func(string) (string, error) {
	return func(s string) (string, error) {
		var b strings.Builder
		for i, c := range s {
			switch {
			case c == '\\', c == ' ' && i == 0, key && strings.ContainsRune(" =:#!", c):
				b.WriteByte('\\')
				b.WriteRune(c)
			case c < ' ' || c > '~':
				for _, unit := range utf16.AppendRune(nil, c) {
					fmt.Fprintf(&b, `\u%04X`, unit)
				}
			default:
				b.WriteRune(c)
			}
		}
		return b.String(), nil
	}
}

// jsonAndYAML also escapes what JSON allows in a string, but YAML refuses or takes
// for the end of a line.
func jsonAndYAML(s string) (string, error) {
	var b strings.Builder
	for _, c := range s {
		switch {
		case c == '\\', c == '"':
			b.WriteByte('\\')
			b.WriteRune(c)
		case c == '\n':
			b.WriteString(`\n`)
		case breaksLine(c), c == 0xFEFF, c == 0xFFFE, c == 0xFFFF:
			fmt.Fprintf(&b, `\u%04x`, c)
		default:
			b.WriteRune(c)
		}
	}
	return b.String(), nil
}

func breaksLine(c rune) bool { return unicode.IsControl(c) || c == '\u2028' || c == '\u2029' }

func xmlText(s string) (string, error) {
	if strings.ContainsFunc(s, func(c rune) bool { return c < ' ' && c != '\t' && c != '\n' && c != '\r' || c == 0xFFFE || c == 0xFFFF }) {
		return "", errors.New("XML cannot hold control characters")
	}
	var b strings.Builder
	err := xml.EscapeText(&b, []byte(s))
	return b.String(), err
}

// line is for formats without escapes, whose readers drop blanks around a value.
func line(s string) (string, error) {
	if strings.ContainsFunc(s, breaksLine) || strings.TrimSpace(s) != s {
		return "", errors.New("expected one line without control characters and without blanks at its ends")
	}
	return s, nil
}
