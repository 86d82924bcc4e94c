package backup

import (
	"bytes"
	"context"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/dcos"
)

var (
	testRecoveryKey = crypt.RecoveryKey{1}
	testKey         = testRecoveryKey.ForFolder("db")
)

func newEncrypted(t testing.TB) (*Series, string) {
	dir := filepath.Join(t.TempDir(), "db")
	return seriesIn(directory(dir), testKey), dir
}

func bothFormats(t *testing.T, test func(*testing.T, *Series, string)) {
	t.Run("plain", func(t *testing.T) { s, dir := newSeries(t); test(t, s, dir) })
	t.Run("encrypted", func(t *testing.T) { s, dir := newEncrypted(t); test(t, s, dir) })
}

// seeded returns the same noise for the same seed.
func seeded(seed byte, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

// memory is a target without a disk.
type memory struct {
	mu    sync.Mutex
	files map[string][]byte
	room  int // bytes; 0 for no limit
}

func newMemory() *memory { return &memory{files: map[string][]byte{}} }

func (m *memory) clone() *memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	return &memory{files: maps.Clone(m.files)}
}

func (m *memory) usage(prefix string) (files, bytes int) {
	for key, data := range m.files {
		if strings.HasPrefix(key, prefix) {
			files, bytes = files+1, bytes+len(data)
		}
	}
	return files, bytes
}

func (m *memory) put(_ context.Context, key string, data []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, used := m.usage(""); m.room > 0 && used+len(data) > m.room {
		return explain(syscall.ENOSPC)
	}
	m.files[key] = slices.Clone(data)
	return nil
}

func (m *memory) get(_ context.Context, key string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if data, ok := m.files[key]; ok {
		return data, nil
	}
	return nil, dcos.ErrNotFound
}

func (m *memory) readAt(ctx context.Context, key string, p []byte, offset int64) (int, error) {
	data, err := m.get(ctx, key)
	return copy(p, data[min(int(offset), len(data)):]), err
}

func (m *memory) walk(_ context.Context, folder string, visit func(string, func() (int64, error)) error) (err error) {
	for key, data := range m.clone().files {
		if key, ok := strings.CutPrefix(key, folder+"/"); ok && err == nil {
			err = visit(key, func() (int64, error) { return int64(len(data)), nil })
		}
	}
	return err
}

func (m *memory) remove(_ context.Context, key string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.files, key)
	return nil
}

func (m *memory) flip(key string, at int) {
	m.files[key] = slices.Clone(m.files[key])
	m.files[key][at] ^= 1
}

// watched lets a function carry out, delay or refuse each request.
type watched struct {
	objects
	around func(op, key string, do func() error) error
}

func watch(in objects, around func(op, key string, do func() error) error) *Series {
	return seriesIn(watched{in, around}, testKey)
}

func (w watched) put(ctx context.Context, key string, data []byte) error {
	return w.around("put", key, func() error { return w.objects.put(ctx, key, data) })
}

func (w watched) remove(ctx context.Context, key string) error {
	return w.around("remove", key, func() error { return w.objects.remove(ctx, key) })
}

func (w watched) walk(ctx context.Context, folder string, visit func(string, func() (int64, error)) error) error {
	return w.around("list", folder, func() error { return w.objects.walk(ctx, folder, visit) })
}

func (w watched) get(ctx context.Context, key string) (data []byte, err error) {
	err = w.around("get", key, func() (err error) { data, err = w.objects.get(ctx, key); return err })
	return data, err
}

func (w watched) readAt(ctx context.Context, key string, p []byte, offset int64) (n int, err error) {
	err = w.around("get", key, func() (err error) { n, err = w.objects.readAt(ctx, key, p, offset); return err })
	return n, err
}

func writes(op string) bool { return op == "put" || op == "remove" }

func readOnly(t *testing.T, in objects) objects {
	return watched{in, func(op, key string, do func() error) error {
		if writes(op) {
			t.Errorf("%s %s", op, key)
		}
		return do()
	}}
}

func restores(t *testing.T, in objects, name string, want []byte) {
	t.Helper()
	if got, err := load(t.Context(), seriesIn(readOnly(t, in), testKey), name); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("backup %s has %d bytes that are not its %d: %v", name, len(got), len(want), err)
	}
}
