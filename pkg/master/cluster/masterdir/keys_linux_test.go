package masterdir

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestADiskThatHangsInARotationDelaysLoginsOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Files
		disk, began, writes := make(chan struct{}), time.Now(), 0
		write := func() { <-disk; writes++ }
		for range 3 {
			m.briefly(write)
		}
		close(disk)
		synctest.Wait()
		if m.briefly(write); writes != 2 || time.Since(began) != loginWait {
			t.Errorf("%d writes in %v", writes, time.Since(began))
		}
	})
}
