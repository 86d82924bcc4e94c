package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/dcos-go/dcos/pkg/input"
)

// inputLimit is the maximum size of what is read from a file or standard input.
const inputLimit = 16 << 20

// readFileOrStdin reads a text file named by the user; "-" means standard
// input.
func readFileOrStdin(e *Env, name string) ([]byte, error) {
	b, err := readRaw(e, name, inputLimit)
	if err != nil {
		return nil, err
	}
	if b, err = input.Text(b); err != nil {
		return nil, usagef("%s: %w", nameOfInput(name), err)
	}
	return b, nil
}

// readRaw is like readFileOrStdin, but returns the bytes as they are.
func readRaw(e *Env, name string, limit int) ([]byte, error) {
	in := e.In
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, fileError(err)
		}
		defer f.Close()
		in = f
	}
	b, err := io.ReadAll(io.LimitReader(in, int64(limit)+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", nameOfInput(name), err)
	}
	if len(b) > limit {
		return nil, usagef("%s is larger than %d MiB", nameOfInput(name), limit>>20)
	}
	return b, nil
}

func nameOfInput(name string) string {
	if name == "-" {
		return "standard input"
	}
	return name
}

// confirm asks the user to type a word before something that cannot be undone.
// Without a terminal it returns an error that suggests --yes.
func confirm(e *Env, warning, word string) error {
	if !e.TTY {
		return usagef("%s Use --yes to skip this question", warning)
	}
	fmt.Fprintf(e.Err, "%s\nType %q to continue: ", warning, word)
	answer, err := readLine(e)
	if err != nil {
		return err
	}
	if answer != word {
		return errors.New("cancelled; nothing was changed")
	}
	return nil
}

// readLine reads one line and not a byte more, which leaves the rest for the
// next question. An interruption ends it.
func readLine(e *Env) (string, error) {
	var line string
	var err error
	read := make(chan struct{})
	go func() { // after an interruption, it ends with the process
		defer close(read)
		line, err = bufio.NewReaderSize(oneByte{e.In}, 16).ReadString('\n')
	}()
	select {
	case <-e.interrupted:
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
