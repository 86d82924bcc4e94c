package service

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const scriptMode = 0o555

// Scripts returns the names of the scripts that a service.yaml uses, as far as it can be read.
func Scripts(doc string) []string {
	names := map[string]bool{}
	if s, _ := parseSpec(doc); s != nil {
		for _, t := range s.scripts {
			names[t.source] = true
		}
	}
	return sortedKeys(names)
}

func (r *reader) scriptNames(path string, n *yaml.Node) []string {
	var out []string
	for i, e := range r.list(path, n) {
		w := r.word(at(path, i), e)
		out, r.scripts = append(out, w.value), append(r.scripts, text{path: path, line: w.line, source: w.value})
	}
	return out
}

// checkScripts reports the scripts that the package lacks.
func (r *renderer) checkScripts() {
	have := r.def.Config.Scripts
	for _, t := range r.def.spec.scripts {
		if _, ok := have[t.source]; !ok {
			r.add(t.line, t.path, "there is no file %.80q in the package's folder scripts%s", t.source, hint(t.source, sortedKeys(have)))
		}
	}
}

// programs returns the files of a container that are no templates: its scripts and the
// agent's program. from holds what the container inherits.
func (r *renderer) programs(c, from *containerSpec) []dcos.File {
	var out []dcos.File
	for _, name := range slices.Concat(from.scripts, c.scripts) {
		out = put(out, dcos.File{Path: dcos.ScriptsDir + "/" + name, Mode: scriptMode, Parts: []dcos.FilePart{{Text: r.def.Config.Scripts[name]}}})
	}
	if c.binary || from.binary {
		out = append(out, dcos.File{Path: dcos.BinaryPath, Binary: true})
	}
	return out
}
