package service

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/quote"
)

// quoting returns the function that writes a value in a format. Secrets and facts are
// not known yet: their marks get the format's name, and they are escaped at the launch.
func quoting(name string) func(any) (string, error) {
	format, _ := quote.Named(name)
	return func(v any) (string, error) {
		rest, err := scalarText(v)
		if err != nil {
			return "", err
		}
		var b strings.Builder
		b.WriteString(format.Open)
		for rest != "" {
			plain, after, marked := strings.Cut(rest, markBegin)
			escaped, err := format.Escape(plain)
			if err != nil {
				return "", fmt.Errorf("got %.50q: %w", plain, err)
			}
			b.WriteString(escaped)
			var mark string
			if mark, rest, _ = strings.Cut(after, markEnd); marked {
				b.WriteString(markBegin + strings.Replace(mark, ":", ","+name+":", 1) + markEnd)
			}
		}
		return b.String() + format.Close, nil
	}
}

// unmarked returns a function that refuses secrets and facts, which it cannot escape.
func unmarked(f func(any) (string, error)) func(any) (string, error) {
	return func(v any) (string, error) {
		s, err := f(v)
		if hasMark(s) {
			return "", errors.New("cannot escape a secret or fact: write it with quote")
		}
		return s, err
	}
}

func jsonText(v any) (string, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return strings.TrimSuffix(b.String(), "\n"), err
}

func yamlText(v any) (string, error) {
	if m, ok := v.(map[string]any); ok && len(m) == 0 {
		return "", nil // so that it can follow other keys
	}
	b, err := yaml.Marshal(v)
	return strings.TrimSuffix(string(b), "\n"), err
}

func xmlText(v any) (string, error) {
	s, err := scalarText(v)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	err = xml.EscapeText(&b, []byte(s))
	return b.String(), err
}

// shellText quotes a text as one word for /bin/sh.
func shellText(v any) (string, error) {
	s, err := scalarText(v)
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'", err
}

// risky is a text in the options that a properties file would change without quoting.
type risky struct {
	path, text string
	asValue    bool // otherwise only as a key
}

func staysText(format, s string) bool {
	f, _ := quote.Named(format)
	escaped, err := f.Escape(s)
	return err == nil && escaped == s
}

// riskyTexts returns the risky keys and values of options, except those that were there
// before.
func riskyTexts(path string, now, before any) []risky {
	var out []risky
	add := func(path, s string) {
		if !staysText(quote.PropertyKey, s) {
			out = append(out, risky{path, s, !staysText(quote.Property, s)})
		}
	}
	switch now := now.(type) {
	case string:
		if was, ok := before.(string); !ok || was != now {
			add(path, now)
		}
	case []any:
		was, _ := before.([]any)
		for i, e := range now {
			var old any
			if i < len(was) {
				old = was[i]
			}
			out = append(out, riskyTexts(path, e, old)...)
		}
	case map[string]any:
		was, _ := before.(map[string]any)
		for _, k := range sortedKeys(now) {
			if was[k] == nil {
				add(path, k)
			}
			out = append(out, riskyTexts(join(path, fmt.Sprintf("%.100s", k)), now[k], was[k])...)
		}
	}
	return out
}

// checkUnquoted records the options that an action writes into a line of a properties
// file, where they would not stay what they are.
func (r *renderer) checkUnquoted(place int, s string) error {
	if r.def.checking == nil || place == placeAlone || s == r.quoted || !strings.HasSuffix(r.fileName, ".properties") {
		return nil
	}
	if err := r.spend(len(r.def.checking.risky) * (1 + len(s)/bytesPerWork)); err != nil {
		return err
	}
	for _, o := range r.def.checking.risky {
		if (o.asValue || place == placeKey) && strings.Contains(s, o.text) {
			r.def.checking.unquoted = note(r.def.checking.unquoted, fmt.Sprintf("%.50q in %.100q", o.text, o.path))
		}
	}
	return nil
}
