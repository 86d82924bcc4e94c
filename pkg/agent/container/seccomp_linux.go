//go:build seccomp

package container

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"os"
	"runtime"
	"slices"

	libseccomp "github.com/seccomp/libseccomp-golang"
	"golang.org/x/sys/unix"
)

func seccompSupported() bool { return true }

// architecture is an architecture whose programs this machine runs, under the
// names that the kernel and libseccomp have for it.
type architecture struct {
	audit uint32
	arch  libseccomp.ScmpArch
}

// architectures returns the machine's own architecture and that of its 32-bit
// programs. It leaves out x32: kernels only run that with a boot option.
func architectures() ([]architecture, error) {
	all := map[string][]architecture{
		"amd64": {{unix.AUDIT_ARCH_X86_64, libseccomp.ArchAMD64}, {unix.AUDIT_ARCH_I386, libseccomp.ArchX86}},
		"arm64": {{unix.AUDIT_ARCH_AARCH64, libseccomp.ArchARM64}, {unix.AUDIT_ARCH_ARM, libseccomp.ArchARM}},
	}[runtime.GOARCH]
	if all == nil {
		return nil, fmt.Errorf("seccomp: no profile for %s", runtime.GOARCH)
	}
	return all, nil
}

// callRanges are the system call numbers to look up in libseccomp. The second
// range holds ARM's private calls, which every 32-bit ARM program makes when it
// starts.
var callRanges = [][2]libseccomp.ScmpSyscall{{0, 1024}, {0xf0000, 0xf0010}}

// span is a run of system call numbers with one verdict. It begins where the one before ends.
type span struct {
	last    uint32
	verdict verdict
}

// spansOf returns the verdicts on an architecture's calls, from number 0 on.
func spansOf(a architecture) []span {
	var spans []span
	add := func(n libseccomp.ScmpSyscall, v verdict) {
		if len(spans) == 0 || spans[len(spans)-1].verdict != v {
			spans = append(spans, span{verdict: v})
		}
		spans[len(spans)-1].last = uint32(n)
	}
	for _, r := range callRanges {
		if r[0] > 0 {
			add(r[0]-1, undecided)
		}
		for n := r[0]; n < r[1]; n++ {
			name, _ := n.GetNameByArch(a.arch) // "" if it is unknown
			add(n, verdictOn(name))
		}
	}
	add(math.MaxInt32, undecided)
	return spans
}

// bisect returns a binary search for the span of the loaded number; the last span has no
// end. It jumps into a table of verdicts, which begins gap instructions after the search.
func bisect(spans []span, gap int) []unix.SockFilter {
	if len(spans) == 1 {
		return nil
	}
	low, high := spans[:len(spans)/2], spans[len(spans)/2:]
	right := bisect(high, gap)
	left := bisect(low, len(right)+gap)
	jump := func(to []span, skip int) uint8 {
		if len(to) == 1 {
			return uint8(len(left)+len(right)+gap) + uint8(to[0].verdict)
		}
		return uint8(skip)
	}
	test := unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JGT | unix.BPF_K, K: low[len(low)-1].last, Jt: jump(high, len(left)), Jf: jump(low, 0)}
	return slices.Concat([]unix.SockFilter{test}, left, right)
}

// seccompProgram returns the profile as a BPF program. Denied calls return EPERM. Calls
// that neither the profile nor libseccomp knows return ENOSYS, so that programs fall back.
//
// The kernel compiles the program for each task, in a time that grows with its length, and
// libseccomp spends an instruction on each call. So the program decides by spans of numbers
// first, and leaves only the rest to libseccomp's part.
func seccompProgram() ([]byte, error) {
	const (
		load, ret        = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_RET | unix.BPF_K
		equal            = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
		numberAt, archAt = 0, 4 // in struct seccomp_data
	)
	all, err := architectures()
	if err != nil {
		return nil, err
	}
	var code []unix.SockFilter
	for _, a := range all {
		spans := spansOf(a)
		length := len(spans) + 3 // of what follows the test of the architecture
		if length > math.MaxUint8 {
			return nil, fmt.Errorf("seccomp: %d spans of calls are too many to jump over", len(spans))
		}
		code = append(code, unix.SockFilter{Code: load, K: archAt}, unix.SockFilter{Code: equal, K: a.audit, Jf: uint8(length)}, unix.SockFilter{Code: load, K: numberAt})
		code = append(code, bisect(spans, 0)...)
		code = append(code, []unix.SockFilter{
			undecided: {Code: unix.BPF_JMP | unix.BPF_JA, K: 2},
			allowed:   {Code: ret, K: unix.SECCOMP_RET_ALLOW},
			denied:    {Code: ret, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)},
		}...)
	}
	rest, err := compile(all, nil)
	if err != nil {
		return nil, err
	}
	first, err := binary.Append(nil, binary.NativeEndian, code)
	return slices.Concat(first, rest), err
}

