package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// contents returns the files of each backup, complete or not.
func (s *Series) contents(ctx context.Context) (map[string][]string, error) {
	keys, err := s.objects.list(ctx, backupsFolder)
	all := map[string][]string{}
	for _, key := range keys {
		if name, file, ok := strings.Cut(key, "/"); ok && validName().MatchString(name) {
			all[name] = append(all[name], file)
		}
	}
	return all, err
}

// Prune removes the backups before oldest that are not Spared, and the logs that only they need. It
// removes nothing unless a backup stays whose manifest can be read.
func (s *Series) Prune(ctx context.Context, oldest string) error {
	all, err := s.contents(ctx)
	if err != nil {
		return err
	}
	spared, err := s.Spared(ctx)
	if err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(all))
	first, _ := slices.BinarySearch(names, oldest)
	var needs []string
	var good bool
	var unreadable error
	for _, name := range slices.Concat(names[first:], spared) {
		if !slices.Contains(all[name], manifestFile) {
			continue
		}
		r, err := s.Restore(ctx, name)
		if err != nil {
			unreadable = err
			continue
		}
		good = good || name >= oldest
		for _, p := range r.Parts {
			if p.LogsFrom != "" {
				needs = append(needs, p.LogsFrom)
			}
		}
	}
	if !good {
		return fmt.Errorf("%w: no backup from %s on can be read, so the older ones stay", dcos.ErrConflict, oldest)
	}
	for _, name := range slices.DeleteFunc(names[:first], func(name string) bool { return slices.Contains(spared, name) }) {
		if err := s.discard(ctx, name, all[name]); err != nil {
			return fmt.Errorf("remove backup %s: %w", name, err)
		}
	}
	if unreadable != nil || len(needs) == 0 { // nobody knows which logs are needed
		return unreadable
	}
	return s.pruneLogs(ctx, slices.Min(needs))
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

// pruneLogs removes the logs before first. Names of another length are of another kind, and stay,
// except that NAME.ENDING goes with NAME.
func (s *Series) pruneLogs(ctx context.Context, first string) error {
	keys, err := s.objects.list(ctx, logsFolder)
	if err != nil {
		return err
	}
	for _, key := range keys {
		name, _, _ := strings.Cut(key, "~")
		if stem, _, _ := strings.Cut(name, "."); len(stem) == len(first) && stem < first {
			if err := s.objects.remove(ctx, logsFolder+"/"+key); err != nil {
				return fmt.Errorf("remove log %s: %w", name, err)
			}
		}
	}
	return nil
}
