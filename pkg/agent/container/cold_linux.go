package container

import (
	"os"
	"path/filepath"

	"github.com/dcos-go/dcos/pkg/agent/cold"
	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/machine/swap"
)

// NewReclaimer returns what compresses the cold memory of guaranteed tasks. Once it runs, the
// measured memory of a task includes its cold pages, at their compressed size.
func (r *Runtime) NewReclaimer() *cold.Reclaimer {
	return &cold.Reclaimer{Root: os.DirFS("/"), Log: r.log, Tasks: r.guaranteedGroups, Packs: func(to swap.Ratio) { r.packing.Store(int64(to)) }}
}

// guaranteedGroups returns the directories of the guaranteed tasks' groups in cgroup version 2.
func (r *Runtime) guaranteedGroups() (all [][]string) {
	if r.lows.dir == "" {
		return nil
	}
	for _, name := range subgroups(r.lows.dir) {
		dir := filepath.Join(r.lows.dir, name)
		containers, _ := sandbox.Containers(dir) // the task may have ended
		all = append(all, append([]string{dir}, containers...))
	}
	return all
}

// packed returns the memory that the cold pages of a group take. zram charges it to no group.
func (r *Runtime) packed(dir string) int64 {
	ratio := swap.Ratio(r.packing.Load())
	if ratio == 0 {
		return 0
	}
	swapped, _ := readNumber(dir + "/memory.swap.current")
	return ratio.Of(swapped)
}
