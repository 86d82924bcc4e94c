//go:build proof

package backup

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// stockRestic lets the scripts of a test run restic on a folder.
func stockRestic(t *testing.T, dir string) {
	program, err := exec.CommandContext(t.Context(), "../../.ci/peer", "restic").Output()
	must(t, err)
	t.Setenv("PATH", filepath.Dir(string(program))+":"+os.Getenv("PATH"))
	t.Setenv("RESTIC_REPOSITORY", dir)
	t.Setenv("RESTIC_PASSWORD", testRecoveryKey.Text())
	t.Setenv("RESTIC_CACHE_DIR", t.TempDir())
}

func TestResticChecksAndRestoresASeries(t *testing.T) {
	s, dir := newEncrypted(t)
	ctx, from, to := t.Context(), oddTree(t), t.TempDir()
	stockRestic(t, dir)
	for _, name := range []string{"1", "2"} {
		must(t, errors.Join(s.PutLog(ctx, "0"+name, []byte("log")), s.Begin(ctx, name), s.PutPath(ctx, name, "tree", from, ""), s.PutPath(ctx, name, "twin", from, "")))
		must(t, errors.Join(save(ctx, s, name, versions[name], "0"+name), s.Prune(ctx, name)))
		if out := sh(t, to, "restic check --read-data"); strings.Contains(out, "non-critical") {
			t.Error(out)
		}
	}
	sh(t, to, "restic restore latest --tag 2 --sparse --verify --target .")
	sameTree(t, to+"/tree", from)
	if sh(t, to, "cat p .logs/*") != string(versions["2"])+"log" {
		t.Error("the stream or its log differs")
	}
}

func TestResticAndDcosKeepEachOthersBackups(t *testing.T) {
	s, dir := newEncrypted(t)
	ctx, from := t.Context(), t.TempDir()
	stockRestic(t, dir)
	must(t, turn(ctx, s, "1"))
	sh(t, from, "head -c 3M /dev/urandom >f; restic backup --tag theirs f; echo other >word; restic key add --new-password-file word")
	must(t, turn(ctx, s, "2"))
	sh(t, from, "restic dump --tag theirs latest f | cmp - f; restic prune --max-unused 0")
	restores(t, directory(dir), "2", versions["2"])
	if f, err := s.KeyFile(ctx); err != nil || f.Folder != "db" {
		t.Errorf("got %+v, %v", f, err)
	}

	busy := exec.CommandContext(ctx, "restic", "backup", "--stdin")
	in, err := busy.StdinPipe()
	must(t, errors.Join(err, busy.Start()))
	_, err = in.Write(make([]byte, 1<<20)) // it reads when it has its lock
	refused(t, turn(ctx, s, "3"), dcos.ErrConflict, "restic unlock")
	must(t, errors.Join(err, in.Close(), busy.Wait(), s.Prune(ctx, "3")))
	sh(t, from, "restic check --read-data")
}

func TestResticFindsNoFaultAfterAnyWrite(t *testing.T) {
	s, dir := newEncrypted(t)
	stockRestic(t, dir)
	must(t, turn(t.Context(), s, "1"))
	z := startZombie(directory(dir), func(op, key string) bool { return writes(op) && !strings.HasPrefix(key, backupsFolder) }, func(s *Series) error { return turn(t.Context(), s, "2") })
	for z.step(1) {
		sh(t, dir, "restic check --no-lock --read-data")
	}
	must(t, z.finish())
}
