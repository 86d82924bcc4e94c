//go:build root && linux

package backup

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// onDisks runs a test on each file system whose ctimes are trusted.
func onDisks(t *testing.T, test func(t *testing.T, dir string, kind dcos.Instant)) {
	for system, kind := range map[string]dcos.Instant{"ext4": dcos.InstantPaused, "xfs": dcos.InstantReflink, "btrfs": dcos.InstantReflink} {
		t.Run(system, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			sh(t, dir, "truncate -s 400M image; PATH=$PATH:/usr/sbin mkfs."+system+" -q image; mkdir disk; mount -o loop image disk; mkdir disk/volumes")
			t.Cleanup(func() { must(t, unix.Unmount(dir+"/disk", unix.MNT_DETACH)) })
			test(t, dir+"/disk/volumes", kind)
		})
	}
}

func TestChangedFilesAreClonedWhereThatWorks(t *testing.T) { onDisks(t, lastChanges) }

func TestSettledFilesAreNotReadAgainUnlessTheyChange(t *testing.T) {
	onDisks(t, func(t *testing.T, dir string, _ dcos.Instant) {
		target := newMemory()
		s := seriesIn(target, testKey)
		sh(t, dir, "mkdir a; cd a; echo old | tee mapped backdated; head -c 9000 /dev/urandom >still; touch -d @1 backdated")
		f, err := os.OpenFile(dir+"/a/mapped", os.O_RDWR, 0)
		must(t, err)
		page, err := unix.Mmap(int(f.Fd()), 0, 4, unix.PROT_WRITE, unix.MAP_SHARED)
		must(t, errors.Join(err, f.Close(), unix.Setxattr(dir+"/a/still", "user.a=b%", []byte("\x00\xff"), 0)))
		page[0] = 'O'
		ageFiles(t)
		saveVolumes(t, s, "1", dir, nil)
		pack := target.largest()

		copy(page, "new")
		sh(t, dir, "echo new >a/backdated; touch -d @1 a/backdated")
		opens, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
		must(t, err)
		_, err = unix.InotifyAddWatch(opens, dir+"/a/still", unix.IN_OPEN)
		must(t, err)
		_, restored := saveVolumes(t, s, "2", dir, nil)
		buf := make([]byte, 100)
		if _, err := unix.Read(opens, buf); err == nil {
			t.Error("a file that is unchanged was opened")
		}
		n, err := unix.Getxattr(restored+"/a/still", "user.a=b%", buf)
		if must(t, errors.Join(err, unix.Munmap(page), unix.Close(opens))); string(buf[:n]) != "\x00\xff" {
			t.Errorf("the attribute is %q", buf[:n])
		}
		sh(t, dir, "diff -r . "+restored)

		target.flip(pack, 4000)
		_, restored = saveVolumes(t, s, "3", dir, nil)
		sh(t, dir, "diff -r . "+restored)
	})
}

func TestSQLiteUnderLoadIsWholeInEachBackup(t *testing.T) {
	onDisks(t, func(t *testing.T, dir string, kind dcos.Instant) {
		for _, journal := range []string{"wal", "delete"} {
			sh(t, dir, `rm -rf a; mkdir a; sqlite3 a/db "PRAGMA journal_mode=`+journal+`; CREATE TABLE t(n, b); CREATE INDEX i ON t(b);
				INSERT INTO t SELECT 0, randomblob(300) FROM generate_series(1, 4000)"`)
			task, stop := startSQLite(t, dir+"/a/db")
			s := seriesIn(newMemory(), testKey)
			for i, paused := 100, 0; paused < 4; i++ {
				m, restored := saveVolumes(t, s, fmt.Sprint(i), dir, task)
				if got := sh(t, restored, `sqlite3 a/db "PRAGMA integrity_check; SELECT sum(n), count(*) FROM t"`); got != "ok\n0|4000\n" || i > 200 {
					t.Fatalf("backup %d with the journal %s: %.300s", i, journal, got)
				}
				if got, _ := m.Instant(); got == kind {
					paused++
				}
			}
			stop()
		}
	})
}

// startSQLite moves amounts between rows without a rest.
func startSQLite(t *testing.T, file string) (_ *scripted, stop func()) {
	c := exec.CommandContext(t.Context(), "sqlite3", "-bail", "-cmd", "PRAGMA synchronous=off", file)
	in, err := c.StdinPipe()
	must(t, errors.Join(err, c.Start()))
	go func() {
		const change = "UPDATE t SET n = n + %d, b = randomblob(300) WHERE rowid = %d;"
		for i, err := 0, error(nil); err == nil; i++ {
			_, err = fmt.Fprintf(in, "BEGIN;"+change+change+"COMMIT;\n", i, 1+i*617%4000, -i, 1+i*1931%4000)
		}
	}()
	return &scripted{
		freeze: func() {
			must(t, errors.Join(c.Process.Signal(unix.SIGSTOP), uninterrupted(func() error { return unix.Waitid(unix.P_PID, c.Process.Pid, nil, unix.WSTOPPED|unix.WEXITED, nil) })))
		},
		thaw: func() { must(t, c.Process.Signal(unix.SIGCONT)) },
	}, func() { _, _ = c.Process.Kill(), c.Wait() }
}

// stalledWrite overwrites a file with zeros in one call, which has begun but waits for its memory until finish.
func stalledWrite(t *testing.T, name string, size int) (finish func()) {
	const api, register, missingPages = 0xc018aa3f, 0xc020aa00, 1 // of userfaultfd
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	must(t, err)
	from, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	must(t, err)
	fd, _, _ := unix.Syscall(unix.SYS_USERFAULTFD, unix.O_CLOEXEC, 0, 0)
	control := func(request uintptr, words [4]uint64) {
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, request, uintptr(unsafe.Pointer(&words))); errno != 0 {
			t.Fatal("userfaultfd:", errno)
		}
	}
	control(api, [4]uint64{0xaa})
	control(register, [4]uint64{uint64(uintptr(unsafe.Pointer(&from[0]))), uint64(size), missingPages})
	faults, done := os.NewFile(fd, "faults"), make(chan error, 1)
	go func() { _, err := f.Write(from); done <- err }()
	_, err = faults.Read(make([]byte, 32))
	must(t, err)
	return sync.OnceFunc(func() {
		if err := errors.Join(faults.Close(), <-done, f.Close(), unix.Munmap(from)); err != nil {
			t.Error(err)
		}
	})
}

func TestAWriteThatOutlastsABackupIsInTheNext(t *testing.T) {
	onDisks(t, func(t *testing.T, dir string, _ dcos.Instant) {
		s := seriesIn(newMemory(), testKey)
		sh(t, dir, "mkdir a; seq 90000 >a/f")
		finish := stalledWrite(t, dir+"/a/f", 64<<10)
		time.AfterFunc(4*time.Second, finish) // the backup may wait for it
		ageFiles(t)
		saveVolumes(t, s, "1", dir, nil)
		finish()
		_, restored := saveVolumes(t, s, "2", dir, nil)
		sh(t, dir, "diff -r . "+restored)
	})
}

// ageFiles returns when the present ctimes are old enough to be trusted. They follow the kernel's clock.
func ageFiles(t *testing.T) { sleep.For(t.Context(), 2*time.Second) }
