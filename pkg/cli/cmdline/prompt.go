package cmdline

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/dcos-go/dcos/pkg/input"
)

// InputLimit is the maximum size of what is read from a file or standard input.
const InputLimit = 16 << 20

// ReadFileOrStdin reads a text file named by the user; "-" means standard
// input.
func ReadFileOrStdin(e *Env, name string) ([]byte, error) {
	b, err := ReadRaw(e, name, InputLimit)
	if err != nil {
		return nil, err
	}
	if b, err = input.Text(b); err != nil {
		return nil, Usagef("%s: %w", NameOfInput(name), err)
	}
	return b, nil
}

// ReadRaw is like ReadFileOrStdin, but returns the bytes as they are.
func ReadRaw(e *Env, name string, limit int) ([]byte, error) {
	in := e.In
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, FileError(err)
		}
		defer f.Close()
		in = f
	}
	b, err := io.ReadAll(io.LimitReader(in, int64(limit)+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", NameOfInput(name), err)
	}
	if len(b) > limit {
		return nil, Usagef("%s is larger than %d MiB", NameOfInput(name), limit>>20)
	}
	return b, nil
}

// NameOfInput returns how messages call a file, or "-".
func NameOfInput(name string) string {
	if name == "-" {
		return "standard input"
	}
	return name
}

// Confirm asks the user to type a word before something that cannot be undone.
// Without a terminal it returns an error that suggests --yes.
func Confirm(e *Env, warning, word string) error {
	if !e.TTY {
		return Usagef("%s Use --yes to skip this question", warning)
	}
	fmt.Fprintf(e.Err, "%s\nType %q to continue: ", warning, word)
	answer, err := ReadLine(e)
	if err != nil {
		return err
	}
	if answer != word {
		return errors.New("cancelled; nothing was changed")
	}
	return nil
}

// ReadLine reads one line and not a byte more, which leaves the rest for the
// next question. An interruption ends it.
func ReadLine(e *Env) (string, error) {
	var line string
	var err error
	read := make(chan struct{})
	go func() { // after an interruption, it ends with the process
		defer close(read)
		line, err = bufio.NewReaderSize(oneByte{e.In}, 16).ReadString('\n')
	}()
	select {
	case <-e.Interrupted:
		return "", context.Canceled
	case <-read:
	}
	if err != nil && (line == "" || !errors.Is(err, io.EOF)) {
		return "", fmt.Errorf("read the answer: %w", err)
	}
	return strings.TrimSpace(line), nil
}

// oneByte reads one byte at a time.
type oneByte struct{ io.Reader }

// Read reads at most one byte.
func (o oneByte) Read(b []byte) (int, error) {
	if len(b) > 1 {
		b = b[:1]
	}
	return o.Reader.Read(b)
}

// AskPassword reads a line without showing it on the terminal.
func AskPassword(ctx context.Context, e *Env, prompt string) (string, error) {
	fmt.Fprint(e.Err, prompt)
	f, ok := e.In.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		return ReadLine(e)
	}
	before, err := term.GetState(int(f.Fd()))
	if err != nil {
		return "", fmt.Errorf("read the password: %w", err)
	}
	type answer struct {
		text []byte
		err  error
	}
	got := make(chan answer, 1)
	go func() { // ends with the line, or with the process
		b, err := term.ReadPassword(int(f.Fd()))
		got <- answer{b, err}
	}()
	defer fmt.Fprintln(e.Err)
	select {
	case a := <-got:
		return string(a.text), a.err
	case <-ctx.Done():
		// The terminal must echo input again.
		return "", errors.Join(ctx.Err(), term.Restore(int(f.Fd()), before))
	}
}
