package main

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

type verdict string

const (
	notRun     verdict = ""
	passed     verdict = "passed"
	failed     verdict = "failed"
	failedOnce verdict = "failed once" // and will be repeated
	repeated   verdict = "passed when repeated"
)

type result struct {
	Check   string
	Verdict verdict
	Commit  string
	Took    time.Duration // since the result before it, so that they add up to the time of the part
}

// results are those of one content of the tree.
type results struct {
	dir    string              // has a file for each part; "" if they are not kept
	commit string              // ends with + if the tree differs from it
	of     map[string][]result // by part, oldest first
}

var errChanged = errors.New("the tree has changed during the run: undo that to go on, or run the command again to start over")

// open reads what earlier runs have found on the same tree, and makes add keep results.
func (r *results) open(ctx context.Context, parts []*part) (err error) {
	if r.dir, err = resultsDir(ctx); err != nil {
		return err
	}
	if r.commit, err = git(ctx, "rev-parse", "--short=8", "HEAD"); err != nil {
		return err
	}
	changes, err := git(ctx, append([]string{"status", "--porcelain"}, sources...)...)
	if err != nil {
		return err
	}
	if changes != "" {
		r.commit += "+"
	}
	for _, p := range parts {
		if err := r.read(p); err != nil {
			return err
		}
	}
	return os.MkdirAll(r.dir, 0o755)
}

func (r *results) read(p *part) error {
	text, err := os.ReadFile(r.file(p))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var list []result
	if err := errors.Join(err, json.Unmarshal(text, &list)); err != nil {
		return fmt.Errorf("read %s: %w: remove it to run the part again", r.file(p), err)
	}
	r.of[p.name] = list
	return nil
}

var errBusy = errors.New("another proof is running this part: wait for it, or choose other parts")

// take returns the log of a part. Until that is closed, no other run can overwrite the part's results.
func (r *results) take(p *part) (*os.File, error) {
	log, err := os.OpenFile(filepath.Join(r.dir, p.name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	if err = syscall.Flock(int(log.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		err = errBusy
	}
	// Another run may have added results since this one began.
	if err := errors.Join(err, r.read(p)); err != nil {
		return nil, fmt.Errorf("%s: %w", p.name, errors.Join(err, log.Close()))
	}
	return log, nil
}

func (r *results) file(p *part) string { return filepath.Join(r.dir, p.name+".json") }

func (r *results) verdict(p *part, check string) verdict {
	for _, one := range slices.Backward(r.of[p.name]) {
		if one.Check == check {
			return one.Verdict
		}
	}
	return notRun
}

// add takes a result, unless an interruption or a change of the tree may have caused it.
func (r *results) add(ctx context.Context, p *part, one result) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	one.Commit = r.commit
	list := append(r.of[p.name], one)
	if r.dir != "" {
		if err := r.keep(ctx, r.file(p), list); err != nil {
			return err
		}
	}
	r.of[p.name] = list
	return nil
}

func (r *results) keep(ctx context.Context, file string, list []result) error {
	dir, err := resultsDir(ctx)
	if err != nil {
		return err
	}
	if dir != r.dir {
		return errChanged
	}
	text, err := json.MarshalIndent(list, "", "\t")
	if err := errors.Join(err, os.WriteFile(file+".new", text, 0o644)); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

// sources leaves out the cases that fuzz and property tests save when they fail.
var sources = []string{"--", ":!*/testdata/fuzz/*", ":!*/testdata/rapid/*"}

// settings returns the variables that make checks do something other than usual. Make exports those of its command line.
func settings() []string {
	matters := regexp.MustCompile(`^(SEEDS|FROM|BUGS|FUZZTIME|GOFLAGS|RAPID_\w+|DCOS_(CYCLES|HISTORIES|SEED|TEST_BINARY))=.`)
	return slices.DeleteFunc(slices.Sorted(slices.Values(os.Environ())), func(v string) bool {
		return !matters.MatchString(v) || v == "GOFLAGS=-trimpath" || v == "RAPID_SEED=1" // the Makefile's own
	})
}

var errNoClone = errors.New("git knows no files here: use a clone, or `make proof ARGS=-anew`, which keeps no results")

// resultsDir returns a directory that is named after the settings and the files that git does not ignore.
func resultsDir(ctx context.Context) (string, error) {
	tracked, err := git(ctx, "ls-files", "-z")
	if tracked == "" { // also in a directory that a surrounding repository ignores
		return "", errors.Join(err, errNoClone)
	}
	others, err := git(ctx, append([]string{"ls-files", "-z", "--others", "--exclude-standard"}, sources...)...)
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	fmt.Fprintf(sum, "%q\n", settings())
	for _, name := range slices.Sorted(strings.SplitSeq(tracked+others, "\x00")) {
		info, err := os.Stat(name)
		if text, err2 := os.ReadFile(name); err == nil && err2 == nil { // a deleted file counts by its absence
			fmt.Fprintf(sum, "%q %o %x\n", name, info.Mode()&0o100, sha256.Sum256(text))
		}
	}
	return fmt.Sprintf("bin/proof/%.6x", sum.Sum(nil)), nil
}

func git(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", args[0], err)
	}
	return strings.TrimSpace(string(out)), nil
}
