package fetch

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/capped"
)

// Fetcher fetches artifacts for the tasks of a node. Its methods may be called
// concurrently.
type Fetcher struct {
	conf   Config
	cache  *cache
	inside func() []netip.Prefix // nil unless it is made by Outside
}

// New opens the cache, creating it if necessary, and deletes what interrupted
// fetches have left in it.
func New(c Config) (*Fetcher, error) {
	c.Limits = c.Limits.orDefault()
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Binary == "" {
		c.Binary = "/proc/self/exe"
	}
	for _, dir := range c.Allow {
		if !filepath.IsAbs(dir) {
			return nil, fmt.Errorf("fetch: %w: directory %q of fetch_allow is not absolute", dcos.ErrInvalid, dir)
		}
	}
	cache, err := openCache(c.Dir, c.CacheBytes)
	if err != nil {
		return nil, fmt.Errorf("fetch: %w", err)
	}
	return &Fetcher{conf: c, cache: cache}, nil
}

// Fetch downloads all artifacts into a sandbox, one after another, as the owner
// of the sandbox. It stops at the first error; earlier artifacts stay in the
// sandbox. When ctx is done, Fetch kills the fetching process before it returns.
func (f *Fetcher) Fetch(ctx context.Context, sandbox string, all []dcos.Artifact) error {
	l := f.conf.Limits
	p := plan{Allow: f.conf.Allow, Limits: l, Remaining: allowance{Bytes: l.Bytes, Unpacked: l.Bytes, Entries: l.Entries, Time: l.Time}}
	if f.conf.Refuse != nil {
		p.Refuse = f.conf.Refuse()
	}
	dir, err := os.OpenFile(sandbox, unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return fmt.Errorf("fetch: open the sandbox: %w", err)
	}
	defer dir.Close()
	if p.Closed, err = f.Closed(ctx); err != nil {
		return err
	}
	items := make([]item, len(all))
	for n, a := range all {
		items[n].Artifact = a
		if items[n].Name, err = target(a); err != nil {
			return err
		}
	}
	for len(items) > 0 {
		// Cached artifacts are fetched one by one, so that nobody waits for a lock while
		// its holder fetches another file.
		n := slices.IndexFunc(items, item.forCache)
		run := f.run
		switch {
		case n == 0:
			n, run = 1, f.throughCache
		case n < 0:
			n = len(items)
		}
		p.Items, items = items[:n], items[n:]
		o, err := run(ctx, dir, p)
		if err != nil {
			return err
		}
		p.Remaining = o.Remaining
	}
	return f.cache.trim()
}

func (i item) forCache() bool { return i.Cache && !isFile(i.URI) }

// throughCache fetches one artifact while holding the lock of its URI.
func (f *Fetcher) throughCache(ctx context.Context, dir *os.File, p plan) (outcome, error) {
	i := &p.Items[0]
	key := i.URI
	if f.inside != nil { // others may have fetched it from inside
		key = "outside " + key
	}
	unlock, err := f.cache.lock(ctx, key)
	if err != nil {
		return outcome{}, fmt.Errorf("fetch: %w", err)
	}
	defer unlock()
	s, err := f.cache.open(key)
	if err != nil {
		return outcome{}, fmt.Errorf("fetch: cache: %w", err)
	}
	defer s.close()
	p.files, i.Fresh = []*os.File{s.fresh}, sandboxFD+1
	if s.cached != nil {
		p.files = append(p.files, s.cached)
		i.Cached, i.Meta = sandboxFD+2, s.meta
	}
	o, err := f.run(ctx, dir, p)
	for _, d := range o.Items { // none if the download failed
		d.Meta.URI = key
		s.commit(d)
	}
	return o, err
}

// run starts a fetching process and waits for its outcome.
func (f *Fetcher) run(ctx context.Context, dir *os.File, p plan) (outcome, error) {
	var o outcome
	text, err := json.Marshal(p)
	if err != nil {
		return o, err
	}
	var st unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &st); err != nil {
		return o, fmt.Errorf("fetch: %w", err)
	}
	cmd := exec.CommandContext(ctx, f.conf.Binary, childWord)
	cmd.Args[0] = "dcos"
	cmd.Dir, cmd.Env, cmd.ExtraFiles = "/", environment(), append([]*os.File{dir}, p.files...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if os.Geteuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: st.Uid, Gid: st.Gid}
	}
	answer, stderr := capped.Buffer{Limit: maxPlan}, capped.Buffer{Limit: 4 << 10}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(text), &answer, &stderr
	// Pdeathsig is sent when the thread that started the process ends.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err = cmd.Run()
	if ctx.Err() != nil {
		return o, fmt.Errorf("fetch: %w", context.Cause(ctx))
	}
	message := strings.ToValidUTF8(string(stderr.Bytes), "?")
	if err != nil && (strings.Contains(message, "out of memory") || strings.Contains(message, "failed to allocate")) { // from Go's runtime or the race detector
		return o, fmt.Errorf("fetch: %w", tooMuchMemory())
	}
	if err != nil {
		return o, fmt.Errorf("fetch: %w: the fetching process ended: %w: %s", dcos.ErrUnavailable, err, message)
	}
	if err := json.Unmarshal(answer.Bytes, &o); err != nil {
		return o, fmt.Errorf("fetch: %w: the fetching process returned no result", dcos.ErrUnavailable)
	}
	if o.Error == "" {
		return o, nil
	}
	return o, childError{o.Error, kinds[o.Kind]}
}

// childError is an error of the fetching process, with its kind.
type childError struct {
	text string
	kind error
}

func (t childError) Error() string { return t.text }
func (t childError) Unwrap() error { return t.kind }

// environment returns the variables that the fetching process needs: proxies and
// the location of certificates.
func environment() []string {
	var env []string
	for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "http_proxy", "https_proxy", "no_proxy", "SSL_CERT_FILE", "SSL_CERT_DIR", "GODEBUG"} {
		if v, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+v)
		}
	}
	return env
}
