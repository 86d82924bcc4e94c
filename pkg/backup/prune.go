package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// contents returns the files of each backup, complete or not.
func (s *Series) contents(ctx context.Context) (map[string][]string, error) {
	keys, err := list(ctx, s.objects, backupsFolder)
	all := map[string][]string{}
	for _, key := range keys {
		if name, file, ok := strings.Cut(key, "/"); ok && validName().MatchString(name) {
			all[name] = append(all[name], file)
		}
	}
	return all, err
}

// Prune removes the backups before oldest that are neither Spared nor named by also, and what only
// they need. The named ones keep only their own logs. It removes nothing unless a backup from
// oldest on has a manifest that can be read. The error may wrap ErrUndeletable.
func (s *Series) Prune(ctx context.Context, oldest string, also ...string) error {
	if err := s.checkKey(ctx); err != nil {
		return err
	}
	all, err := s.contents(ctx)
	if err != nil {
		return err
	}
	spared, err := s.Spared(ctx)
	if err != nil {
		return err
	}
	var needless []string
	var newest string
	var unreadable error
	needs := map[string][]Part{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		whole := name >= oldest || slices.Contains(spared, name)
		if !whole && !slices.Contains(also, name) {
			needless = append(needless, name)
		} else if !slices.Contains(all[name], manifestFile) {
			continue
		} else if r, err := s.Restore(ctx, name); errors.Is(err, dcos.ErrUnavailable) {
			return err
		} else if err != nil {
			unreadable = err
		} else {
			newest, needs[name] = name, r.logRanges(whole)
		}
	}
	if newest == "" || newest < oldest {
		return fmt.Errorf("%w: no backup from %s on can be read, so the older ones stay", dcos.ErrConflict, oldest)
	}
	for _, name := range needless {
		if err := s.discard(ctx, name, all[name]); err != nil {
			return fmt.Errorf("remove backup %s: %w", name, err)
		}
		delete(all, name)
	}
	if _, err = s.abandon(ctx, all, newest); err == nil && unreadable == nil { // or else nobody knows which logs are needed
		err = s.pruneLogs(ctx, needs, all)
	}
	if err == nil && s.sealed != nil {
		err = s.collect(ctx)
	}
	return cmp.Or(unreadable, err)
}

// logRanges returns which logs the parts need, with all later ones if whole.
func (m *Manifest) logRanges(whole bool) (ranges []Part) {
	for _, p := range m.Parts {
		if whole {
			p.LogsTo = ""
		}
		if p.LogsFrom != "" {
			ranges = append(ranges, Part{LogsFrom: p.LogsFrom, LogsTo: p.LogsTo})
		}
	}
	return ranges
}

// abandon removes the backups before one that were never completed, and reports whether it has removed any.
func (s *Series) abandon(ctx context.Context, all map[string][]string, before string) (some bool, failure error) {
	for old, files := range all {
		if old >= before || slices.Contains(files, manifestFile) {
			continue
		}
		if _, err := s.objects.get(ctx, keyOf(old, manifestFile)); errors.Is(err, dcos.ErrNotFound) { // lists may lag
			err = s.discard(ctx, old, files)
			some, failure = some || err == nil, cmp.Or(failure, err)
		}
	}
	return some, failure
}

// discard removes a backup. Its manifest goes first, so that half of it never passes for all.
func (s *Series) discard(ctx context.Context, name string, files []string) error {
	files = slices.DeleteFunc(files, func(f string) bool { return f == manifestFile || f == begunFile })
	for _, file := range slices.Concat([]string{manifestFile}, files, []string{begunFile}) {
		if err := s.objects.remove(ctx, keyOf(name, file)); err != nil {
			return err
		}
	}
	return nil
}

// pruneLogs removes the logs that no backup needs. First it marks the backups that this leaves alone.
func (s *Series) pruneLogs(ctx context.Context, needs map[string][]Part, files map[string][]string) error {
	ranges := slices.Concat(slices.Collect(maps.Values(needs))...)
	if len(ranges) == 0 {
		return nil
	}
	keys, err := list(ctx, s.objects, logsFolder)
	keys = slices.DeleteFunc(keys, func(key string) bool {
		log, _, _ := strings.Cut(key, "~")
		return slices.ContainsFunc(ranges, func(p Part) bool { return p.needs(log) })
	})
	if err != nil || len(keys) == 0 {
		return err
	}
	for name, own := range needs {
		if len(own) > 0 && own[0].LogsFrom < keys[len(keys)-1] && !slices.Contains(files[name], aloneFile) {
			if err := s.objects.put(ctx, keyOf(name, aloneFile), nil); err != nil {
				return err
			}
		}
	}
	for _, key := range keys {
		if err := s.objects.remove(ctx, logsFolder+"/"+key); err != nil {
			return fmt.Errorf("remove log %s: %w", key, err)
		}
	}
	return nil
}
