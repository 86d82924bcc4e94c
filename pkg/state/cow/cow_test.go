package cow

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"pgregory.net/rapid"
)

// pair is both maps and a set with the same keys, and their expected contents.
type pair struct {
	m    Numbered[uint32, int]
	t    Map[string, int]
	s    Set[int]
	want map[int]int
}

func (p *pair) check(t *rapid.T) {
	got, keys := map[int]int{}, []int(nil)
	p.m.Scan(func(k uint32, v int) bool { got[int(k)] = v; return true })
	byText := map[int]int{}
	p.t.Scan(func(k string, v int) bool { byText[int(k[0])] = v; return true })
	if !maps.Equal(byText, p.want) {
		t.Fatalf("map of strings %v, want %v", byText, p.want)
	}
	p.s.Scan(func(k int) bool { keys = append(keys, k); return true })
	if want := slices.Sorted(maps.Keys(p.want)); !maps.Equal(got, p.want) || !slices.Equal(keys, want) || p.m.Len() != len(want) || p.s.Len() != len(want) {
		t.Fatalf("map %v and set %v, want %v", got, keys, p.want)
	}
}

func TestCopiesStayAsTheyAreWhateverHappensToTheOthers(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		all := []*pair{{s: NewSet(cmp.Less[int]), want: map[int]int{}}}
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) {
				for _, p := range all {
					p.check(t)
				}
			},
			"copy": func(t *rapid.T) {
				p := rapid.SampledFrom(all).Draw(t, "of")
				all = append(all, &pair{m: p.m.Copy(), t: p.t.Copy(), s: p.s.Copy(), want: maps.Clone(p.want)})
			},
			"set": func(t *rapid.T) {
				p, k, v := rapid.SampledFrom(all).Draw(t, "in"), rapid.IntRange(0, 99).Draw(t, "key"), rapid.Int().Draw(t, "value")
				old, had := p.m.Set(uint32(k), v)
				p.t.Set(string(rune(k)), v)
				p.s.Set(k)
				if was, is := p.want[k]; old != was || had != is {
					t.Fatalf("%d was %d, %v, want %d, %v", k, old, had, was, is)
				}
				p.want[k] = v
			},
			"delete": func(t *rapid.T) {
				p, k := rapid.SampledFrom(all).Draw(t, "in"), rapid.IntRange(0, 99).Draw(t, "key")
				old, had := p.m.Delete(uint32(k))
				p.t.Delete(string(rune(k)))
				_, also := p.s.Delete(k)
				if was, is := p.want[k]; old != was || had != is || also != is {
					t.Fatalf("%d was %d, %v, %v, want %d, %v", k, old, had, also, was, is)
				}
				delete(p.want, k)
			},
		})
	})
}

// Several requests may copy the same view at once. Only the race detector can
// tell whether that is safe.
func TestManyMayGoOnFromOneCopy(t *testing.T) {
	t.Parallel()
	var m Numbered[uint32, int]
	s := NewSet(cmp.Less[int])
	for i := range 1000 {
		m.Set(uint32(i), i)
		s.Set(i)
	}
	view, items := m.Copy(), s.Copy()
	var work sync.WaitGroup
	for range 4 {
		work.Go(func() {
			mine, own := view, items
			next, more := mine.Copy(), own.Copy()
			for i := range 1000 {
				next.Set(uint32(i), -i)
				more.Delete(i)
			}
			if v, _ := view.Get(7); v != 7 || items.Len() != 1000 {
				t.Errorf("key 7 is %d and there are %d items, want 7 and 1000", v, items.Len())
			}
		})
	}
	work.Wait()
}

// The trees have three levels here, and their inner nodes compare the first bytes of keys apart.
func TestLargeCopiesKeepKeysThatBeginAlike(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	key := func() (k string) {
		for range r.IntN(8) {
			k += []string{"\x00", "\xff", "/", "a", "b", "/shop/w"}[r.IntN(6)]
		}
		return k
	}
	var m Map[string, int]
	want := map[string]int{}
	check := func(m Map[string, int], want map[string]int) {
		keys, from := slices.Sorted(maps.Keys(want)), key()
		at, _ := slices.BinarySearch(keys, from)
		var got []string
		m.Ascend(from, func(k string, _ int) bool { got = append(got, k); return true })
		if !slices.Equal(got, keys[at:]) || m.Len() != len(keys) {
			t.Errorf("%d of %d keys from %q, want %d of %d", len(got), m.Len(), from, len(keys[at:]), len(keys))
		}
		for k, v := range want {
			if got, ok := m.Get(k); !ok || got != v {
				t.Fatalf("%q is %d, %v, want %d", k, got, ok, v)
			}
		}
	}
	for range 30_000 {
		want[key()] = 0
	}
	for _, k := range slices.Sorted(maps.Keys(want)) {
		m.Load(k, 0)
	}
	for i := range 50_000 {
		switch k := key(); i % 3 {
		case 0:
			m.Load(k, i)
			want[k] = i
		default:
			m.Delete(k)
			delete(want, k)
		}
		if i%10_000 == 0 {
			defer check(m.Copy(), maps.Clone(want))
		}
	}
}
