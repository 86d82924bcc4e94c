package mounter

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func open(t *testing.T, entries ...string) *Mounter {
	drivers := must((&config.Config{VolumeDrivers: entries}).Drivers())
	return must(Open(Config{Records: t.TempDir(), Points: t.TempDir(), Node: "n", Drivers: drivers, Log: slog.New(slog.DiscardHandler)}))
}

func named(id string) *dcos.NetworkVolume {
	driver, name, _ := strings.Cut(id, "/")
	return &dcos.NetworkVolume{Driver: driver, Name: name}
}

func wantError(t *testing.T, err error, words string) {
	t.Helper()
	if (err == nil) != (words == "") || !strings.Contains(fmt.Sprint(err), words) {
		t.Errorf("error %v, want %q", err, words)
	}
}

func TestNoNameLeadsOutOfWhatTheOperatorOffers(t *testing.T) {
	root, bare := t.TempDir(), t.TempDir()
	wantError(t, os.Chmod(root, 0o700), "")
	wantError(t, os.Chmod(bare, 0o755), "")
	wantError(t, os.Symlink(bare, root+"/link"), "")
	m := open(t, "directory:d:"+root, "directory:bare:"+bare, "program:idle:/bin/true", "nfs:127.0.0.1:/export")
	for id, want := range map[string]string{
		"d/shop/a": "", "d/../x": "no part may begin", "d/link": "symbolic links", "d/link/x": "symbolic links", "bare/a": "mode 700",
		"other/a": "no entry", "nfs/127.0.0.2/export": "no entry", "nfs/127.0.0.1/exports": "no entry", "idle/a": "mounted nothing",
	} {
		_, err := m.Mount(t.Context(), "k", named(id))
		wantError(t, err, want)
	}
	_, err := m.Mount(t.Context(), "k", &dcos.NetworkVolume{Driver: "idle", Name: "b", Options: map[string]string{"o": "bind"}})
	wantError(t, err, `"o" is not allowed`)
	wantError(t, m.Purge(t.Context()), "")
	must(os.Stat(root + "/shop/a"))
	if left := append(must(os.ReadDir(bare)), must(os.ReadDir(m.c.Records))...); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

func TestPluginMountsOnce(t *testing.T) {
	dir, calls := t.TempDir(), make(chan string, 100)
	hanging, giveUp := context.WithCancel(t.Context())
	servePlugin(t, dir+"/s", func(w http.ResponseWriter, r *http.Request) {
		switch body := string(must(io.ReadAll(r.Body))); {
		case strings.Contains(body, "hangs"):
			giveUp()
			<-r.Context().Done()
		case r.URL.Path == "/VolumeDriver.Get":
			http.Error(w, `{"Err":"no such volume"}`, http.StatusInternalServerError)
		default:
			calls <- r.URL.Path + body
			fmt.Fprintf(w, `{"Mountpoint":%q}`, dir)
		}
	})
	asked := func(want string) {
		t.Helper()
		got := ""
		for len(calls) > 0 {
			got += <-calls
		}
		if got != want {
			t.Errorf("asked %s, want %s", got, want)
		}
	}
	m, v := open(t, "plugin:pxd:"+dir+"/s repl"), &dcos.NetworkVolume{Driver: "pxd", Name: "a", GiB: 3, Shared: true, Options: map[string]string{"repl": "2"}}
	must(m.Mount(t.Context(), "one", v))
	asked(`/Plugin.Activate{}/VolumeDriver.Create{"Name":"a","Opts":{"repl":"2","size":"3"}}/VolumeDriver.Mount{"Name":"a","ID":"n"}`)
	m = must(Open(m.c))
	must(m.Mount(t.Context(), "two", v))
	m.Release("one")
	wantError(t, m.Unmount(t.Context(), v), "")
	asked("")
	_, err := m.Mount(hanging, "three", named("pxd/hangs"))
	wantError(t, err, "pxd/hangs")
	m.Release("three")
	wantError(t, m.Unmount(t.Context(), named("pxd/hangs")), "")
	rebooted := m.c
	rebooted.Boot, rebooted.Drivers = "next", nil
	m = must(Open(rebooted))
	m.Release("two")
	wantError(t, m.Unmount(t.Context(), v), "")
	asked(`/Plugin.Activate{}/VolumeDriver.Unmount{"Name":"a","ID":"n"}`)
}

func FuzzAnswersOfPluginsMakeShortErrors(f *testing.F) {
	f.Add(200, []byte(`{"Err":"a\nb"}`))
	f.Add(404, bytes.Repeat([]byte("x"), 5000))
	f.Fuzz(func(t *testing.T, status int, body []byte) {
		_, err := readAnswer(status, bytes.NewReader(body))
		if text := fmt.Sprint(err); err == nil && status != 200 || len(text) > 5*maxSaid || strings.Contains(text, "\n") {
			t.Errorf("status %d: %q", status, text)
		}
	})
}

func TestAPluginMayLackAVolumeWithoutAnError(t *testing.T) {
	for answer, want := range map[string]bool{`{"Err":""}`: true, `{"Volume":null}`: true, `{"Volume":{"Name":"a"}}`: false} {
		var created atomic.Bool
		dir := t.TempDir()
		servePlugin(t, dir+"/s", func(w http.ResponseWriter, r *http.Request) {
			if created.CompareAndSwap(false, r.URL.Path == "/VolumeDriver.Create"); r.URL.Path == "/VolumeDriver.Get" {
				fmt.Fprint(w, answer)
			} else {
				fmt.Fprintf(w, `{"Mountpoint":%q}`, dir)
			}
		})
		if must(plugin{socket: dir + "/s"}.mount(t.Context(), named("p/a"))); created.Load() != want {
			t.Errorf("after %s it was created: %t", answer, !want)
		}
	}
}

func servePlugin(t *testing.T, socket string, answer http.HandlerFunc) {
	s, l := &http.Server{Handler: answer}, must(net.Listen("unix", socket))
	go func() { _ = s.Serve(l) }()
	t.Cleanup(func() { s.Close() })
}

func TestAVolumeThatExistsNeedsNoRightToMakeIt(t *testing.T) {
	root, done := t.TempDir(), make(chan struct{})
	must(below(root, "shop/a"))
	go func() {
		defer close(done)
		runtime.LockOSThread() // the thread ends with its filter, which answers as NFS does with root_squash
		filter := []unix.SockFilter{
			{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
			{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_MKDIRAT, Jf: 1},
			{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EACCES)},
			{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		}
		wantError(t, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), "")
		_, _, _ = unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&unix.SockFprog{Len: 4, Filter: &filter[0]})))
		for name, want := range map[string]string{"shop/a": "", "shop/b": "permission denied"} {
			_, err := below(root, name)
			wantError(t, err, want)
		}
	}()
	<-done
}

func TestWhatADriverLeavesRunningMayGoOnLogging(t *testing.T) {
	dir := t.TempDir()
	wantError(t, os.WriteFile(dir+"/driver", []byte("#!/bin/sh\ncd "+dir+"; mkfifo pipe; (echo later >&2; echo alive) >pipe &\necho so far >/dev/stderr; exit 3"), 0o700), "")
	_, err := open(t, "program:p:"+dir+"/driver").Mount(t.Context(), "k", named("p/a"))
	wantError(t, err, "exit status 3: so far")
	if got := string(must(os.ReadFile(dir + "/pipe"))); got != "alive\n" {
		t.Errorf("got %q", got)
	}
}
