package legacy

import (
	"net/http"
	"strings"
	"sync"
	"time"
)

// libmesosAdvice is the way forward for a scheduler that links libmesos.
const libmesosAdvice = "dcos serves only Mesos' HTTP API (v1, /api/v1/scheduler), not the driver of libmesos (v0). " +
	"For Spark use `dcos spark run`; for Marathon, Metronome, Chronos and the data services use what dcos has built in or bundles " +
	"(`dcos package search`); other schedulers need a v1 library, see docs/reference/mesos.md"

// refuseLibprocess answers a message of libprocess, and reports whether the request is
// one. The driver ignores answers and repeats its message, so the reason goes to the log.
func (d *Server) refuseLibprocess(w http.ResponseWriter, r *http.Request) bool {
	sender := r.Header.Get("Libprocess-From")
	if sender == "" {
		var ok bool
		if sender, ok = strings.CutPrefix(r.UserAgent(), "libprocess/"); !ok { // before Mesos 0.23
			return false
		}
	}
	if host := callerOf(r).host; d.told.due("libprocess " + host) {
		d.c.Log.Warn("refused a scheduler that uses libmesos", "from", host, "sender", clip(sender), "advice", libmesosAdvice)
	}
	w.Header().Set("Connection", "close")
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(lingering)) // without one, the limit of connections still holds
	http.Error(w, libmesosAdvice, http.StatusNotImplemented)
	return true
}

const (
	// lingering is how long the rest of a body is awaited after the answer.
	lingering = 5 * time.Second
	// At most maxTold complaints are logged in tellEvery, and none twice.
	tellEvery = time.Minute
	maxTold   = 32
)

// told keeps clients that retry from flooding the log.
type told struct {
	mu    sync.Mutex
	since time.Time       // guarded by mu
	about map[string]bool // guarded by mu
}

// due reports whether a complaint should be logged now.
func (t *told) due(about string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.since) >= tellEvery {
		t.since, t.about = time.Now(), map[string]bool{}
	}
	if t.about[about] || len(t.about) >= maxTold {
		return false
	}
	t.about[about] = true
	return true
}
