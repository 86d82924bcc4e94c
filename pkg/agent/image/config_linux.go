package image

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// unpacked converts an image's record for the agent.
func (s *Store) unpacked(m manifest) (dcos.Unpacked, error) {
	u := dcos.Unpacked{
		Digest: m.Digest, Pin: m.root, Entrypoint: m.Config.Entrypoint, Cmd: m.Config.Cmd,
		Env: m.Config.Env, User: m.Config.User, WorkDir: m.Config.WorkingDir,
	}
	for v := range m.Config.Volumes {
		u.Volumes = append(u.Volumes, filepath.Clean("/"+v))
	}
	slices.Sort(u.Volumes)
	u.Volumes = slices.Compact(u.Volumes)
	for _, hex := range m.Layers {
		u.Lower = append(u.Lower, s.layerPath(hex))
	}
	if h := m.Config.Healthcheck; h != nil {
		u.Health = &dcos.ImageHealth{
			Test: h.Test, IntervalMillis: h.Interval.Milliseconds(), TimeoutMillis: h.Timeout.Milliseconds(),
			StartPeriodMillis: h.StartPeriod.Milliseconds(), Retries: h.Retries,
		}
		if len(h.Test) > 1 && h.Test[0] == "CMD-SHELL" && len(m.Config.Shell) > 0 { // as in Docker
			u.Health.Test = slices.Concat([]string{"CMD"}, m.Config.Shell, h.Test[1:])
		}
	}
	if sig := m.Config.StopSignal; sig != "" {
		if u.StopSignal = signal(sig); u.StopSignal <= 0 || u.StopSignal > signalMax {
			return u, fmt.Errorf("image %s: %w: stop signal %q", m.Digest, dcos.ErrInvalid, sig)
		}
	}
	return u, nil
}

// Real-time signals, which have numbers only.
const signalMin, signalMax = 34, 64

// signal parses a signal like Docker: 9, KILL, SIGKILL, SIGRTMIN+3. It returns 0
// for unknown names.
func signal(text string) int {
	if n, err := strconv.Atoi(text); err == nil {
		return n
	}
	word := strings.TrimPrefix(strings.ToUpper(text), "SIG")
	for _, edge := range []struct {
		name string
		at   int
	}{{"RTMIN", signalMin}, {"RTMAX", signalMax}} {
		if rest, ok := strings.CutPrefix(word, edge.name); ok {
			n, err := strconv.Atoi(rest)
			if n += edge.at; rest == "" || err == nil && n >= signalMin && n <= signalMax {
				return n
			}
			return 0
		}
	}
	return int(unix.SignalNum("SIG" + word))
}
