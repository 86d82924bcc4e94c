package mirror

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/sim/seedtest"
	"github.com/dcos-go/dcos/pkg/sim/sizetest"
)

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func noise(seed uint64, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, seed))).Read(b)
	return b
}

// inMemory returns a directory that is quick to sync, and whose times are not trusted.
func inMemory(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "mirror") //nolint:usetesting // it must be on this file system
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	return dir
}

// wire counts what the target reads. It breaks at byte cut, and damages byte flip, unless they are 0.
type wire struct {
	net.Conn
	got, cut, flip int
}

func (w *wire) Read(b []byte) (int, error) {
	n, err := w.Conn.Read(b)
	if w.flip > w.got && w.flip <= w.got+n {
		b[w.flip-w.got-1]++
	}
	if w.got += n; w.cut > 0 && w.got > w.cut {
		return max(0, n-(w.got-w.cut)), io.ErrUnexpectedEOF
	}
	return n, err
}

func connect(t *testing.T, from, to string) (*Target, *wire) {
	a, b := net.Pipe()
	var serving sync.WaitGroup
	serving.Go(func() { _ = Serve(t.Context(), a, from, 1<<30) })
	t.Cleanup(func() { must(t, b.Close()); serving.Wait() })
	w := &wire{Conn: b}
	return NewTarget(w, to, 1<<30, new(atomic.Int64)), w
}

// describe reads a tree without the code under test.
func describe(t *testing.T, dir string) (all []string) {
	t.Helper()
	first := map[uint64]string{}
	must(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		var st unix.Stat_t
		must(t, err, unix.Lstat(path, &st))
		if first[st.Ino] == "" {
			first[st.Ino] = path[len(dir):]
		}
		link, _ := os.Readlink(path)
		line := fmt.Sprintf("%q = %q %o %d:%d %v %q", path[len(dir):], first[st.Ino], st.Mode, st.Uid, st.Gid, st.Mtim, link)
		buf := make([]byte, 4096)
		n, _ := unix.Llistxattr(path, buf)
		for _, name := range slices.Sorted(strings.SplitSeq(string(buf[:max(n, 0)]), "\x00")) {
			n, _ := unix.Lgetxattr(path, name, buf)
			line += fmt.Sprintf(" %s=%q", name, buf[:max(n, 0)])
		}
		if d.Type().IsRegular() {
			data, err := os.ReadFile(path)
			must(t, err)
			line += fmt.Sprintf(" %x", sha256.Sum256(data))
		}
		all = append(all, line)
		return nil
	}))
	return all
}

func same(t *testing.T, from, to string) {
	t.Helper()
	if d := cmp.Diff(describe(t, from), describe(t, to)); d != "" {
		t.Fatalf("(-source +copy)\n%s", d)
	}
}

func patch(path string, at int64, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|unix.O_NOFOLLOW, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(data, at)
	return errors.Join(err, f.Close())
}

func TestCopyKeepsAllThatFilesHave(t *testing.T) {
	t.Parallel()
	from, to, outside := t.TempDir(), t.TempDir(), t.TempDir()
	const acl = "\x02\x00\x00\x00\x01\x00\x07\x00\xff\xff\xff\xff\x02\x00\x07\x00\x07\x00\x00\x00\x04\x00\x05\x00\xff\xff\xff\xff\x10\x00\x07\x00\xff\xff\xff\xff\x20\x00\x00\x00\xff\xff\xff\xff"
	must(t, os.Mkdir(from+"/d", 0o750), patch(from+"/d/\xff\n", 0, noise(1, 700_000)), patch(from+"/empty", 0, nil), patch(from+"/run", 0, []byte("x")),
		patch(from+"/holes", 9<<20, []byte("x")), os.Truncate(from+"/holes", 20<<20), patch(from+"/zeros", 0, make([]byte, 1<<20)),
		os.Link(from+"/d/\xff\n", from+"/twin"), os.Symlink(outside, from+"/out"), os.Link(from+"/out", from+"/out2"), unix.Mkfifo(from+"/pipe", 0o640),
		unix.Setxattr(from+"/twin", "user.a", []byte("b\x00"), 0), unix.Setxattr(from+"/d", "system.posix_acl_default", []byte(acl), 0))
	if os.Geteuid() == 0 {
		must(t, os.Chown(from+"/run", 7, 8), os.Lchown(from+"/out", 9, 10), unix.Lsetxattr(from+"/out", "trusted.a", []byte("b"), 0))
	}
	must(t, unix.Chmod(from+"/run", 0o6555))
	before := slices.Concat(describe(t, from), describe(t, outside))
	target, _ := connect(t, from, to)
	must(t, target.Pass(t.Context(), false))
	same(t, from, to)
	if !slices.Equal(before, slices.Concat(describe(t, from), describe(t, outside))) {
		t.Error("the source has changed, or what it links to")
	}
	var holes, zeros unix.Stat_t
	if must(t, unix.Stat(to+"/holes", &holes), unix.Stat(to+"/zeros", &zeros)); holes.Blocks*512 > 64<<10 || zeros.Blocks*512 < 1<<20 {
		t.Errorf("the file with holes takes %d sectors, the one with zeros %d", holes.Blocks, zeros.Blocks)
	}
	must(t, os.Rename(from+"/run", from+"/d/without-acl"), unix.Removexattr(from+"/twin", "user.a"), target.Pass(t.Context(), true))
	same(t, from, to)
}

