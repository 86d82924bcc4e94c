package rss

import (
	"reflect"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/sleep"
)

func TestPagesThatWereUsedOnceAreGivenBackAgainAndAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		go func() {
			if err := Trim(t.Context()); err != nil {
				t.Error(err)
			}
		}()
		for round := range 3 {
			synctest.Wait()
			for pc := reflect.ValueOf(Trim).Pointer(); runtime.FuncForPC(pc) != nil; pc -= 1024 {
				runtime.FuncForPC(pc).FileLine(pc) // maps the tables, as a collection does
			}
			before := mappedFiles(t)
			sleep.For(t.Context(), 2*time.Minute)
			if after := mappedFiles(t); after >= before {
				t.Errorf("round %d: %d kB of files are mapped, %d kB were before", round, after, before)
			}
		}
	})
}
