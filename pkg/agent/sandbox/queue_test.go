package sandbox

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

// stuck is a disk that hangs until free is closed.
type stuck struct {
	io.Writer
	begun, free chan struct{}
}

func (s stuck) Write(p []byte) (int, error) {
	s.begun <- struct{}{}
	<-s.free
	return s.Writer.Write(p)
}

func TestADiskThatStandsStillHoldsUpNobodyWhoLogs(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	s := stuck{&out, make(chan struct{}, 3*queueLines), make(chan struct{})}
	b := &asyncWriter{to: s, lines: make(chan []byte, queueLines)}
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() { // ends with stop
		defer close(ended)
		b.run(stop)
	}()
	fmt.Fprintln(b, "line 0")
	<-s.begun // the disk has the line and hangs
	for i := range 2 * queueLines {
		fmt.Fprintln(b, "line", i+1)
	}
	close(s.free)
	close(stop)
	<-ended
	text := out.String()
	if want := fmt.Sprintf("%d lines were lost", queueLines); !strings.Contains(text, want) || !strings.Contains(text, fmt.Sprintf("line %d\n", queueLines)) {
		t.Errorf("the log lacks %q: %d bytes", want, len(text))
	}
}