// nextSecond waits until the files that exist are old enough for their times to be trusted.
func nextSecond() {
	<-time.After(time.Until(time.Now().Truncate(time.Second).Add(1100 * time.Millisecond)))
}

func TestLastPassFindsChangesThatKeepSizeAndTime(t *testing.T) {
	t.Parallel()
	for _, from := range []string{t.TempDir(), inMemory(t)} {
		to, then := inMemory(t), time.Unix(1e9, 0)
		must(t, patch(from+"/mapped", 0, noise(1, 4<<20)), patch(from+"/written", 0, noise(2, 4<<20)), os.Chtimes(from+"/written", then, then))
		f, err := os.OpenFile(from+"/mapped", os.O_RDWR, 0)
		must(t, err)
		mapped, err := unix.Mmap(int(f.Fd()), 0, 4<<20, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
		must(t, err, f.Close())
		mapped[0]++ // the page is dirty, so the next write needs no help from the kernel
		nextSecond()
		target, w := connect(t, from, to)
		must(t, target.Pass(t.Context(), false))
		mapped[0]++
		w.got = 0
		must(t, unix.Munmap(mapped), patch(from+"/written", 1<<20, []byte("new")), os.Chtimes(from+"/written", then, then), target.Pass(t.Context(), true))
		if same(t, from, to); w.got > 3*blockSize {
			t.Errorf("%d bytes were sent for two changed blocks", w.got)
		}
	}
}

// stir makes a random change, which may fail.
func stir(r *rand.Rand, dir string) {
	name := func() string {
		return dir + []string{"", "", "/a", "/b"}[r.IntN(4)] + "/" + string(rune('a'+r.IntN(4)))
	}
	size := func() int64 { return r.Int64N(4)*blockSize + r.Int64N(2)*r.Int64N(9000) }
	switch r.IntN(11) {
	case 0:
		_ = os.Mkdir(name(), 0o755)
	case 1:
		_ = os.RemoveAll(name())
	case 2:
		_ = os.Rename(name(), name())
	case 3, 4:
		_ = os.Link(name(), name())
	case 5:
		_ = os.Symlink("none", name())
	case 6:
		_ = os.Truncate(name(), size())
	case 7:
		_ = patch(name(), size(), make([]byte, size()))
	default:
		_ = patch(name(), size(), noise(r.Uint64(), int(size()/3)))
	}
}

func TestCopyIsEqualAfterChangesDuringPassesAndBrokenConnections(t *testing.T) {
	t.Parallel()
	for seed := range seedtest.Seeds(t, sizetest.Pick[uint64](3, 20)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r, from, to := rand.New(rand.NewPCG(seed, 1)), inMemory(t), inMemory(t)
			target, w := connect(t, from, to)
			for range 15 {
				stir(r, from)
				if r.IntN(3) == 0 {
					w.cut = w.got + 1 + r.IntN(1<<r.IntN(20))
				}
				var app sync.WaitGroup
				app.Go(func() {
					for range 10 {
						stir(r, from)
					}
				})
				err := target.Pass(t.Context(), false)
				if app.Wait(); errors.Is(err, ErrBroken) {
					target, w = connect(t, from, to)
					err = nil
				}
				w.cut = 0
				must(t, err, target.Pass(t.Context(), true))
				same(t, from, to)
			}
		})
	}
}

