package dcos

import (
	"fmt"
	"strings"
)

// Sample names samples in the text format of Prometheus: those of a metric that have
// certain labels, and any others.
type Sample struct {
	Name   string
	Labels map[string]string
}

// ParseSample reads a text like jobs_waiting or jobs_waiting{queue="mail"}. It returns
// ErrInvalid for any other.
func ParseSample(text string) (Sample, error) {
	s, rest, ok := CutSample(text)
	if !ok || strings.TrimSpace(rest) != "" || len(text) > MaxCheckText {
		return Sample{}, fmt.Errorf(`%w: got %.80q, expected a name like jobs_waiting or jobs_waiting{queue="mail"}`, ErrInvalid, text)
	}
	return s, nil
}

// CutSample reads the sample with which a line begins, and returns what follows it.
func CutSample(line string) (s Sample, rest string, ok bool) {
	s.Name, rest = cutSampleName(line)
	rest, labelled := strings.CutPrefix(rest, "{")
	for labelled {
		if after, end := strings.CutPrefix(strings.TrimLeft(rest, " \t"), "}"); end {
			rest = after
			break
		}
		var key, value string
		key, rest = cutSampleName(rest)
		if rest, ok = strings.CutPrefix(rest, "="); !ok || key == "" {
			return Sample{}, "", false
		}
		if value, rest, ok = cutLabelValue(rest); !ok {
			return Sample{}, "", false
		}
		if s.Labels == nil {
			s.Labels = map[string]string{}
		}
		s.Labels[key], rest = value, strings.TrimPrefix(strings.TrimLeft(rest, " \t"), ",")
	}
	return s, rest, s.Name != ""
}

// cutSampleName reads the name of a metric or label, and the space around it.
func cutSampleName(text string) (name, rest string) {
	text = strings.TrimLeft(text, " \t")
	n := 0
	for ; n < len(text); n++ {
		c := text[n]
		if fits := c == '_' || c == ':' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || n > 0 && c >= '0' && c <= '9'; !fits {
			break
		}
	}
	return text[:n], strings.TrimLeft(text[n:], " \t")
}

func cutLabelValue(text string) (value, rest string, ok bool) {
	text, ok = strings.CutPrefix(strings.TrimLeft(text, " \t"), `"`)
	var out []byte
	for i := 0; ok && i < len(text); i++ {
		c := text[i]
		if c == '"' {
			return string(out), text[i+1:], true
		}
		if c == '\\' && i+1 < len(text) {
			i++
			if c = text[i]; c == 'n' {
				c = '\n'
			}
		}
		out = append(out, c)
	}
	return "", "", false
}

// Covers reports whether another sample is among those that s names.
func (s Sample) Covers(other Sample) bool {
	for key, value := range s.Labels {
		if other.Labels[key] != value {
			return false
		}
	}
	return s.Name == other.Name
}
