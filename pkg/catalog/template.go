package catalog

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/cbroglie/mustache"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The limits of a template. The largest ones of Universe take a few thousand steps.
const (
	maxSteps    = 200_000 // pieces of text and tags, each as often as it is repeated
	maxRendered = 4 << 20
	maxSections = 32 // within each other
	maxTag      = 256
)

// fill returns the package's template filled in with values.
func (p *Package) fill(values map[string]any) ([]byte, error) {
	text := string(p.Marathon.V2AppMustacheTemplate)
	if err := checkTags(text); err != nil {
		return nil, err
	}
	// The library's default provider of partials would read the files of this machine.
	template, err := mustache.ParseStringPartialsRaw(text, &mustache.StaticProvider{}, false)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
	}
	template.Escape(func(s string) string { return strings.ReplaceAll(s, escapedMark, "") })
	out := &output{budget: budget{left: maxSteps, stop: p.stop, spent: fmt.Errorf(
		"%w: it takes more than %d steps to fill in: use fewer sections over lists within each other, or shorter lists", dcos.ErrInvalid, maxSteps)}}
	if err := template.FRender(out, templateValue(values, false)); err != nil && out.err == nil {
		return nil, fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
	}
	return out.text, out.err
}

// escapedMark stands before a value that has been escaped for JSON. Two braces take it away, so
// only a value in three braces reaches the output with it.
const escapedMark = "\x00"

// output bounds the work of the library, which writes the text before each tag even
// if it is empty.
type output struct {
	budget
	text              []byte
	quoted, backslash bool // text ends within a string of JSON, and after a backslash in it
}

// add appends a piece. A value in three braces is JSON itself, unless it is within a string.
func (o *output) add(p []byte) {
	p, marked := bytes.CutPrefix(p, []byte(escapedMark))
	var raw string
	if marked && !o.quoted && json.Unmarshal([]byte(`"`+string(p)+`"`), &raw) == nil {
		p = []byte(raw)
	}
	for _, c := range p {
		o.quoted = o.quoted != (c == '"' && !o.backslash)
		o.backslash = c == '\\' && !o.backslash
	}
	o.text = append(o.text, p...)
}

// Write implements io.Writer.
func (o *output) Write(p []byte) (int, error) {
	if o.err == nil && len(o.text)+len(p) > maxRendered {
		o.err = fmt.Errorf("%w: it has more than %d MiB when it is filled in", dcos.ErrInvalid, maxRendered>>20)
	}
	if err := o.spend(1); err != nil {
		return 0, err
	}
	o.add(p)
	return len(p), nil
}

// checkTags refuses the tags that make a single step expensive, and those that include
// files. It leaves errors of syntax to the library.
func checkTags(template string) error {
	begin, end, depth := "{{", "}}", 0
	for rest := template; ; {
		_, after, found := strings.Cut(rest, begin)
		closing := end
		if strings.HasPrefix(after, "{") {
			closing = "}" + end
		}
		tag, next, closed := strings.Cut(after, closing)
		if tag, rest = strings.TrimSpace(tag), next; !found || !closed || tag == "" {
			return nil
		}
		wrong := ""
		switch {
		case tag[0] == '!':
		case len(tag) > maxTag:
			wrong = fmt.Sprintf("a tag has %d bytes, expected at most %d", len(tag), maxTag)
		case tag[0] == '>':
			wrong = "a template cannot include other files: put their text in its place"
		case tag[0] == '/':
			depth--
		case tag[0] == '#' || tag[0] == '^':
			if depth++; depth > maxSections {
				wrong = fmt.Sprintf("more than %d sections are within each other", maxSections)
			}
		case len(tag) > 2 && tag[0] == '=' && tag[len(tag)-1] == '=':
			if a, b, ok := strings.Cut(strings.TrimSpace(tag[1:len(tag)-1]), " "); ok {
				begin, end = a, b
			}
		}
		if wrong != "" {
			return fmt.Errorf("%w: line %d: %s", dcos.ErrInvalid, 1+strings.Count(template[:len(template)-len(after)], "\n"), wrong)
		}
	}
}

// list is printed as JSON if a template names it, and can be iterated by
// sections.
type list []any

// String returns the list as a JSON array.
func (l list) String() string {
	parts := make([]string, len(l))
	for i, v := range l {
		parts[i] = fmt.Sprint(v)
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

// templateValue converts a JSON value to what templates in the dialect of
// mustache.java print: strings are escaped for JSON, without quotes except in
// lists, and numbers keep their notation.
func templateValue(v any, inList bool) any {
	switch v := v.(type) {
	case string:
		quoted, err := jsonText(v)
		if err != nil || inList {
			return quoted
		}
		if escaped := quoted[1 : len(quoted)-1]; escaped != v {
			return escapedMark + escaped
		}
		return v
	case []any:
		out := make(list, len(v))
		for i, e := range v {
			out[i] = templateValue(e, true)
		}
		return out
	case map[string]any:
		out := map[string]any{}
		for k, e := range v {
			out[k] = templateValue(e, false)
		}
		return out
	}
	return v
}

func jsonText(s string) (string, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(s); err != nil {
		return "", err
	}
	return strings.TrimSuffix(b.String(), "\n"), nil
}
