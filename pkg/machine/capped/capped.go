// Package capped keeps the beginning of a program's output. It never blocks or fails the program.
package capped

// Buffer keeps the first Limit bytes that are written to it.
type Buffer struct {
	Limit int
	Bytes []byte
}

// Write drops what exceeds the limit, and never fails.
func (b *Buffer) Write(p []byte) (int, error) {
	b.Bytes = append(b.Bytes, p[:min(len(p), b.Limit-len(b.Bytes))]...)
	return len(p), nil
}
