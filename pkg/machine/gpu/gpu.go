// Package gpu finds the NVIDIA GPUs of a machine: from its CDI file, or else from the device nodes
// of the driver. It asks nvidia-smi for their models, their use and their health.
//
// It reports a GPU as failed only on evidence about that GPU, since its tasks are then stopped.
// It changes nothing on the machine, and runs no program on one without GPUs.
package gpu

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Every is the time between two looks at the GPUs.
const Every = 10 * time.Second

// sharedNodes are the device nodes that every program with a GPU needs.
var sharedNodes = []string{"nvidiactl", "nvidia-modeset", "nvidia-uvm", "nvidia-uvm-tools"}

// Machine says where to look.
type Machine struct {
	Dev string // the directory that stands for /dev; "" means no GPUs
	CDI string // directories, separated as in PATH
	SMI string // the program nvidia-smi
}

// Files returns the GPUs as the machine's files describe them, and the name of the CDI file,
// or "". One that cannot be used is among the troubles.
func (m Machine) Files() (found dcos.GPUs, cdiFile string) {
	if m.Dev == "" {
		return found, ""
	}
	s, cdiFile, err := readCDI(m.CDI)
	if s != nil {
		found, err = m.gpusIn(s), s.missing()
	}
	if s == nil || len(found.All) == 0 {
		if found = m.gpusIn(m.specOfNodes()); s != nil && len(found.All) > 0 {
			err = fmt.Errorf("it has no whole GPU among its %d devices", len(s.Devices))
		}
	}
	if err != nil {
		found.Troubles = []string{fmt.Sprintf("images cannot use the CDI file %s: %v", cdiFile, err)}
	}
	return found, cdiFile
}

// missing returns an error if a file of the driver is gone, as after an upgrade.
func (s *spec) missing() error {
	for _, mount := range s.Edits.Mounts {
		if _, err := os.Stat(mount.Source); err != nil && filepath.IsAbs(mount.Source) {
			return err
		}
	}
	return nil
}

// specOfNodes returns a spec with nothing but the device nodes that exist.
func (m Machine) specOfNodes() *spec {
	var s spec
	entries, _ := os.ReadDir(m.Dev) // then there are none
	for _, e := range entries {
		n := node{Path: "/dev/" + e.Name()}
		if _, own := indexOf(n); own && m.devices([]node{n}) != nil {
			s.Devices = append(s.Devices, device{Edits: edits{Nodes: []node{n}}})
		} else if slices.Contains(sharedNodes, e.Name()) {
			s.Edits.Nodes = append(s.Edits.Nodes, n)
		}
	}
	return &s
}

// indexOf returns the N of /dev/nvidiaN.
func indexOf(n node) (int, bool) {
	rest, ok := strings.CutPrefix(n.Path, "/dev/nvidia")
	index, err := strconv.Atoi(rest)
	return index, ok && err == nil && index >= 0 && strconv.Itoa(index) == rest
}

// gpusIn returns the whole GPUs of a spec. That lists each under several names, and also their
// MIG instances and "all".
func (m Machine) gpusIn(s *spec) dcos.GPUs {
	found := dcos.GPUs{Shared: m.devices(s.Edits.Nodes), Driver: s.Edits.Driver}
	for _, d := range s.Devices {
		own := slices.IndexFunc(d.Edits.Nodes, func(n node) bool { _, ok := indexOf(n); return ok })
		if own < 0 || d.Name == "all" || strings.Contains(d.Name, ":") || strings.HasPrefix(d.Name, "MIG-") {
			continue
		}
		g := dcos.GPU{Name: strings.TrimPrefix(d.Name, "gpu"), Devices: m.devices(d.Edits.Nodes), Driver: d.Edits.Driver}
		if g.Index, _ = indexOf(d.Edits.Nodes[own]); m.devices(d.Edits.Nodes[own:own+1]) == nil {
			g.Fault = gone
		}
		if i := at(found, g.Index); i < 0 {
			found.All = append(found.All, g)
		} else if strings.HasPrefix(g.Name, "GPU-") { // numbers shift when a GPU is lost
			found.All[i].Name = g.Name
		}
	}
	slices.SortFunc(found.All, func(a, b dcos.GPU) int { return a.Index - b.Index })
	return found
}

const gone = "its device is gone"

func at(in dcos.GPUs, index int) int {
	return slices.IndexFunc(in.All, func(g dcos.GPU) bool { return g.Index == index })
}

// devices returns the nodes that exist on the machine.
func (m Machine) devices(nodes []node) (out []dcos.Device) {
	for _, n := range nodes {
		var st unix.Stat_t
		host := cmp.Or(n.HostPath, filepath.Join(m.Dev, strings.TrimPrefix(n.Path, "/dev/")))
		if unix.Stat(host, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFCHR {
			out = append(out, dcos.Device{Path: n.Path, Major: unix.Major(st.Rdev), Minor: unix.Minor(st.Rdev)})
		}
	}
	return out
}

// Look returns the GPUs as they are now. It keeps what the look before knew and this one cannot
// find out. No GPU disappears: one whose device is gone has failed.
func (m Machine) Look(ctx context.Context, before dcos.GPUs) dcos.GPUs {
	now, _ := m.Files()
	if len(now.All)+len(before.All) == 0 {
		return dcos.GPUs{}
	}
	rows, err := m.ask(ctx)
	if slices.ContainsFunc(now.All, func(g dcos.GPU) bool { return g.Fault != "" }) {
		now, _ = m.Files() // after a boot, the first use of the driver makes its device nodes
	}
	for _, old := range before.All {
		if at(now, old.Index) < 0 {
			if m.devices([]node{{Path: "/dev/nvidia" + strconv.Itoa(old.Index)}}) == nil {
				old.Fault = gone
			} else { // only a new CDI file leaves it out, and it may have tasks
				old.Fault = ""
			}
			now.All = append(now.All, old)
		}
	}
	slices.SortFunc(now.All, func(a, b dcos.GPU) int { return a.Index - b.Index })
	unanswered, others := false, err == nil && namesOthers(now.All, rows)
	if others {
		now.Troubles = append(now.Troubles, "the health of the GPUs is not known: the CDI file names those of another machine; generate it again")
	}
	for i := range now.All {
		g, old := &now.All[i], dcos.GPU{}
		if j := at(before, g.Index); j >= 0 {
			old = before.All[j]
		}
		g.Name, g.Model, g.MemMiB, g.Measured = cmp.Or(g.Name, old.Name), old.Model, old.MemMiB, false
		if others {
			g.Name = ""
		}
		if g.Fault != "" || m.examine(ctx, g, rows, err) {
			continue
		}
		if unanswered = true; old.Fault != gone {
			g.Fault = old.Fault
		}
	}
	if unanswered && err != nil && !isMissing(err) {
		now.Troubles = append(now.Troubles, "the health of the GPUs is not known: "+err.Error())
	}
	return now
}

// Watch calls seen with a new look at the GPUs from time to time, until ctx ends.
func (m Machine) Watch(ctx context.Context, last dcos.GPUs, seen func(dcos.GPUs)) {
	for sleep.For(ctx, Every) {
		if last = m.Look(ctx, last); ctx.Err() == nil {
			seen(last)
		}
	}
}
