package cluster

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

// board shows what happens on many machines: a line for each that is rewritten on a
// terminal, and a line for each change elsewhere or if there are too many machines.
type board struct {
	e *cmdline.Env

	mu    sync.Mutex
	names []string          // guarded by mu; in the order of their first words
	texts map[string]string // guarded by mu
	drawn int               // guarded by mu; lines on the terminal
}

// maxBoard is how many machines have a line of their own.
const maxBoard = 20

func newBoard(e *cmdline.Env) *board { return &board{e: e, texts: map[string]string{}} }

// say shows what a machine does now. It may be called from several goroutines.
func (b *board) say(name, text string) {
	text = strings.ReplaceAll(cmdline.Printable(text), "\n", " ")
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Contains(b.names, name) {
		b.names = append(b.names, name)
	}
	if b.texts[name] == text {
		return
	}
	b.texts[name] = text
	if !b.e.TTY || len(b.names) > maxBoard {
		fmt.Fprintf(b.e.Err, "%s: %s\n", name, text)
		return
	}
	var out strings.Builder
	if b.drawn > 0 {
		fmt.Fprintf(&out, "\x1b[%dA", b.drawn)
	}
	for _, n := range b.names {
		out.WriteString("\r\x1b[K" + cmdline.Truncate(fmt.Sprintf("%-16s %s", n, b.texts[n]), b.e.Width) + "\n")
	}
	b.drawn = len(b.names)
	fmt.Fprint(b.e.Err, out.String())
}

// end removes the lines from a terminal.
func (b *board) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.drawn > 0 {
		fmt.Fprintf(b.e.Err, "\x1b[%dA\x1b[J", b.drawn)
	}
	b.drawn, b.names = 0, nil
}

// pause leaves the terminal to another program while do runs.
func (b *board) pause(do func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.drawn > 0 {
		fmt.Fprintf(b.e.Err, "\x1b[%dA\x1b[J", b.drawn)
	}
	b.drawn = 0
	do()
}
