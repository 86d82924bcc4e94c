package integration

import (
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
)

func TestMain(m *testing.M) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() { // until the process ends
		<-signals
		ends.Lock() // for good: no test starts another program
		for _, end := range slices.Backward(ends.list) {
			(*end)()
		}
		exit(1)
	}()
	code := m.Run()
	if err := dropShared(); err != nil {
		fmt.Fprintln(os.Stderr, "leaked: the shared cluster:", err)
		code = max(code, 1)
	}
	exit(code)
}

func exit(code int) {
	if path, err := builtBinary(); err == nil {
		_ = os.RemoveAll(filepath.Dir(path)) // the system cleans up its temporary directory
	}
	os.Exit(code)
}

var ends struct {
	sync.Mutex
	list []*func()
}

// onInterrupt calls end if Ctrl-C comes during the test, whose cleanup then does not run. It is for
// processes that would hold their ports in the next run. Hosts end with this process.
func onInterrupt(t *testing.T, end func()) {
	ends.Lock()
	defer ends.Unlock()
	ends.list = append(ends.list, &end)
	t.Cleanup(func() {
		ends.Lock()
		defer ends.Unlock()
		ends.list = slices.DeleteFunc(ends.list, func(f *func()) bool { return f == &end })
	})
}
