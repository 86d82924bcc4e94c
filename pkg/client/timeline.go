package client

// The values of Query.Show.
const (
	ShowChanges  = "changes" // who changed what
	ShowFailures = "failures"
	ShowAll      = "all"
)

// Death is what the timeline keeps of a task that has ended unasked, or has gone silent.
type Death struct {
	Task      string `json:"task"`
	Node      string `json:"node,omitempty"`
	Host      string `json:"host,omitempty"`
	StartedAt string `json:"startedAt,omitempty"` // absent if it never ran
	At        string `json:"at"`
	Reason    string `json:"reason,omitempty"`
	Message   string `json:"message,omitempty"`
	ExitCode  *int   `json:"exitCode,omitempty"` // absent if a signal ended it, or nobody knows
	Signal    int    `json:"signal,omitempty"`
	OOM       bool   `json:"oom,omitempty"` // it was killed at its memory limit
	// MemPeakBytes is the most that it has held, with cached files. Both are absent if unknown.
	MemPeakBytes  int64 `json:"memPeakBytes,omitempty"`
	MemLimitBytes int64 `json:"memLimitBytes,omitempty"`
	// Stdout and Stderr are its last lines, without its secrets. They need the grant for its logs.
	Stdout []string `json:"stdout,omitempty"`
	Stderr []string `json:"stderr,omitempty"`
	// Note says what is not known or not shown, and why.
	Note string `json:"note,omitempty"`
}
