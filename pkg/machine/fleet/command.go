package fleet

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// report is what `dcos install --json` prints.
type report struct {
	Changed  bool             `json:"changed"`
	Member   bool             `json:"member"`
	Settings []string         `json:"settings"` // that differ
	Steps    []installer.Done `json:"steps"`
	Warnings []string         `json:"warnings"`
	// Advertise is the address that the machine tells the others. Earlier releases omit it.
	Advertise string `json:"advertise"`
}

// why names what a machine lacks.
func (r report) why() string {
	switch {
	case !r.Changed:
		return ""
	case !r.Member:
		return "new machine"
	case len(r.Settings) > 0:
		return "settings: " + strings.Join(r.Settings, ", ")
	}
	var steps []string
	for _, s := range r.Steps {
		if s.State != "ok" {
			steps = append(steps, s.Step)
		}
	}
	return "repair: " + strings.Join(steps, ", ")
}

// run runs `dcos install` on a machine. The token reaches it as standard input, so that
// nobody sees it in the list of processes.
func (f *Fleet) run(ctx context.Context, h *host, masters []string, secret auth.ClusterSecret, more ...string) (report, error) {
	var out report
	token := secret.Reveal()
	if h.Role == roleAgent {
		t, _, err := secret.Token(dcos.RoleAgent)
		if err != nil {
			return out, err
		}
		token = t.Reveal()
	}
	words := []string{h.binary, "install", "--json", "--role", h.Role}
	if !h.plain {
		words = append(words, "--exact")
	}
	if !h.joined { // a member knows the masters, and would restart for another list
		words = append(words, "--join", strings.Join(masters, ","))
	} else if h.Role == roleAgent && len(h.moved) > 0 {
		words = append(words, "--join", strings.Join(h.moved, ","))
	}
	if !h.joined || h.Role == roleAgent { // an agent's certificate may have expired
		words = append(words, "--token-file", "-")
	}
	for _, one := range h.settings() {
		words = append(words, "--set", one)
	}
	var stdout bytes.Buffer
	lines := &lineWriter{say: func(line string) {
		if strings.HasPrefix(line, "changed start") {
			f.Say(h.Address, "started; waits until it is healthy")
		}
	}}
	err := h.conn.Run(ctx, strings.NewReader(token), &stdout, lines, append(words, more...)...)
	if err != nil && !h.plain && strings.Contains(err.Error(), "unknown flag: --exact") {
		h.plain = true
		return f.run(ctx, h, masters, secret, more...)
	}
	if err != nil {
		return out, reason(err)
	}
	if err := json.Unmarshal(stdout.Bytes(), &out); err != nil {
		return out, fmt.Errorf("%w: the answer of dcos on the machine: %w", dcos.ErrUnknown, err)
	}
	return out, nil
}

// settings returns the settings of a machine as --set takes them.
func (t Target) settings() (all []string) {
	settings := maps.Clone(t.Settings)
	if address := t.advertise(); address != "" {
		if settings == nil {
			settings = map[string]any{}
		}
		settings["advertise"] = address
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		all = append(all, name+"="+settingText(settings[name]))
	}
	return all
}

// advertise returns the address that the file gives a machine, "" if it has to choose one.
func (t Target) advertise() string {
	if given, ok := t.Settings["advertise"]; ok {
		return settingText(given)
	}
	if net.ParseIP(t.Address) != nil {
		return t.Address
	}
	return ""
}

// settingText returns a value as --set takes it.
func settingText(v any) string {
	switch v := v.(type) {
	case []any:
		words := make([]string, len(v))
		for i := range v {
			words[i] = fmt.Sprint(v[i])
		}
		return strings.Join(words, ",")
	case map[string]any:
		var pairs []string
		for _, k := range slices.Sorted(maps.Keys(v)) {
			pairs = append(pairs, k+"="+fmt.Sprint(v[k]))
		}
		return strings.Join(pairs, ",")
	}
	return fmt.Sprint(v)
}

// lineWriter calls say for each line.
type lineWriter struct {
	say  func(string)
	rest []byte
}

var _ io.Writer = (*lineWriter)(nil)

func (l *lineWriter) Write(b []byte) (int, error) {
	l.rest = append(l.rest, b...)
	for {
		at := bytes.IndexByte(l.rest, '\n')
		if at < 0 {
			return len(b), nil
		}
		if line := strings.Join(strings.Fields(string(l.rest[:at])), " "); line != "" {
			l.say(line)
		}
		l.rest = l.rest[at+1:]
	}
}
