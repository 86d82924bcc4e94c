package state

import (
	"fmt"
	"reflect"
	"sync"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state/rowfile"
)

// Level is the newest feature level that this build supports.
//
// During an upgrade, masters of two builds share one log, and it must not
// contain anything that the older build does not know. Each command therefore
// has the level that introduced it (command.since). So does a field that was
// added later to a command, or to a value in it, by a tag such as `since:"2"`.
// Neither is proposed or applied before the state has reached that level. Where
// Apply treats an entry differently from an older build, it must do so only
// from a certain level on (tables.level).
const Level uint64 = config.FeatureLevel

// CheckLevel returns an error if commands need a higher feature level than the
// state has.
func (v View) CheckLevel(cmds ...Command) error {
	for _, c := range cmds {
		if all, ok := c.(All); ok {
			if err := v.CheckLevel(all.Commands...); err != nil {
				return err
			}
		}
		if err := v.t.admits(c); err != nil {
			return err
		}
	}
	return nil
}

// level returns the feature level of the state. It is 1 before the cluster
// exists.
func (t *tables) level() uint64 { return max(t.cluster.Level, 1) }

// hashFunction returns the hash function of rows that builds of this level use.
func (t *tables) hashFunction() rowfile.Function {
	if t.level() < 3 {
		return rowfile.SHA256
	}
	return rowfile.XXH64
}

// hashAll returns the hash of all rows.
func (t *tables) hashAll(sums *rowfile.Hasher) (sum rowfile.Sum) {
	sums.Use(t.hashFunction())
	for _, o := range objects {
		o.rows.scan(t, func(_ string, row any) bool {
			sum.Add(sums.Of(uint8(o.rows.table), row))
			return true
		})
	}
	return sum
}

func (t *tables) admits(c Command) error {
	if have := t.level(); have < Level {
		if need, what := requiredLevel(c); need > have {
			return fmt.Errorf("%w: %s needs feature level %d, the cluster is at %d: upgrade every master, then run `dcos upgrade finish`",
				dcos.ErrConflict, what, need, have)
		}
	}
	return nil
}

// lazyLevelOf walks a command's type at its first use, since most processes handle no commands.
// Inlined, it would be in the binary once for each command.
//
//go:noinline
func lazyLevelOf(t reflect.Type) func() config.LevelOf {
	return sync.OnceValue(func() config.LevelOf { return config.Since(t) })
}

// requiredLevel returns the feature level that a command needs, and the name of
// the part that needs it. It does not look at commands within All.
func requiredLevel(c Command) (level uint64, what string) {
	kind, ok := byType[reflect.TypeOf(c)]
	if !ok {
		return 0, ""
	}
	if put, ok := c.(PutApp); ok && put.App.Unreachable != (dcos.Unreachable{}) {
		return 2, "an unreachableStrategy other than 0, 0" // older builds have the field but accept no other value
	}
	if levelOf := kind.fields(); levelOf != nil {
		if l, field := levelOf(reflect.ValueOf(c)); l > kind.level {
			return l, "field " + field + " of " + kind.name
		}
	}
	return kind.level, kind.name
}
