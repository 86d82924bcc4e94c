package service

import (
	"fmt"
	"strconv"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Every master must render a service.yaml alike. One that uses more than the first
// builds with services knew therefore names the feature level that has it.
const firstLevel, level4, level5 = 3, 4, 5

func (r *reader) level(path string, n *yaml.Node) uint64 {
	w := r.word(path, n)
	level, err := strconv.ParseUint(w.value, 10, 32)
	switch {
	case err != nil || level < level4:
		r.add(n.Line, path, "got %.20q, expected %d or more", w.value, level4)
	case level > state.Level:
		r.add(n.Line, path, "the package needs feature level %d, and this build has %d: upgrade dcos", level, state.Level)
	}
	return level
}

// since4 returns a function that reads a key of level 4.
func (r *reader) since4(read func(string, *yaml.Node)) func(string, *yaml.Node) {
	return func(path string, n *yaml.Node) {
		r.needsLevel(n.Line, path, "this key")
		read(path, n)
	}
}

func (r *reader) needsLevel(line int, path, what string) {
	r.newer = append(r.newer, Problem{Line: line, Path: path, Rule: what + " needs `level: 4` at the top of the file"})
}

func levelOf(v state.View) uint64 {
	c, _ := v.Cluster()
	return c.Level
}

// TooNew reports whether a service.yaml needs a higher feature level than the cluster has.
func TooNew(v state.View, doc string) bool {
	s, _ := parseSpec(doc)
	return s != nil && s.level > max(levelOf(v), firstLevel)
}

// checkLevel returns an error if some master may not understand the definition.
func (d *Definition) checkLevel(v state.View) error {
	if have := levelOf(v); d.spec.level > max(have, firstLevel) {
		return fmt.Errorf("%w: %s %s needs feature level %d, the cluster is at %d: upgrade every master, then run `dcos upgrade finish`",
			dcos.ErrConflict, d.Config.Package, d.Config.Version, d.spec.level, have)
	}
	return nil
}
