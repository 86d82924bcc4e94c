package history

// Kept returns the spans that can be read, oldest first.
func (h *History) Kept() []Kept {
	h.mu.Lock()
	defer h.mu.Unlock()
	return spans(h.chapters)
}
