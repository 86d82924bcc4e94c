//go:build root

package container

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// All clients reach the same terminal, through this agent or a later one.
func TestATasksTerminalOutlivesItsAgent(t *testing.T) {
	for name, kind := range execKinds {
		t.Run(name, func(t *testing.T) {
			b := newExecBench(t)
			s := b.spec(kind, dcos.TaskID("typed."+strings.Repeat("long", 30)), `while read -r line; do echo "got $line"; stty size; [ "$line" = end ] && exit 7; done`)
			s.Process.TTY = true
			b.start(s)
			var all sync.WaitGroup
			defer all.Wait() // the clients end with the task
			for i, line := range []string{"one", "two", "end"} {
				in, keys := io.Pipe()
				controls := make(chan dcos.Control)
				r := b.r
				all.Go(func() {
					if n, err := r.Attach(t.Context(), s.Task, dcos.Streams{Input: in, Controls: controls}); n != 7 || err != nil {
						t.Errorf("exit code %d, %v", n, err)
					}
				})
				controls <- dcos.Control{Size: &dcos.TerminalSize{Rows: uint16(30 + i), Cols: 90}}
				controls <- dcos.Control{} // received only after the first was carried out
				fmt.Fprintln(keys, line)
				b.until(s.Task, fmt.Sprintf("got %s\r\n%d 90\r\n", line, 30+i))
				b.restart()
			}
		})
	}
}

func TestATaskWithoutATerminalTakesNoInput(t *testing.T) {
	b := newExecBench(t)
	b.start(b.spec(dcos.KindProcess, "deaf", "sleep 0.2; exit 3"))
	if _, err := b.r.Attach(t.Context(), "deaf", dcos.Streams{Input: io.NopCloser(strings.NewReader("x"))}); !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "tty") {
		t.Errorf("with input: %v", err)
	}
	if code, err := b.r.Attach(t.Context(), "deaf", dcos.Streams{}); code != 3 || err != nil {
		t.Errorf("without input: exit code %d, %v", code, err)
	}
	if _, err := b.r.Attach(t.Context(), "nobody", dcos.Streams{}); !errors.Is(err, dcos.ErrNotFound) {
		t.Errorf("attach to an unknown task: %v", err)
	}
}
