package restic

import (
	"context"
	"hash/maphash"
	"path"
	"slices"
	"strings"
	"sync"
)

// Repo is a repository as one operation sees it. Its methods are called one at a time, except for
// those of Writer.
type Repo struct {
	store Store
	key   Key

	mu       sync.Mutex
	blobs    table
	packs    []*pack // the first holds what a Writer has yet to pack
	byID     map[ID]*pack
	indexes  []*indexFile
	verdicts map[string]verdict // by their files
	litter   map[string]bool    // files that were never finished

	refreshing sync.Mutex
	changes    int // that refresh has found

	cache  map[*pack][]byte // of packs with trees
	cached int              // bytes
}

// verdict is a file in condemnedFolder.
type verdict struct {
	Packs   []ID `json:"packs"`
	Damaged bool `json:"damaged,omitempty"`
}

// Open reads the index of a repository, which need not exist. A backup must have announced itself
// to Collect before it calls this.
func Open(ctx context.Context, store Store, key Key) (*Repo, error) {
	r := &Repo{
		store: store, key: key, blobs: table{buckets: make([]Ref, 64), seed: maphash.MakeSeed()}, packs: []*pack{{own: true}},
		byID: map[ID]*pack{}, verdicts: map[string]verdict{}, litter: map[string]bool{}, cache: map[*pack][]byte{},
	}
	// Verdicts go after their packs, and indexes come after theirs, so the packs are listed last.
	if err := eachJSON(ctx, r, condemnedFolder, r.addVerdict); err != nil {
		return nil, err
	}
	if err := eachJSON(ctx, r, indexFolder, r.addIndex); err != nil {
		return nil, err
	}
	return r, r.listPacks(ctx)
}

func (r *Repo) addVerdict(name string, v *verdict) {
	if v == nil {
		v = &verdict{}
	}
	r.verdicts[name] = *v
	for _, id := range v.Packs {
		p := r.pack(id)
		p.condemned, p.damaged = true, p.damaged || v.Damaged
	}
}

type file struct {
	name string
	id   ID
	size int64
}

func (r *Repo) list(ctx context.Context, folder string) (files []file, _ error) {
	sizes, err := r.store.List(ctx, folder)
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, size := range sizes {
		f := file{name: name, size: size}
		switch stem, _, unfinished := strings.Cut(path.Base(name), "~"); {
		case f.id.UnmarshalText([]byte(stem)) != nil:
		case unfinished:
			r.litter[name] = true
		default:
			files = append(files, f)
		}
	}
	return files, err
}

func (r *Repo) listPacks(ctx context.Context) error {
	files, err := r.list(ctx, dataFolder)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.packs {
		p.gone = !p.own
	}
	for _, f := range files {
		if p := r.pack(f.id); p.blobs == nil {
			p.gone, p.size = false, f.size
		} else {
			p.gone, p.damaged = false, p.damaged || p.size != f.size
		}
	}
	return nil
}

// refresh learns from their headers about the packs that the index lacks, because it is damaged or
// Collect has run meanwhile. It returns a number that grows when it has found some.
func (r *Repo) refresh(ctx context.Context) (int, error) {
	r.refreshing.Lock()
	defer r.refreshing.Unlock()
	if err := r.listPacks(ctx); err != nil {
		return 0, err
	}
	unknown := r.packsThat(func(p *pack) bool { return p.blobs == nil && !p.headless && !p.own })
	r.changes += len(unknown)
	return r.changes, each(ctx, 2*requests, unknown, func(ctx context.Context, p *pack) error {
		blobs, err := r.readHeader(ctx, p)
		if err != nil && !unreadable(err) {
			return err
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		p.headless = !r.fill(p, blobs)
		return nil
	})
}

// packsThat selects among the packs that exist.
func (r *Repo) packsThat(are func(*pack) bool) []*pack {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.packs[1:]), func(p *pack) bool { return p.gone || !are(p) })
}

func (r *Repo) pack(id ID) *pack {
	if r.byID[id] == nil {
		r.byID[id] = r.newPack()
		r.byID[id].id = id
	}
	return r.byID[id]
}

func (r *Repo) newPack() *pack {
	r.packs = append(r.packs, &pack{number: uint32(len(r.packs))})
	return r.packs[len(r.packs)-1]
}

// distrust notes a damaged pack for Condemn.
func (r *Repo) distrust(p *pack) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p.damaged = true
}

func (r *Repo) packOf(ref Ref) *pack { return r.packs[r.blobs.at(ref).pack] }

// best returns the most reliable copy of a blob.
func (r *Repo) best(h handle) (best Ref, its state) {
	its = gone
	for ref := range r.blobs.copies(h) {
		if s := r.packOf(ref).state(); s <= its {
			best, its = ref, s
		}
	}
	return best, its
}
