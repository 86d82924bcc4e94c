package manifest

import "slices"

// shape tells which fields hold text.
type shape struct{ text bool }

func shapeOf(Kind) *shape { return &shape{} }

func (s *shape) item() *shape { return s }

func (s *shape) field(key string) *shape {
	return &shape{s.text || slices.Contains([]string{"id", "cmd", "args", "argv", "env", "environment", "labels", "user", "constraints", "version", "text"}, key)}
}

func (s *shape) holdsText() bool { return s.text }
