package fleet

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/ssh"
)

// installed is where `dcos install` puts the binary.
const installed = "/usr/local/bin/dcos"

// versions are the binaries on a machine. Each is named by its digest, or none.
type versions struct {
	since  int64  // when the installed one was put there, as a Unix time
	now    string // installed
	before string // installed before the last upgrade
	runs   string // of the running process
	kept   string // the file of the one before
}

const none = "none"

// An upgrade that was interrupted has not given the previous binary its last name yet.
const listVersions = `kept=$1.previous; if [ -e $kept.new ]; then kept=$kept.new; fi
stat -c %Z $1
for f in $1 $kept /proc/$(systemctl show dcos --property=MainPID --value)/exe; do
  if [ -r $f ]; then sha256sum <$f | cut -c 1-64; else echo none; fi
done
echo $kept`

func readVersions(text string) (versions, error) {
	words := strings.Fields(text)
	if len(words) == 5 {
		if since, err := strconv.ParseInt(words[0], 10, 64); err == nil {
			return versions{since, words[1], words[2], words[3], words[4]}, nil
		}
	}
	return versions{}, fmt.Errorf("%w: list the versions of dcos on the machine: %.200q", dcos.ErrUnknown, text)
}

// destination returns the version to which the machines return: the one that the machine
// which was upgraded last had before. It is the same after some machines have returned.
func destination(hosts []*host) string {
	to, since := none, int64(0)
	for _, h := range hosts {
		if h.result.err == nil && h.versions.before != none && h.versions.since > since {
			to, since = h.versions.before, h.versions.since
		}
	}
	return to
}

// examineBack connects to a machine and finds out to which version it can return. dcos
// need not work there: that may be the reason to return.
func (f *Fleet) examineBack(ctx context.Context, h *host) error {
	if err := f.connect(ctx, h); err != nil {
		return err
	}
	text, err := h.status(ctx)
	if err != nil {
		return err
	}
	h.broken, h.leads = !works(text), strings.Contains(text, "master, leads")
	return h.findVersions(ctx)
}

func (h *host) findVersions(ctx context.Context) (err error) {
	var out bytes.Buffer
	if err := h.conn.Run(ctx, nil, &out, nil, "sh", "-c", listVersions, "sh", installed); err != nil {
		return fmt.Errorf("list the versions of dcos: %w", err)
	}
	h.versions, err = readVersions(out.String())
	return err
}

// returns reports whether a machine must go back to a version. Otherwise it has that
// version, because the upgrade has not reached it or it has returned already.
func (v versions) returns(to string) (bool, error) {
	switch {
	case v.now == to:
		return false, nil
	case v.before == none:
		return false, fmt.Errorf("%w: it has no previous version", dcos.ErrNotFound)
	case v.before != to:
		return false, fmt.Errorf("%w: its previous version is not that of the other machines: name the wanted one with `dcos upgrade --to FILE`", dcos.ErrConflict)
	}
	return true, nil
}

// checkBack returns an error if a machine cannot return to a version.
func (f *Fleet) checkBack(ctx context.Context, h *host, to string) error {
	var err error
	if h.returns, err = h.versions.returns(to); err != nil || !h.returns {
		return err
	}
	return h.reads(ctx, h.versions.kept)
}

// goBack returns a machine to its previous version and waits until it works.
func (f *Fleet) goBack(ctx context.Context, h *host) error {
	if h.returns {
		f.Say(h.Address, "returning to the previous version")
		to, err := h.versions.before, f.reinstall(ctx, h, installed, "--back")
		// An interrupted run may have put the old binary back since, and that may not know the flags.
		exit, ok := errors.AsType[*ssh.ExitError](err)
		if !ok || !strings.Contains(exit.Stderr, "unknown flag") || h.findVersions(ctx) != nil || h.versions.now != to {
			return err
		}
	}
	if h.versions.runs != h.versions.now { // the return was interrupted before the restart
		f.Say(h.Address, "restarting")
		h.result.Changed = true
		if err := h.conn.Run(ctx, nil, nil, nil, "systemctl", "restart", "dcos"); err != nil {
			return fmt.Errorf("restart dcos: %w", err)
		}
	}
	return f.await(ctx, h)
}
