package backup

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// kindVolumes is the kind of an app's backups, whose parts are its volumes.
	kindVolumes = "volumes"
	// spareLogsFor bounds how long a backup that needs logs is spared, since all later logs stay with it.
	spareLogsFor = 30 * 24 * time.Hour
	// slight is a loss of bytes that means nothing, however small the backup.
	slight = 1 << 10
)

// replaces reports whether a backup makes an earlier one needless. One that may be torn does not
// replace a sound one, nor does one that has lost all or most of its data.
func (m *Manifest) replaces(old *Manifest) bool {
	if slices.ContainsFunc(old.Parts, func(p Part) bool { return p.LogsFrom != "" }) && m.began().Sub(old.began()) > spareLogsFor {
		return true
	}
	if m.Changed() && !old.Changed() || shrunk(old.Bytes(), m.Bytes()) {
		return false
	}
	return m.Kind != kindVolumes || !slices.ContainsFunc(old.Parts, func(was Part) bool { // a package may name its parts anew each time
		i := slices.IndexFunc(m.Parts, func(p Part) bool { return p.Name == was.Name })
		return !was.Empty && (i < 0 || m.Parts[i].Empty || shrunk(was.Bytes, m.Parts[i].Bytes))
	})
}

func shrunk(was, is int64) bool { return is < was/2 && was-is > slight }

func (m *Manifest) began() time.Time {
	at, _ := time.Parse("20060102T150405Z", m.Name) // other names have no age
	return at
}

// Spared returns the backups, the newest first, that have later ones of which none replaces them.
// Prune keeps them.
func (s *Series) Spared(ctx context.Context) (spared []string, _ error) {
	names, err := s.Complete(ctx)
	var later []*Manifest
	for _, name := range slices.Backward(names) {
		r, err := s.Restore(ctx, name)
		if errors.Is(err, dcos.ErrInvalid) || errors.Is(err, dcos.ErrNotFound) { // it restores nothing
			continue
		} else if err != nil {
			return nil, err
		}
		if len(later) > 0 && !slices.ContainsFunc(later, func(m *Manifest) bool { return m.replaces(&r.Manifest) }) {
			spared = append(spared, name)
		}
		r.Packs = nil
		for i := range r.Parts {
			r.Parts[i].Chunks = nil // most of its memory
		}
		later = append(later, &r.Manifest)
	}
	return spared, err
}

// Complete returns the names of the backups that have a manifest, sorted.
func (s *Series) Complete(ctx context.Context) ([]string, error) {
	all, err := s.contents(ctx)
	maps.DeleteFunc(all, func(_ string, files []string) bool { return !slices.Contains(files, manifestFile) })
	return slices.Sorted(maps.Keys(all)), err
}

// newest returns the last complete backup of the last era before one, or known if there is no later
// backup. Names give the order only within an era.
func (s *Series) newest(ctx context.Context, known string, before uint64) (string, error) {
	if before == 0 {
		return known, nil
	}
	names, err := s.Complete(ctx)
	from, _ := slices.BinarySearch(names, known)
	var era uint64
	for _, name := range names[from:] {
		switch r, err := s.Restore(ctx, name); {
		case errors.Is(err, dcos.ErrNotFound): // pruned meanwhile
		case errors.Is(err, dcos.ErrInvalid): // if it is the last, the restore fails and says why
			known = name
		case err != nil:
			return "", err
		case era <= r.Era && r.Era < before:
			known, era = name, r.Era
		}
	}
	return known, err
}
