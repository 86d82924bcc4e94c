package cmdline

import "fmt"

// Progress shows the user how far the work is: one line that is overwritten on
// a terminal, one line per change elsewhere.
type Progress struct {
	E    *Env
	last string
}

// Say shows a line, unless it is the last one again.
func (p *Progress) Say(format string, args ...any) {
	text := Printable(fmt.Sprintf(format, args...))
	if text == p.last {
		return
	}
	p.last = text
	if p.E.TTY {
		fmt.Fprint(p.E.Err, "\r\x1b[K"+Truncate(text, p.E.Width))
		return
	}
	fmt.Fprintln(p.E.Err, text)
}

// End clears the progress line.
func (p *Progress) End() {
	if p.E.TTY && p.last != "" {
		fmt.Fprint(p.E.Err, "\r\x1b[K")
	}
	p.last = ""
}
