package postgres

import (
	"context"
	"os"
	"time"

	"github.com/dcos-go/dcos/pkg/sleep"
)

// watchDisk writes to the volume now and then, until ctx ends. A server whose disk hangs still
// answers, but commits nothing. Its supervisor then tells its peers nothing, so that they go on as if
// the machine were dead. Errors are left to the server, which ends on those that matter.
func (b *board) watchDisk(ctx context.Context) {
	for sleep.For(ctx, b.patience()/2) {
		b.probing.Store(new(time.Now()))
		if f, err := b.root.OpenFile(probeFile, os.O_WRONLY|os.O_CREATE|os.O_SYNC, 0o600); err == nil {
			_, _ = f.Write([]byte{1})
			f.Close()
		}
		hung := b.diskHangs()
		if began := b.probing.Swap(nil); hung {
			b.log.Warn("the disk has hung", "for", time.Since(*began).Round(time.Second))
		}
	}
}

// diskHangs is slow to say so, since a checkpoint can hold up a busy disk for a while.
func (b *board) diskHangs() bool {
	began := b.probing.Load()
	return began != nil && time.Since(*began) > 3*b.patience()
}
