package mirror

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// BenchmarkBesideRsync copies over TLS and verifies. rsync, which must be installed, copies between
// two local directories without encryption. Both end with the data on the disk.
func BenchmarkBesideRsync(b *testing.B) {
	for _, set := range []struct {
		name        string
		files, size int
	}{{"large", 4, 256 << 20}, {"small", 20_000, 4 << 10}} {
		b.Run(set.name, func(b *testing.B) {
			from := b.TempDir()
			for i := range set.files {
				dir := fmt.Sprint(from, "/", i/500)
				must(b, os.MkdirAll(dir, 0o755), patch(fmt.Sprint(dir, "/", i), 0, noise(uint64(i), set.size)))
			}
			timed := func(copyTo func(string)) time.Duration {
				to := b.TempDir() // kept until the end: ext4 is slow to reuse inodes
				settled(b, to)
				began := time.Now()
				copyTo(to)
				settled(b, to)
				return time.Since(began)
			}
			var ours, theirs time.Duration
			for b.Loop() {
				theirs += timed(func(to string) { must(b, exec.CommandContext(b.Context(), "rsync", "-aHAX", from+"/", to).Run()) })
				ours += timed(func(to string) { copyOverTLS(b, from, to) })
			}
			mib := float64(b.N*set.files*set.size) / (1 << 20)
			b.ReportMetric(mib/ours.Seconds(), "MiB/s")
			b.ReportMetric(mib/theirs.Seconds(), "rsync-MiB/s")
			b.ReportMetric(theirs.Seconds()/ours.Seconds(), "of-rsync")
		})
	}
}

func settled(b *testing.B, dir string) {
	f, err := os.Open(dir)
	must(b, err)
	must(b, unix.Syncfs(int(f.Fd())), f.Close())
}

func copyOverTLS(b *testing.B, from, to string) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if c, _, err := http.NewResponseController(w).Hijack(); err == nil {
			defer c.Close()
			_, _ = io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: mirror\r\n\r\n")
			_ = Serve(b.Context(), c, from, 1<<31)
		}
	}))
	defer s.Close()
	req, err := http.NewRequestWithContext(b.Context(), http.MethodGet, s.URL, http.NoBody)
	must(b, err)
	res, err := s.Client().Do(req)
	must(b, err)
	defer res.Body.Close()
	c, _ := res.Body.(io.ReadWriter)
	must(b, NewTarget(c, to, 1<<31, new(atomic.Int64)).Pass(b.Context(), false))
}
