//go:build root

package container

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// program32 is an i386 program that exits with 0 if mmap2 and socketcall, which
// such programs need for memory and sockets, are allowed, and
// clone(CLONE_NEWUSER) and unshare(CLONE_NEWNS) are denied.
const program32 = "7f454c4601010100000000000000000002000300010000005480040834000000000000000000000034002000010000000000000001000000" +
	"540000005480040854800408740000007400000007000000010000" + "00" +
	"b8c000000031dbb900100000ba03000000be22000000bfffffffff31edcd803d00f0ffff7742" + // mmap2(0, 4096, 3, 0x22, -1, 0)
	"6a006a016a0189e1bb01000000b866000000cd8085c0782a" + // socketcall(SYS_SOCKET, {AF_UNIX, SOCK_STREAM, 0})
	"b878000000bb1100001031c9cd8085c07918" + // clone(CLONE_NEWUSER|SIGCHLD, 0)
	"b836010000bb00000200cd8083f8ff7507" + // unshare(CLONE_NEWNS), want EPERM
	"bb00000000eb05bb01000000b801000000cd80" // exit

func Test32BitProgramsRunUnderTheSameFilter(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	code, err := hex.DecodeString(program32)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []dcos.Spec{b.spec(dcos.KindCommand, "command", ""), b.image("image", b.layers(), "")} {
		if err := os.WriteFile(filepath.Join(s.Sandbox, "program"), code, 0o755); err != nil {
			t.Fatal(err)
		}
		s.Argv = []string{"./program"}
		if exit, _ := b.run(s); exit != (dcos.Exit{}) {
			t.Errorf("%s: %s, errors %q", s.Task, exit, b.log(s.Task, "stderr"))
		}
	}
}
