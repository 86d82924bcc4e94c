// Package swap finds out where a machine's kernel swaps to, and whether memory can be compressed
// there without any page reaching a disk. In doubt it refuses. It must not change the machine.
package swap

import "fmt"

// Machine is what decides whether a machine can compress memory without a disk.
type Machine struct {
	Reclaim  bool // it has cgroup version 2 with memory.reclaim
	Pressure bool
	Zswap    bool // it is turned on
	// Unknown says why Swaps may be incomplete, or is "".
	Unknown string
	Swaps   []Area
}

// Area is a file or device that the kernel swaps to. Sizes are in bytes.
type Area struct {
	Path       string
	Size, Used int64
	Priority   int
	Zram       bool
	Backing    string // the device to which zram may write pages, or ""
	// Stored is the original size of the pages in zram, and Packed the memory that they take.
	Stored, Packed int64
}

// topPriority is the highest that the kernel knows. It fills the swap with the highest first, so a
// disk that is added while pages are on their way cannot go ahead of zram.
const topPriority = 32767

// Refusal says why no memory is compressed. The zero value is none.
type Refusal struct {
	Cause string
	Fix   string
}

// String returns the cause and the next step, or "".
func (r Refusal) String() string {
	if r.Cause == "" {
		return ""
	}
	return r.Cause + ": " + r.Fix
}

// Refusal returns why the machine must not, or cannot, compress memory.
func (m Machine) Refusal() Refusal {
	switch {
	case !m.Reclaim:
		return Refusal{"the kernel cannot reclaim memory from a control group", "use Linux 5.19 or newer with cgroup version 2"}
	case !m.Pressure:
		return Refusal{"the kernel reports no pressure", "boot it with psi=1"}
	case m.Unknown != "":
		return Refusal{"it is not known where the kernel swaps to (" + m.Unknown + ")", "let the agent read /proc and /sys"}
	}
	for _, s := range m.Swaps {
		switch {
		case !s.Zram:
			return Refusal{
				fmt.Sprintf("the swap %s is not zram, so secrets could reach a disk", s.Path),
				fmt.Sprintf("run `swapoff %s`, and remove it from /etc/fstab", s.Path),
			}
		case s.Backing != "":
			return Refusal{fmt.Sprintf("%s can write pages to %s, so secrets could reach a disk", s.Path, s.Backing), "set it up again without a backing device"}
		}
	}
	switch {
	case len(m.Swaps) == 0:
		return Refusal{"the machine has no swap in zram", "set one up, for example with the package systemd-zram-generator"}
	case m.Zswap:
		return Refusal{"zswap takes the pages that are meant for zram", "run `echo N >/sys/module/zswap/parameters/enabled`, and boot with zswap.enabled=0"}
	}
	for _, s := range m.Swaps {
		if s.Priority != topPriority {
			return Refusal{
				fmt.Sprintf("%s has the priority %d, so a disk that is added later could get its pages", s.Path, s.Priority),
				fmt.Sprintf("set it up with the priority %d (`swap-priority` in /etc/systemd/zram-generator.conf)", topPriority),
			}
		}
	}
	return Refusal{}
}

// Room returns how much more may be swapped. A fifth stays free, so that a step does not
// overflow into a disk that is added while it runs.
func (m Machine) Room() (bytes int64) {
	for _, s := range m.Swaps {
		bytes += s.Size - s.Size/5 - s.Used
	}
	return bytes
}

// Zram returns the original size of all pages in zram, and the memory that they take.
func (m Machine) Zram() (stored, packed int64) {
	for _, s := range m.Swaps {
		stored, packed = stored+s.Stored, packed+s.Packed
	}
	return stored, packed
}

// Ratio is the memory that cold pages take, in thousandths of their original size.
type Ratio int64

// Of returns the memory that so many cold bytes take.
func (r Ratio) Of(cold int64) int64 { return cold * int64(r) / 1000 }

// Ratio returns that of all pages in zram, since the kernel has none for a control group.
// It is never 0.
func (m Machine) Ratio() Ratio {
	stored, packed := m.Zram()
	if stored == 0 || packed >= stored {
		return 1000
	}
	return Ratio(packed*1000/stored + 1)
}
