package fetch

import (
	"net/netip"
	"os"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// plan is the input of a fetching process.
type plan struct {
	Items     []item
	Allow     []string
	Refuse    []netip.AddrPort
	Closed    []netip.Prefix // see Fetcher.Outside
	Limits    Limits
	Remaining allowance

	files []*os.File // passed to the process after the sandbox
}

// allowance is what remains of a task's limits, across all processes that fetch
// for it.
type allowance struct {
	Bytes, Unpacked int64
	Entries         int
	Time            time.Duration
}

// item is an artifact to fetch. Files that the agent has opened for it are given
// by descriptor; 0 means none.
type item struct {
	dcos.Artifact
	Name   string // path in the sandbox
	Cached int    // the cached version, for reading
	Fresh  int    // receives a new version for the cache
	Meta   meta   // of Cached
}

// meta describes a downloaded file.
type meta struct {
	URI      string `json:"uri"`
	ETag     string `json:"etag,omitempty"`
	Modified string `json:"modified,omitempty"`
	SHA256   string `json:"sha256"`
	Bytes    int64  `json:"bytes"`
}

// outcome is the output of a fetching process.
type outcome struct {
	Kind      string // key of kinds; "" without an error
	Error     string
	Items     []result
	Remaining allowance
}

// result describes a fetched item.
type result struct {
	Fresh bool // the new version is in item.Fresh
	Meta  meta
}

// kinds are the kinds of an outcome's error.
var kinds = map[string]error{
	"invalid": dcos.ErrInvalid, "denied": dcos.ErrDenied, "not found": dcos.ErrNotFound,
	"exhausted": dcos.ErrExhausted, "unavailable": dcos.ErrUnavailable,
}
