package dcos

import "io"

// Program is a program to run in the container of a running task, for as long
// as its caller stays connected.
type Program struct {
	Argv []string
	Env  map[string]string // overrides the task's
	User string            // "" means the task's
	// Terminal asks for a terminal of this size. All output then goes to
	// Output.
	Terminal *TerminalSize

	Streams
}

// Streams connect a caller to the input and output of a program.
type Streams struct {
	// Input is the program's standard input, nil for none. It is closed when
	// the program has ended, which must unblock a pending Read.
	Input io.ReadCloser
	// Output and Errors receive what the program writes, never two Writes at
	// once. If Errors is nil, Output gets both streams. An error from either
	// ends the program.
	Output, Errors io.Writer
	// Controls are obeyed until the channel is closed or the program has ended.
	// It may be nil.
	Controls <-chan Control
	// From, if set, is where a session with a task's own streams begins, instead of at their
	// ends. Such a session also reads a task that has ended.
	From *Offsets
}

// Offsets count the bytes of a task's stdout and stderr from their beginnings.
type Offsets struct {
	Output, Errors int64
}

// Control resizes a program's terminal or sends it a signal.
type Control struct {
	Size   *TerminalSize
	Signal int // 0 means none
}

// TerminalSize is the size of a terminal in characters.
type TerminalSize struct {
	Rows, Cols uint16
}
