package swap

import (
	"strings"
	"testing"
	"testing/fstest"
)

const (
	heading = "Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority\n"
	zram    = "/dev/zram0                              partition\t1000\t\t400\t\t32767\n"
)

// machine returns the files of a machine with swap in zram. A change to "" removes a file.
func machine(changes map[string]string) fstest.MapFS {
	root := fstest.MapFS{}
	for _, files := range []map[string]string{{
		"sys/fs/cgroup/memory.reclaim": "-", "proc/pressure/memory": "some total=0\n", "sys/module/zswap/parameters/enabled": "N\n",
		"proc/swaps": heading + zram, "sys/block/zram0/backing_dev": "none\n",
		"sys/block/zram0/mm_stat": "  409600    90000   102400        0   102400        3        0        0        0\n",
	}, changes} {
		for name, text := range files {
			if root[name] = (&fstest.MapFile{Data: []byte(text)}); text == "" {
				delete(root, name)
			}
		}
	}
	return root
}

func TestAMachineRefusesWheneverPagesCouldReachADisk(t *testing.T) {
	t.Parallel()
	const swaps, backing = "proc/swaps", "sys/block/zram0/backing_dev"
	for _, c := range []struct{ file, text, want string }{
		{backing, "none\n", ""},
		{backing, "", ""},
		{backing, "/dev/sda3\n", "can write pages to /dev/sda3"},
		{swaps, heading + zram + "/swapfile file 1000 0 -2\n", "run `swapoff /swapfile`"},
		{swaps, heading + "/dev/sda2 partition 1000 0 -2\n" + zram, "run `swapoff /dev/sda2`"},
		{swaps, heading + "/var/zram0 file 1000 0 -2\n", "/var/zram0 is not zram"},
		{swaps, heading + "/dev/mapper/zram7 partition 1000 0 -2\n", "it is not known"},
		{swaps, heading + zram + "/swapfile\n", "it is not known"},
		{swaps, heading + "/dev/zram0 partition 1000 0 100\n", "set it up with the priority 32767"},
		{swaps, "", "it is not known"},
		{swaps, heading, "no swap in zram"},
		{"sys/module/zswap/parameters/enabled", "Y\n", "zswap.enabled=0"},
		{"proc/pressure/memory", "", "psi=1"},
		{"sys/fs/cgroup/memory.reclaim", "", "cgroup version 2"},
	} {
		got := Examine(machine(map[string]string{c.file: c.text})).Refusal().String()
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s with %q: got %q, want %q", c.file, c.text, got, c.want)
		}
	}
}

func TestPagesCostWhatZramTakesAndAFifthOfItStaysFree(t *testing.T) {
	t.Parallel()
	m := Examine(machine(nil))
	if cost, room := m.Ratio().Of(4000), m.Room(); cost != 1004 || room != 400<<10 {
		t.Errorf("4000 bytes take %d, and there is room for %d; want 1004 and %d", cost, room, 400<<10)
	}
	if got := (Machine{}).Ratio().Of(4000); got != 4000 {
		t.Errorf("without figures 4000 bytes take %d, want no saving", got)
	}
}
