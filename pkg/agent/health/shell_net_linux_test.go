//go:build root

package health

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// A thread that stays in the namespace keeps the network of a task alive after the task
// has ended.
func TestNoThreadStaysInTheNetworkOfATask(t *testing.T) {
	entered, leave, left := make(chan string), make(chan struct{}), make(chan struct{})
	go func() { // until the test ends, with its thread
		defer close(left)
		runtime.LockOSThread()
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			t.Errorf("this test makes a network namespace: run it as root: %v", err)
		}
		entered <- fmt.Sprintf("/proc/self/task/%d/ns/net", unix.Gettid())
		<-leave
	}()
	task := <-entered
	defer func() { close(leave); <-left }()
	theirs, err := os.Readlink(task)
	if err != nil {
		t.Fatal(err)
	}
	dial := inside(task, func(context.Context, string, string) (net.Conn, error) {
		if here, err := os.Readlink("/proc/thread-self/ns/net"); here != theirs {
			t.Errorf("the connection is made in %s, %v, want %s", here, err, theirs)
		}
		return nil, unix.ECONNREFUSED
	})
	for range 20 {
		if _, err := dial(t.Context(), "tcp", "127.0.0.1:1"); !errors.Is(err, unix.ECONNREFUSED) {
			t.Fatal(err)
		}
		threads, _ := filepath.Glob("/proc/self/task/*/ns/net")
		for _, thread := range threads {
			if in, _ := os.Readlink(thread); in == theirs && thread != task {
				t.Fatalf("%s is still in the task's network", thread)
			}
		}
	}
}