func TestNewConnectionSendsOnlyWhatIsMissingOrDamaged(t *testing.T) {
	t.Parallel()
	from, to := inMemory(t), inMemory(t)
	must(t, patch(from+"/f", 0, noise(1, 8<<20)))
	target, w := connect(t, from, to)
	if w.cut = 6 << 20; !errors.Is(target.Pass(t.Context(), false), ErrBroken) {
		t.Fatal("the connection did not break")
	}
	target, w = connect(t, from, to)
	must(t, patch(to+"/f", 100, []byte("never reached the disk")), target.Pass(t.Context(), true))
	if same(t, from, to); w.got > 3<<20 {
		t.Errorf("%d bytes were sent again", w.got)
	}
}

func TestDamagedCopyIsNotVerified(t *testing.T) {
	t.Parallel()
	from := inMemory(t)
	must(t, patch(from+"/f", 0, noise(1, 1<<20)))
	target, w := connect(t, from, inMemory(t))
	w.flip = 5000
	if err := target.Pass(t.Context(), true); err == nil || !strings.Contains(err.Error(), "differs") {
		t.Errorf("got %v", err)
	}
}

func TestLinkThatTakesTheNameOfADirectoryIsNotFollowed(t *testing.T) {
	t.Parallel()
	from, to, outside := inMemory(t), inMemory(t), inMemory(t)
	must(t, patch(outside+"/f", 0, []byte("private")), os.Mkdir(from+"/d", 0o755), patch(from+"/d/f", 0, []byte("own")), os.Symlink(outside, from+"/l"))
	before := describe(t, outside)
	target, _ := connect(t, from, to)
	for range 200 {
		var app sync.WaitGroup
		app.Go(func() {
			for range 101 {
				_ = unix.Renameat2(unix.AT_FDCWD, from+"/d", unix.AT_FDCWD, from+"/l", unix.RENAME_EXCHANGE)
			}
		})
		err := target.Pass(t.Context(), false)
		app.Wait()
		if must(t, err); strings.Contains(fmt.Sprint(describe(t, to)), fmt.Sprintf("%x", sha256.Sum256([]byte("private")))) {
			t.Fatal("a file outside the volume was copied")
		}
	}
	if !slices.Equal(before, describe(t, outside)) {
		t.Error("a file outside the copy has changed")
	}
}

func FuzzNoMessageReachesOutsideTheDirectory(f *testing.F) {
	file := &meta{Mode: unix.S_IFREG | 0o666, Size: 1}
	create := func(name string, m *meta) message { return message{Op: opCreate, Name: []byte(name), Meta: m} }
	link := func(to string) message { return create("l", &meta{Mode: unix.S_IFLNK, Link: []byte(to)}) }
	update, write := message{Op: opUpdate, Name: []byte("l"), Meta: file}, message{Op: opBlock, data: []byte("x")}
	for _, all := range [][]message{
		{create("../out/g", file)},
		{link("../out"), {Op: opEnter, Name: []byte("l")}, create("g", file)},
		{link("../out/f"), update, write},
		{create("l", &meta{Link: []byte("../out/f")}), update, write},
		{link("../out"), {Op: opRemove, Name: []byte("l")}},
		{{Op: opKey, data: zeros[:16]}, create("f", file), {Op: opLeave, Meta: file}, {Op: opPass}},
	} {
		var b bytes.Buffer
		s := newStream(&b)
		for _, m := range all {
			s.send(m)
		}
		must(f, s.flush())
		f.Add(b.Bytes())
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		dir := inMemory(t)
		must(t, os.Mkdir(dir+"/in", 0o755), os.Mkdir(dir+"/out", 0o755), patch(dir+"/out/f", 0, []byte("private")))
		before := describe(t, dir+"/out")
		type conn struct {
			io.Reader
			io.Writer
		}
		_ = NewTarget(conn{bytes.NewReader(in), io.Discard}, dir+"/in", 1, new(atomic.Int64)).Pass(t.Context(), true)
		_ = Serve(t.Context(), conn{bytes.NewReader(in), io.Discard}, dir+"/out", 1)
		if d := cmp.Diff(before, describe(t, dir+"/out")); d != "" {
			t.Error(d)
		}
	})
}
