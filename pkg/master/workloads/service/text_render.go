package service

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"unicode/utf8"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/lazy"
)

// Limits of one rendering of a pod or command.
const (
	maxSteps   = 20_000  // nodes of templates in loops
	maxResults = 4 << 20 // bytes that functions return
	maxResult  = 64 << 10
	maxWork    = 500_000 // nodes of all templates, elements of lists, and bytes by bytesPerWork
)

// bytesPerWork is how many bytes take about as long as a node of a template.
const bytesPerWork = 64

// renderer renders the texts of a definition with the same data. It collects
// what is wrong with them.
type renderer struct {
	problems
	def      *Definition
	data     map[string]any
	tmpl     *template.Template
	steps    int // left
	bytes    int // left
	work     int // left
	inFile   bool
	fileName string
	quoted   string            // the last result of a function that quotes
	values   map[string]string // of the service
	counts   map[string]uint32 // instances by type of pod

	forClients bool // it renders one of the client-files
}

func (d *Definition) renderer(data map[string]any) *renderer {
	r := &renderer{def: d, data: maps.Clone(d.root), steps: maxSteps, bytes: maxResults, work: maxWork, counts: map[string]uint32{}}
	maps.Copy(r.data, data)
	for i := range d.Pods {
		r.counts[d.Pods[i].Name] = d.Pods[i].Count
	}
	r.tmpl = template.New("t").Option("missingkey=error").Funcs(r.functions())
	_ = r.spend(200 + 4*len(d.spec.pods) + len(d.ports) + len(d.spec.values) + len(d.spec.decided)) // the first text reports it
	return r
}

// spend returns errTooMuch if this rendering, or the check of which it is a part, has
// done too much.
func (r *renderer) spend(work int) error {
	r.work -= work
	if c := r.def.checking; c != nil {
		c.work -= work
		r.work = min(r.work, c.work)
	}
	if r.work < 0 {
		return errTooMuch
	}
	return nil
}

// errTooMuch is the error of a template without an end, or nearly so.
var errTooMuch = errors.New("takes too long or gives too much text: make its loops shorter")

// bounded collects the output of a template.
type bounded struct{ strings.Builder }

func (b *bounded) Write(p []byte) (int, error) {
	if b.Len()+len(p) > dcos.MaxFiles {
		return 0, errTooMuch
	}
	return b.Builder.Write(p)
}

// text returns the rendered text, "" if it is not given or wrong.
func (r *renderer) text(t text) string {
	if r.spend(1+t.nodes+len(t.source)/bytesPerWork) != nil || len(r.found) >= maxProblems {
		if len(r.found) == 0 {
			r.add(max(t.line, 1), t.path, "%v", errTooMuch)
		}
		return ""
	}
	if t.tree == nil {
		return t.source
	}
	tmpl, err := r.tmpl.AddParseTree("t", t.tree)
	if err != nil {
		r.add(t.line, t.path, "%v", err)
		return ""
	}
	var out bounded
	if err := cmp.Or(tmpl.Execute(&out, r.data), r.spend(out.Len()/bytesPerWork)); err != nil {
		r.explain(t, err)
		return ""
	}
	return out.String()
}

// execError matches the errors of text/template.
var execError = lazy.Regexp(`(?s)^template: t:(\d+):\d+: executing "t" at <(.*?)>: (.*)$`)

// explain adds the error of a template in the words of its author.
func (r *renderer) explain(t text, err error) {
	line, rule := t.line, err.Error()
	if m := execError().FindStringSubmatch(rule); m != nil {
		n, _ := strconv.Atoi(m[1])
		line, rule = t.line+max(n, 1)-1, "{{ "+m[2]+" }}: "+m[3]
	}
	if errors.Is(err, errTooMuch) {
		rule, r.work = errTooMuch.Error(), -1
	}
	if _, key, ok := strings.Cut(rule, "map has no entry for key "); ok {
		if name, err := strconv.Unquote(key); err == nil {
			rule = r.missing(t, name)
		}
	}
	if _, own, ok := strings.Cut(rule, "error calling "); ok {
		name, message, _ := strings.Cut(own, ": ")
		rule = strings.TrimPrefix(name+": ", "_text: ") + message
	}
	r.add(line, t.path, "%s", rule)
}

// missing explains that data has no such key.
func (r *renderer) missing(t text, key string) string {
	for _, path := range t.fields {
		if rule := r.lookUp(path); rule != "" && slices.Contains(path, key) {
			return rule
		}
	}
	return "there is no " + key
}

// lookUp returns "" if the data has a value at a path, or else what is wrong.
func (r *renderer) lookUp(path []string) string {
	var at any = r.data
	for i, k := range path {
		m, ok := at.(map[string]any)
		if !ok {
			return ""
		}
		if at, ok = m[k]; ok {
			continue
		}
		full, known := "."+strings.Join(path[:i+1], "."), sortedKeys(m)
		if near := hint(k, known); near != "" || len(known) == 0 {
			return "there is no " + full + near
		}
		return fmt.Sprintf("there is no %s, only %s", full, strings.Join(known[:min(len(known), 20)], ", "))
	}
	return ""
}

// hint returns ", did you mean ...?" if a known name is similar.
func hint(name string, known []string) string {
	if near := input.Nearest(name, known); near != "" {
		return fmt.Sprintf(", did you mean %q?", near)
	}
	return ""
}

// A mark is a place in a file where a secret or a fact goes. It is between two
// characters that Unicode keeps for such purposes and that no text may contain, and
// looks like "fact:zone" or, with formats to escape it for, "fact,property,shell:zone".
const markBegin, markEnd = "\uFDD0", "\uFDD1"

func hasMark(s string) bool { return strings.Contains(s, markBegin) || strings.Contains(s, markEnd) }

// file returns the parts of a file.
func (r *renderer) file(name string, t text) []dcos.FilePart {
	r.inFile, r.fileName = true, name
	rest := r.text(t)
	r.inFile, r.fileName = false, ""
	return r.parts(t, rest)
}

// parts splits the rendered text of a file at its marks.
func (r *renderer) parts(t text, rest string) []dcos.FilePart {
	if !utf8.ValidString(rest) || strings.ContainsRune(rest, 0) {
		r.add(t.line, t.path, "must be text in UTF-8")
		return nil
	}
	var parts []dcos.FilePart
	for rest != "" {
		plain, after, found := strings.Cut(rest, markBegin)
		if plain != "" {
			parts = append(parts, dcos.FilePart{Text: plain})
		}
		if !found {
			break
		}
		mark, tail, ended := strings.Cut(after, markEnd)
		kind, name, _ := strings.Cut(mark, ":")
		var escapes []string
		if words := strings.Split(kind, ","); len(words) > 1 {
			kind, escapes = words[0], words[1:]
		}
		switch {
		case ended && kind == "fact":
			parts = append(parts, dcos.FilePart{Fact: name, Escapes: escapes})
		case ended && kind == "login":
			parts = append(parts, dcos.FilePart{Secret: r.def.sealedLogin(name), Escapes: escapes})
		case ended && kind == "secret":
			sealed, _ := r.sealed(name)
			parts = append(parts, dcos.FilePart{Secret: sealed, Escapes: escapes})
		default:
			r.add(t.line, t.path, "a secret or fact was changed by a function")
			return nil
		}
		rest = tail
	}
	return parts
}
