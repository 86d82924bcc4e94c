package restic

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// files is a store in memory.
type files struct{ sync.Map }

func (f *files) Put(_ context.Context, name string, data []byte) error {
	f.Store(name, slices.Clone(data))
	return nil
}
func (f *files) Remove(_ context.Context, name string) error { f.Delete(name); return nil }

func (f *files) Get(_ context.Context, name string) ([]byte, error) {
	if data, ok := f.Load(name); ok {
		return data.([]byte), nil
	}
	return nil, dcos.ErrNotFound
}

func (f *files) ReadAt(ctx context.Context, name string, p []byte, offset int64) (int, error) {
	data, err := f.Get(ctx, name)
	return copy(p, data[min(int(offset), len(data)):]), err
}

func (f *files) List(_ context.Context, folder string) (map[string]int64, error) {
	sizes := map[string]int64{}
	for name, data := range f.Range {
		if strings.HasPrefix(name.(string), folder) {
			sizes[name.(string)] = int64(len(data.([]byte)))
		}
	}
	return sizes, nil
}

// credulous is a cipher that lets all bytes through to the decoders.
type credulous struct{}

func (credulous) Seal(dst []byte, nonce [16]byte, text []byte) []byte {
	return slices.Concat(dst, nonce[:], text, nonce[:])
}

func (credulous) Open(dst, sealed []byte) ([]byte, error) {
	if len(sealed) < overhead {
		return nil, io.ErrUnexpectedEOF
	}
	return append(dst, sealed[16:len(sealed)-16]...), nil
}

var testKey = Key{Cipher: credulous{}}

func written(t *testing.T, in *files, save func(*Writer) error) *Repo {
	r, err := Open(t.Context(), in, testKey)
	if err == nil {
		_, err = r.Write(t.Context(), save)
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func FuzzNoRepositoryLeadsAReaderAstray(f *testing.F) {
	b := blob{handle: handle{id: hash([]byte("x"))}, length: 1 + overhead}
	pack := append(testKey.Encrypt(testKey.Encrypt(nil, []byte("x")), b.appendEntry(nil)), entrySize+overhead, 0, 0, 0)
	for _, name := range []string{"f", "..", `a\\x2f..\\x2f..`} {
		tree := fmt.Appendf(nil, `{"nodes":[{"name":"%s","type":"file","content":["%s"]}]}`, name, b.id)
		f.Add(tree, pack, []byte(`{"packs":["`+ID{}.String()+`"]}`))
		f.Add(tree, pack, fmt.Appendf(nil, `{"packs":[{"id":"%s","blobs":[{"id":"%s","length":33}]}]}`, ID{}, b.id))
	}
	f.Fuzz(func(t *testing.T, tree, pack, text []byte) {
		in, top := &files{}, &Node{Type: Dir, Subtree: hash(tree)}
		in.Store("data/00/"+ID{}.String(), pack)
		for _, folder := range []string{indexFolder, snapshotsFolder, locksFolder, condemnedFolder} {
			in.Store(nameOf(folder, text), testKey.Encrypt(nil, text))
		}
		r := written(t, in, func(w *Writer) error { _, err := w.save(handle{top.Subtree, true}, tree); return err })
		err := r.Read(t.Context(), top, func(path string, _ *Node) error {
			if !filepath.IsLocal(path) {
				t.Errorf("got %q", path)
			}
			return nil
		}, io.Discard)
		if err != nil && !errors.Is(err, ErrDamaged) {
			t.Error(err)
		}
		_ = r.Scrub(t.Context(), time.Time{}, time.Time{})
		_ = r.Collect(t.Context(), func(context.Context, []string) (map[string]*Snapshot, error) {
			return map[string]*Snapshot{"1": {Tree: top.Subtree}}, nil
		})
	})
}

func TestPiecesGrowWithTheOffsetAndComeBack(t *testing.T) {
	data := make([]byte, 12<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data[700_000:])
	for offset, want := range map[int64]int{0: 122, mediumFrom - 6<<20: 74, mediumFrom: 31, largeFrom: 9} {
		n := &Node{Type: File}
		r := written(t, &files{}, func(w *Writer) error {
			pieces, err := w.SaveSection(iotest.HalfReader(bytes.NewReader(data)), offset)
			n.Content, n.Size = w.Content(pieces)
			return err
		})
		var got bytes.Buffer
		err := r.Read(t.Context(), n, func(string, *Node) error { return nil }, &got)
		if pieces := len(n.Content); err != nil || !bytes.Equal(got.Bytes(), data) || pieces < want*3/4 || pieces > want*5/4 {
			t.Errorf("at %d: %d bytes in %d pieces, want about %d: %v", offset, got.Len(), pieces, want, err)
		}
	}
}

func TestEachPackIsScrubbedOnceInAPeriod(t *testing.T) {
	const packs, day = 3000, 24 * time.Hour
	turns, start := map[int]int{}, time.Unix(1_800_000_000, 0)
	for at := start; at.Sub(start) < scrubEvery; at = at.Add(day) {
		before := len(turns)
		for i := range packs {
			if due(hash(fmt.Append(nil, i)), at, at.Add(day)) {
				turns[i]++
			}
		}
		if n := len(turns) - before; n > packs/20 {
			t.Errorf("%d are read on one day", n)
		}
	}
	if most := slices.Max(slices.Collect(maps.Values(turns))); len(turns) != packs || most != 1 {
		t.Errorf("%d are read, up to %d times", len(turns), most)
	}
}

func TestAReusedBufferDoesNotStandInForWhatAPackHasLost(t *testing.T) {
	in := &files{}
	r := written(t, in, func(w *Writer) error { _, err := w.save(handle{id: hash([]byte("x"))}, []byte("x")); return err })
	b, p := r.locate(handle{id: hash([]byte("x"))})
	sealed := make([]byte, b.length)
	if err := r.readAt(t.Context(), p, sealed, 0); err != nil {
		t.Fatal(err)
	}
	in.Store(p.name(), slices.Clone(sealed[:4]))
	err := r.readAt(t.Context(), p, sealed, 0)
	if _, ok := r.open(nil, &b, sealed); ok || !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v, and the blob is taken for intact: %v", err, ok)
	}
}
