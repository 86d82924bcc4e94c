package input

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Pasted returns the first line in which YAML or JSON has what web pages, chats and word
// processors put into it, and what to do. It looks only where the syntax is, not within values.
// line is 0 if there is none.
func Pasted(doc []byte) (line int, words string) {
	block := -1 // the indentation of the key whose value is a block of text
	for text := range strings.Lines(string(doc)) {
		line++
		key := strings.TrimLeft(text, " \t-")
		indent := len(text) - len(key)
		if block >= 0 && len(text)-len(strings.TrimLeft(text, " ")) > block || strings.HasPrefix(key, "#") || strings.Trim(key, "\r\n") == "" {
			continue
		}
		if strings.HasPrefix(key, "```") || strings.HasPrefix(text, "~~~") {
			return line, "it is a code fence of Markdown: remove the lines around the definition"
		}
		_, value, _ := strings.Cut(key, ":")
		value = strings.TrimLeft(value, " ")
		for _, part := range []string{key, value} {
			r, _ := utf8.DecodeRuneInString(strings.TrimLeft(part, "[{ "))
			if words := lookalike(r); words != "" {
				return line, words
			}
		}
		if block = -1; strings.IndexAny(value, "|>") == 0 {
			block = indent
		} else if strings.IndexAny(key, "|>") == 0 { // an item of a list
			block = max(indent-2, 0)
		}
	}
	return 0, ""
}

// lookalike describes a character that only looks like a part of the syntax, or returns "".
func lookalike(r rune) string {
	switch {
	case r != ' ' && unicode.Is(unicode.Zs, r):
		return fmt.Sprintf("it has a no-break or typographic space (%U): replace those by plain spaces", r)
	case unicode.Is(unicode.Cf, r):
		return fmt.Sprintf("it has an invisible character (%U): remove it", r)
	case strings.ContainsRune("“”„‘’", r):
		return fmt.Sprintf(`it has the typographic quotation mark %c, which quotes nothing: write "`, r)
	case r == '–' || r == '—':
		return fmt.Sprintf("it has the typographic dash %c: write -", r)
	}
	return ""
}
