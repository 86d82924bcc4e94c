package container

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestLinesKeepTheirTimes(t *testing.T) {
	b := newBench(t)
	before := time.Now().UnixMilli()
	s := b.spec(dcos.KindProcess, "clock", "for i in 1 2 3 4 5; do date +%s%3N; sleep 0.2; done")
	exit, out := b.run(s)
	after := time.Now().UnixMilli()
	if exit != (dcos.Exit{}) {
		t.Fatalf("exit %+v, output %q", exit, out)
	}
	l, err := b.boxes.Open("clock", sandbox.Stdout, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	text, err := io.ReadAll(l)
	if err != nil {
		t.Fatal(err)
	}
	marks, lines := l.Marks(), strings.Fields(string(text))
	if len(lines) != 5 || len(marks) < 5 {
		t.Fatalf("%d lines with %d times: %v", len(lines), len(marks), marks)
	}
	var offset int64
	for _, line := range lines {
		var written, received int64
		_, _ = fmt.Sscan(line, &written)
		for _, m := range marks {
			if m.Offset <= offset {
				received = m.Millis
			}
		}
		// A line cannot be received before it is written, except for the 10 ms
		// resolution of the times.
		if received < written-10 || received < before || received > after {
			t.Errorf("line at %d was written at %d and received at %d", offset, written, received)
		}
		at, err := b.boxes.Since("clock", sandbox.Stdout, time.UnixMilli(received))
		if err != nil || at != offset {
			t.Errorf("since %d begins at %d, %v, want %d", received, at, err, offset)
		}
		offset += int64(len(line)) + 1
	}
	if at, err := b.boxes.Since("clock", sandbox.Stdout, time.UnixMilli(after+1000)); err != nil || at != offset {
		t.Errorf("later output begins at %d, %v, want %d", at, err, offset)
	}
}

// Case 31: a log that is written at full speed stays within its size limit,
// including its times, and a reader who keeps up sees every line once.
func TestFloodIsReadWithoutLossAcrossRotation(t *testing.T) {
	b := newBench(t)
	const lines = 300_000
	s := b.spec(dcos.KindProcess, "flood", fmt.Sprintf("seq 1 %d; echo end", lines))
	s.Limits.LogBytes = 64 << 20
	b.start(s)
	l, err := b.boxes.Follow(t.Context(), "flood", sandbox.Stdout, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	n := 0
	for in := bufio.NewScanner(l); in.Scan() && in.Text() != "end"; {
		if n++; in.Text() != fmt.Sprint(n) {
			t.Fatalf("line %d is %q", n, in.Text())
		}
	}
	if n != lines {
		t.Errorf("read %d lines, want %d", n, lines)
	}
	if exit := b.wait("flood"); exit.Code != 0 {
		t.Errorf("exit %+v", exit)
	}

	s = b.spec(dcos.KindProcess, "bounded", fmt.Sprintf("seq 1 %d", lines))
	s.Limits.LogBytes = 256 << 10
	if exit, _ := b.run(s); exit != (dcos.Exit{}) {
		t.Errorf("exit %+v", exit)
	}
	var data, times int64
	files, _ := filepath.Glob(filepath.Join(s.Sandbox, "*stdout*"))
	all, _ := filepath.Glob(filepath.Join(s.Sandbox, ".stdout*"))
	for _, f := range append(files, all...) {
		info, err := os.Stat(f)
		switch {
		case err != nil:
			t.Error(err)
		case strings.HasPrefix(filepath.Base(f), ".stdout.times."):
			times += info.Size()
		case filepath.Base(f)[0] != '.':
			data += info.Size()
		}
	}
	if data > 256<<10 || times > 64<<10 || len(all) > 5 || times == 0 {
		t.Errorf("%d bytes of log and %d of times in %v and %v", data, times, files, all)
	}
}

// BenchmarkLog measures how fast one task can write, including rotation.
func BenchmarkLog(b *testing.B) {
	n := newBench(b)
	const mib = 512
	for i := range b.N {
		id := dcos.TaskID(fmt.Sprint("log.", i))
		s := n.spec(dcos.KindProcess, id, fmt.Sprintf("exec dd if=/dev/zero bs=64k count=%d 2>/dev/null", mib*16))
		s.Limits.LogBytes = 16 << 20
		n.start(s)
		n.wait(id)
		n.remove(id)
	}
	b.ReportMetric(float64(b.N)*mib*(1<<20)/1e6/b.Elapsed().Seconds(), "MB/s")
}
