package backup

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestASeedStartsOverAfterAFailureAndLeavesDataAlone(t *testing.T) {
	bothFormats(t, func(t *testing.T, s *Series, dir string) {
		ctx, from, volume := t.Context(), t.TempDir(), t.TempDir()
		sh(t, from, "printf old >rows")
		must(t, s.Begin(ctx, "1"))
		must(t, s.PutPath(ctx, "1", "p", from, ""))
		_, err := s.Seal(ctx, "1", "db")
		must(t, err)
		r, err := s.Restore(ctx, "1")
		must(t, err)
		refused(t, r.Seed(ctx, "q", volume), dcos.ErrNotFound, "only p")
		sh(t, dir, "mv $PWD $PWD.away")
		if r.Seed(ctx, "p", volume) == nil {
			t.Fatal("it succeeds without the target")
		}
		sh(t, volume, "mv "+dir+".away "+dir+"; touch half")
		must(t, r.Seed(ctx, "p", volume))
		sh(t, volume, `test "$(ls -A)$(cat rows)" = rowsold && printf new >rows`)
		must(t, r.Seed(ctx, "p", volume))
		sh(t, volume, `test "$(cat rows)" = new`)
	})
}

func TestAnEncryptedBackupKnowsWhenItsLastLogWasStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s, _ := newEncrypted(t)
		must(t, s.PutLog(ctx, "01", []byte("a")))
		must(t, save(ctx, s, "1", []byte("base"), "01"))
		<-time.After(time.Hour)
		must(t, s.PutLog(ctx, "02", []byte("b")))
		<-time.After(time.Minute)
		r, err := s.Restore(ctx, "1")
		if must(t, err); time.Since(r.LoggedUntil(ctx)) != time.Minute {
			t.Errorf("got %v at %v", r.LoggedUntil(ctx), time.Now())
		}
	})
}
