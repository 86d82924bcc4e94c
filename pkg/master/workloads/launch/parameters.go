package launch

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	capAll       = "ALL" // in cap-add and cap-drop
	maxShmBytes  = 1 << 40
	maxWorkDir   = 1024 // bytes; the kernel allows 4096
	maxHostname  = 64   // the kernel's limit
	maxKillGrace = 24 * 3600
)

// parameters are the supported options of docker run.
var parameters = map[string]func(s *settings, v string) error{
	"cap-add":    func(s *settings, v string) error { return appendCap(&s.capAdd, v) },
	"cap-drop":   func(s *settings, v string) error { return appendCap(&s.capDrop, v) },
	"ulimit":     (*settings).setUlimit,
	"workdir":    (*settings).setWorkDir,
	"entrypoint": (*settings).setEntrypoint,
	"env":        (*settings).setEnv,
	"hostname":   (*settings).setHostname,
	"user":       func(s *settings, v string) error { s.user = v; return checkNotEmpty(v) },
	"tty":        func(s *settings, v string) error { return setBool(&s.TTY, v) },
	"read-only":  func(s *settings, v string) error { return setBool(&s.ReadOnly, v) },
	"device": func(s *settings, v string) error {
		s.Devices = append(s.Devices, v)
		_, err := dcos.ParseDevice(v)
		return err
	},
	"stop-signal": func(s *settings, v string) (err error) {
		s.StopSignal, err = parseSignal(v)
		return err
	},
	"stop-timeout": func(s *settings, v string) error {
		n, err := strconv.ParseInt(v, 10, 64)
		if err != nil || n < 0 || n > maxKillGrace {
			return fmt.Errorf("got %q, expected 0 to %d seconds", v, maxKillGrace)
		}
		n *= 1000
		s.killGrace = &n
		return nil
	},
	"pids-limit": func(s *settings, v string) error {
		n, err := strconv.ParseInt(v, 10, 32)
		if err != nil || n < 1 {
			return fmt.Errorf("got %q, expected 1 or more", v)
		}
		s.Pids = n
		return nil
	},
	"shm-size": func(s *settings, v string) (err error) {
		s.ShmBytes, err = parseSize(v)
		return err
	},
}

// parameterKeys returns the names of the supported options, sorted.
func parameterKeys() []string { return slices.Sorted(maps.Keys(parameters)) }

func checkNotEmpty(v string) error {
	if v == "" || strings.ContainsRune(v, 0) {
		return fmt.Errorf("got %q, expected a value", v)
	}
	return nil
}

func setBool(to *bool, v string) (err error) {
	if *to, err = strconv.ParseBool(v); err != nil {
		return fmt.Errorf("got %q, expected true or false", v)
	}
	return nil
}

func appendCap(to *[]string, v string) error {
	name := strings.TrimPrefix(strings.ToUpper(v), "CAP_")
	if _, ok := dcos.ParseCap(name); !ok && name != capAll {
		return fmt.Errorf("%q is not a capability like NET_ADMIN, nor ALL", v)
	}
	*to = append(*to, name)
	return nil
}

func (s *settings) setWorkDir(v string) error {
	if !path.IsAbs(v) || strings.ContainsRune(v, 0) || len(v) > maxWorkDir {
		return fmt.Errorf("got %.100q, expected an absolute path of at most %d bytes", v, maxWorkDir)
	}
	s.WorkDir = path.Clean(v)
	return nil
}

func (s *settings) setEntrypoint(v string) error {
	if strings.ContainsRune(v, 0) {
		return errors.New("got a zero byte")
	}
	if s.NoEntrypoint = v == ""; !s.NoEntrypoint {
		s.Entrypoint = []string{v}
	}
	return nil
}

func (s *settings) setEnv(v string) error {
	name, value, ok := strings.Cut(v, "=")
	if name == "" || !ok || strings.ContainsRune(v, 0) {
		return errors.New("expected NAME=VALUE")
	}
	if s.env == nil {
		s.env = make(map[string]string)
	}
	s.env[name] = value
	return nil
}

func (s *settings) setHostname(v string) error {
	for _, c := range []byte(v) {
		if !(c == '-' || c == '.' || c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z') {
			return fmt.Errorf("got %q, expected letters, digits, dashes and dots", v)
		}
	}
	if v == "" || len(v) > maxHostname {
		return fmt.Errorf("got %d characters, expected 1 to %d", len(v), maxHostname)
	}
	s.Hostname = v
	return nil
}

// setUlimit parses NAME=SOFT[:HARD]; -1 means unlimited.
func (s *settings) setUlimit(v string) error {
	name, rest, ok := strings.Cut(v, "=")
	kind, known := dcos.ParseRlimit(name)
	soft, hard, both := strings.Cut(rest, ":")
	if !both {
		hard = soft
	}
	softLimit, err1 := parseLimit(soft)
	hardLimit, err2 := parseLimit(hard)
	if !ok || !known || err1 != nil || err2 != nil {
		return fmt.Errorf("got %q, expected NAME=SOFT or NAME=SOFT:HARD, like nofile=1024:4096", v)
	}
	r := dcos.Rlimit{Kind: kind, Soft: softLimit, Hard: hardLimit}
	if err := r.Check(); err != nil {
		return err
	}
	s.Rlimits = append(slices.DeleteFunc(slices.Clone(s.Rlimits), func(o dcos.Rlimit) bool { return o.Kind == kind }), r)
	return nil
}

func parseLimit(v string) (uint64, error) {
	if v == "-1" {
		return dcos.Unlimited, nil
	}
	return strconv.ParseUint(v, 10, 63)
}

// parseSize parses a size as docker does: a number, optionally followed by b,
// k, m or g.
func parseSize(v string) (int64, error) {
	digits := strings.TrimRight(strings.ToLower(v), "bkmg")
	shifts := map[string]uint{"": 0, "b": 0, "k": 10, "kb": 10, "m": 20, "mb": 20, "g": 30, "gb": 30}
	shift, ok := shifts[strings.ToLower(v[len(digits):])]
	n, err := strconv.ParseInt(digits, 10, 62)
	if err != nil || !ok || n < 1 || n > maxShmBytes>>shift {
		return 0, fmt.Errorf("got %q, expected a size like 64m", v)
	}
	return n << shift, nil
}

// signals are the names of Linux's signals by number, on the architectures that
// dcos is built for.
var signals = [...]string{
	"", "HUP", "INT", "QUIT", "ILL", "TRAP", "ABRT", "BUS", "FPE", "KILL", "USR1", "SEGV", "USR2", "PIPE", "ALRM",
	"TERM", "STKFLT", "CHLD", "CONT", "STOP", "TSTP", "TTIN", "TTOU", "URG", "XCPU", "XFSZ", "VTALRM", "PROF",
	"WINCH", "IO", "PWR", "SYS",
}

const maxSignal = 64

// parseSignal parses a signal's number, or its name with or without SIG.
func parseSignal(v string) (int, error) {
	name := strings.TrimPrefix(strings.ToUpper(v), "SIG")
	if n := slices.Index(signals[:], name); n > 0 {
		return n, nil
	}
	if offset, ok := strings.CutPrefix(name, "RTMIN+"); ok {
		if n, err := strconv.ParseUint(offset, 10, 8); err == nil && n <= 30 {
			return 34 + int(n), nil
		}
	}
	if n, err := strconv.Atoi(v); err == nil && n >= 1 && n <= maxSignal {
		return n, nil
	}
	return 0, fmt.Errorf("got %q, expected a signal like SIGTERM", v)
}
