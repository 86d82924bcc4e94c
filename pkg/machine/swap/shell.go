package swap

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
)

// Examine reads the state of a machine from its root directory.
func Examine(root fs.FS) Machine {
	var m Machine
	_, err := fs.Stat(root, "sys/fs/cgroup/memory.reclaim")
	m.Reclaim = err == nil
	_, err = fs.ReadFile(root, "proc/pressure/memory") // the file may exist and be turned off
	m.Pressure = err == nil
	zswap, _ := fs.ReadFile(root, "sys/module/zswap/parameters/enabled") // not all kernels have it
	m.Zswap = strings.HasPrefix(string(zswap), "Y")
	if m.Swaps, err = swaps(root); err != nil {
		m.Unknown = err.Error()
	}
	return m
}

// swaps fails rather than leave out a swap, or take one for zram that may be something else.
func swaps(root fs.FS) (all []Area, err error) {
	text, err := fs.ReadFile(root, "proc/swaps")
	if err != nil {
		return nil, err
	}
	_, rows, _ := strings.Cut(string(text), "\n")
	for row := range strings.Lines(rows) {
		var s Area
		var kind string
		if _, err := fmt.Sscan(row, &s.Path, &kind, &s.Size, &s.Used, &s.Priority); err != nil {
			return nil, fmt.Errorf("a line of /proc/swaps: %w", err)
		}
		s.Size, s.Used = s.Size<<10, s.Used<<10
		name := path.Base(s.Path)
		if s.Zram = kind == "partition" && strings.HasPrefix(name, "zram"); s.Zram {
			if err := s.readZram(root, "sys/block/"+name); err != nil {
				return nil, err
			}
		}
		all = append(all, s)
	}
	return all, nil
}

func (s *Area) readZram(root fs.FS, dir string) error {
	stat, err := fs.ReadFile(root, dir+"/mm_stat")
	if err != nil {
		return err
	}
	if _, err := fmt.Sscan(string(stat), &s.Stored, new(int64), &s.Packed); err != nil {
		return fmt.Errorf("/%s/mm_stat: %w", dir, err)
	}
	backing, err := fs.ReadFile(root, dir+"/backing_dev")
	if errors.Is(err, fs.ErrNotExist) { // this kernel's zram cannot have one
		return nil
	}
	if to := strings.TrimSpace(string(backing)); to != "none" {
		s.Backing = to
	}
	return err
}
