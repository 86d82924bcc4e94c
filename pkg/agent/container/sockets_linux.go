package container

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/agent/network"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Opened reports whether a task has opened the TCP connection whose other end sees it
// going from one address to another. What cannot be found out counts as false.
func (r *Runtime) Opened(id dcos.TaskID, from, to netip.AddrPort) bool {
	dir := r.taskDir(id)
	lock, busy, err := tryLock(dir)
	if lock != nil {
		lock.Close()
	}
	if err != nil || !busy {
		return false // no shim, so its pid may be another's
	}
	if own := r.Address(id); own != "" {
		origin, ok := network.Origin(from, to)
		return ok && origin.String() == own
	}
	p, err := readPids(dir)
	if err != nil {
		return false
	}
	socket, ok := socketOf(from, to)
	return ok && holds(p.shim, socket)
}

// socketOf returns what a descriptor of a connection in this network namespace links to.
func socketOf(from, to netip.AddrPort) (link string, ok bool) {
	for _, table := range []string{"tcp", "tcp6"} {
		// Programs such as Java's use IPv6 sockets for IPv4 too.
		ends := " " + procAddress(from, table == "tcp6") + " " + procAddress(to, table == "tcp6") + " "
		text, err := os.ReadFile("/proc/net/" + table)
		if err != nil {
			continue
		}
		_, rest, _ := strings.Cut(string(text), ends)
		line, _, _ := strings.Cut(rest, "\n")
		const inode = 6 // its column after the addresses
		if f := strings.Fields(line); len(f) > inode {
			return "socket:[" + f[inode] + "]", true
		}
	}
	return "", false
}

// procAddress writes an address as /proc/net/tcp does.
func procAddress(a netip.AddrPort, v6 bool) string {
	ip := a.Addr().AsSlice()
	if v6 {
		wide := a.Addr().As16()
		ip = wide[:]
	}
	var b strings.Builder
	for word := range slices.Chunk(ip, 4) {
		fmt.Fprintf(&b, "%08X", binary.NativeEndian.Uint32(word))
	}
	return fmt.Sprintf("%s:%04X", b.String(), a.Port())
}

// holds reports whether a process, or one that descends from it, has a socket open. A
// shim adopts the orphans of its task, so none of them is missed.
func holds(pid int, socket string) bool {
	dir := "/proc/" + strconv.Itoa(pid)
	open, _ := filepath.Glob(dir + "/fd/*") // none if the process has ended
	for _, fd := range open {
		if to, err := os.Readlink(fd); err == nil && to == socket {
			return true
		}
	}
	threads, _ := filepath.Glob(dir + "/task/*/children")
	for _, file := range threads {
		text, _ := os.ReadFile(file)
		for word := range strings.FieldsSeq(string(text)) {
			if child, err := strconv.Atoi(word); err == nil && holds(child, socket) {
				return true
			}
		}
	}
	return false
}