// compile returns libseccomp's program for some unconditional rules and the conditions.
func compile(all []architecture, rules map[string]libseccomp.ScmpAction) ([]byte, error) {
	f, err := libseccomp.NewFilter(libseccomp.ActErrno.SetReturnCode(int16(unix.ENOSYS)))
	if err != nil {
		return nil, fmt.Errorf("seccomp: %w", err)
	}
	defer f.Release()
	for _, a := range all[1:] {
		if err := f.AddArch(a.arch); err != nil {
			return nil, fmt.Errorf("seccomp: %s: %w", a.arch, err)
		}
	}
	add := func(name string, action libseccomp.ScmpAction, conds ...libseccomp.ScmpCondition) error {
		call, err := libseccomp.GetSyscallFromName(name)
		if err != nil {
			return nil // not a call of any architecture here
		}
		if len(conds) == 0 {
			return f.AddRule(call, action)
		}
		return f.AddRuleConditional(call, action, conds)
	}
	for name, action := range rules {
		if err := add(name, action); err != nil {
			return nil, fmt.Errorf("seccomp: %s: %w", name, err)
		}
	}
	for _, c := range conditions {
		var cond libseccomp.ScmpCondition
		var err error
		switch {
		case c.mask != 0:
			cond, err = libseccomp.MakeCondition(c.arg, libseccomp.CompareMaskedEqual, c.mask, c.value)
		case c.equal:
			cond, err = libseccomp.MakeCondition(c.arg, libseccomp.CompareEqual, c.value)
		default:
			cond, err = libseccomp.MakeCondition(c.arg, libseccomp.CompareNotEqual, c.value)
		}
		if err == nil {
			err = add(c.call, libseccomp.ActAllow, cond)
		}
		if err != nil {
			return nil, fmt.Errorf("seccomp: %s: %w", c.call, err)
		}
	}
	return export(f)
}

// export goes through a file in memory: the libseccomp in use has no call to
// export to a buffer.
func export(f *libseccomp.ScmpFilter) ([]byte, error) {
	fd, err := unix.MemfdCreate("filter", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("seccomp: %w", err)
	}
	file := os.NewFile(uintptr(fd), "filter")
	defer file.Close()
	if err := f.ExportBPF(file); err != nil {
		return nil, fmt.Errorf("seccomp: %w", err)
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return nil, fmt.Errorf("seccomp: %w", err)
	}
	return io.ReadAll(file)
}

// ignoreSwitchToRoot makes the calls by which libcontainer becomes root, or gives root a
// file, succeed without effect in this process and its descendants. It always makes them,
// and they fail in a user namespace that has no root.
func ignoreSwitchToRoot() error {
	f, err := libseccomp.NewFilter(libseccomp.ActAllow)
	if err != nil {
		return err
	}
	defer f.Release()
	if err := f.SetBadArchAction(libseccomp.ActAllow); err != nil {
		return err
	}
	for call, arg := range map[libseccomp.ScmpSyscall]uint{unix.SYS_SETUID: 0, unix.SYS_SETGID: 0, unix.SYS_FCHOWNAT: 2} {
		isRoot := []libseccomp.ScmpCondition{{Argument: arg, Op: libseccomp.CompareEqual}}
		if err := f.AddRuleConditional(call, libseccomp.ActErrno.SetReturnCode(0), isRoot); err != nil {
			return err
		}
	}
	return f.Load()
}
