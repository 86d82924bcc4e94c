package postgres

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/dcos-go/dcos/pkg/backup"
	"github.com/dcos-go/dcos/pkg/postgres/wal"
)

func TestTheKeeperFollowsNoLinkOutOfItsVolume(t *testing.T) {
	t.Parallel()
	const file = "postmaster.pid"
	// Each link leads to a folder outside, or to its only file. That of "unused" shows what works.
	for link, to := range map[string]string{
		"unused": "", dataDir: "", runDir: "", walPath(""): "", walPath(file): file, "data/postgresql.auto.conf": file,
	} {
		t.Run(link, func(t *testing.T) {
			other, volume := t.TempDir(), t.TempDir()
			root, err := os.OpenRoot(volume)
			if err != nil {
				t.Fatal(err)
			}
			defer root.Close()
			series, err := backup.Open(backup.Place{URL: t.TempDir()})
			if err := errors.Join(err, os.WriteFile(filepath.Join(other, file), []byte("theirs"), 0o600), root.MkdirAll(walPath(""), 0o700),
				root.Mkdir(runDir, 0o700), root.RemoveAll(link), root.Symlink(filepath.Join(other, to), link)); err != nil {
				t.Fatal(err)
			}
			c := &config{Volume: volume, root: root}
			s, a := &server{config: c, sql: c.session()}, &archiver{config: c, series: series, sql: c.session()}
			_, err = s.prepare(dataDir)
			err = errors.Join(err, s.configure(mode{}), c.setLineage(dataDir, wal.Lineage{{Timeline: 1}}, 2), a.copySegment(t.Context(), file))
			if (err == nil) != (link == "unused") {
				t.Errorf("got %v", err)
			}
			if logs, err := series.Logs(t.Context()); err != nil || len(logs) > 0 {
				t.Errorf("its backups have %q, %v", logs, err)
			}
			entries, _ := os.ReadDir(other)
			if text, err := os.ReadFile(filepath.Join(other, file)); string(text) != "theirs" || len(entries) != 1 {
				t.Errorf("the other folder has %v with %q, %v", entries, text, err)
			}
		})
	}
}
