package container

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/mdlayher/netlink"
	"github.com/opencontainers/cgroups"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/network"
)

// Opened reports whether a task has opened the TCP connection whose other end, on any
// machine, sees it going from one address to another. What cannot be found out counts as false.
func (r *Runtime) Opened(id dcos.TaskID, from, to netip.AddrPort) bool {
	if own := r.Address(id); own != "" {
		origin, ok := network.Origin(from, to)
		return ok && origin.String() == own
	}
	if !from.Addr().Is4() || !to.Addr().Is4() {
		return false
	}
	own, err := r.madeBy(id, net.TCPAddrFromAddrPort(from), net.TCPAddrFromAddrPort(to))
	return own && err == nil
}

// madeBy reports whether a process of a task holds the end at from of a connection in the
// machine's own network.
func (r *Runtime) madeBy(id dcos.TaskID, from, to net.Addr) (bool, error) {
	inode, err := peerSocket(from, to)
	if err != nil || inode == 0 {
		return false, err
	}
	pids, err := r.processes(r.taskDir(id))
	if errors.Is(err, fs.ErrNotExist) { // the task has ended
		return false, nil
	}
	link := fmt.Sprintf("socket:[%d]", inode)
	return slices.ContainsFunc(pids, func(pid int) bool { return hasDescriptor(pid, link) }), err
}

// The layout of inet_diag_req_v2 and inet_diag_msg, see sock_diag(7).
const (
	diagRequestSize, diagAnswerSize = 56, 72
	diagStateAt, diagInodeAt        = 1, 68
)

// peerSocket returns the inode of the socket at this machine's end of an IPv4 connection,
// or 0 if it has been closed.
func peerSocket(here, there net.Addr) (uint32, error) {
	from, _ := here.(*net.TCPAddr)
	to, _ := there.(*net.TCPAddr)
	if from == nil || to == nil {
		return 0, nil
	}
	req := make([]byte, diagRequestSize)
	req[0], req[1] = unix.AF_INET, unix.IPPROTO_TCP
	binary.BigEndian.PutUint16(req[8:], uint16(from.Port))
	binary.BigEndian.PutUint16(req[10:], uint16(to.Port))
	copy(req[12:], from.IP.To4())
	copy(req[28:], to.IP.To4())
	binary.NativeEndian.PutUint64(req[48:], ^uint64(0)) // any cookie
	kernel, err := netlink.Dial(unix.NETLINK_SOCK_DIAG, nil)
	if err != nil {
		return 0, fmt.Errorf("the kernel needs CONFIG_INET_DIAG: %w", err)
	}
	defer kernel.Close()
	answers, err := kernel.Execute(netlink.Message{Header: netlink.Header{Type: unix.SOCK_DIAG_BY_FAMILY, Flags: netlink.Request}, Data: req})
	if errors.Is(err, unix.ENOENT) {
		return 0, nil
	}
	if err != nil || len(answers) == 0 || len(answers[0].Data) < diagAnswerSize {
		return 0, err
	}
	if answers[0].Data[diagStateAt] == unix.BPF_TCP_LISTEN { // found in place of a socket that is gone
		return 0, nil
	}
	return binary.NativeEndian.Uint32(answers[0].Data[diagInodeAt:]), nil
}

// processes returns the processes of the task in a run directory.
func (r *Runtime) processes(dir string) ([]int, error) {
	rec, err := r.record(dir)
	if err != nil {
		return nil, err
	}
	if rec.Kind == dcos.KindProcess {
		p, err := readPids(dir)
		if err != nil {
			return nil, err
		}
		return descendants(p.shim)
	}
	m, err := r.group(r.groupName(dir), &cgroups.Resources{SkipDevices: true})
	if err != nil {
		return nil, err
	}
	for _, file := range procsFiles(m) { // every hierarchy has the same
		if pids, err := cgroups.GetAllPids(filepath.Dir(file)); !errors.Is(err, fs.ErrNotExist) {
			return pids, err
		}
	}
	return nil, nil
}

// descendants returns the processes below a shim, which adopts orphans.
func descendants(shim int) ([]int, error) {
	entries, err := os.ReadDir("/proc")
	children := make(map[int][]int)
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			parent := parentOf(pid)
			children[parent] = append(children[parent], pid)
		}
	}
	all := children[shim]
	delete(children, shim)
	for i := 0; i < len(all); i++ {
		all = append(all, children[all[i]]...)
		delete(children, all[i])
	}
	return all, err
}

// hasDescriptor reports whether a process has a descriptor whose link in /proc reads as given.
func hasDescriptor(pid int, link string) bool {
	dir := fmt.Sprintf("/proc/%d/fd", pid)
	entries, _ := os.ReadDir(dir) // the process may have ended
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		got, _ := os.Readlink(filepath.Join(dir, e.Name()))
		return got == link
	})
}
