package cmdline

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/term"

	"github.com/dcos-go/dcos/pkg/cli/profile"
)

// Env is everything that a command uses from its environment. Tests run
// commands as functions with an Env of their own.
type Env struct {
	Args    []string // without the program's name
	In      io.Reader
	Out     io.Writer
	Err     io.Writer
	Environ []string
	Home    string // the user's home directory; "" if unknown
	// TTY reports whether a user sees Out and can answer on In.
	TTY bool
	// Width is the terminal's width in columns; 0 means no limit.
	Width int

	Interrupted <-chan struct{} // closed when the user interrupts the command
}

// FromOS returns the environment of this process.
func FromOS() *Env {
	home, _ := os.UserHomeDir() // "" is handled in ProfileDir
	e := &Env{Args: os.Args[1:], In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Environ: os.Environ(), Home: home}
	out := int(os.Stdout.Fd())
	if term.IsTerminal(out) && term.IsTerminal(int(os.Stdin.Fd())) && e.Get("TERM") != "dumb" {
		e.TTY = true
		if w, _, err := term.GetSize(out); err == nil {
			e.Width = w
		}
	}
	return e
}

// Get returns an environment variable, or "" if it is not set.
func (e *Env) Get(name string) string {
	for i := len(e.Environ) - 1; i >= 0; i-- {
		if k, v, _ := strings.Cut(e.Environ[i], "="); k == name {
			return v
		}
	}
	return ""
}

// ProfileDir returns the directory where the command line stores this user's
// clusters.
func ProfileDir(e *Env) (profile.Dir, error) {
	if dir := e.Get("DCOS_DIR"); dir != "" {
		abs, err := filepath.Abs(dir)
		return profile.Dir(abs), err
	}
	if e.Home == "" {
		return "", errors.New("no home directory: set DCOS_DIR to a directory for the command line's files")
	}
	return profile.Dir(filepath.Join(e.Home, ".dcos")), nil
}
