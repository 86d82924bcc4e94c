package restic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Backups returns the snapshots of all complete backups by their names, with nil for one that is
// unknown. likely has names to look for. It must fail while a backup is under way.
type Backups func(ctx context.Context, likely []string) (map[string]*Snapshot, error)

var errOvertaken = fmt.Errorf("%w: another task has changed the backups meanwhile, so room is freed after the next one", dcos.ErrConflict)

// probeFile is written and removed to learn whether the store allows that.
const probeFile = condemnedFolder + "/probe"

// collector is one run of Collect.
type collector struct {
	*Repo
	backups   Backups
	kept      map[string]*Snapshot
	snapshots map[string]*snapshotJSON // by their files
	needs     *Needs
}

// Collect removes what neither a backup nor a foreign snapshot needs, and mends index and snapshots.
// If backups have lost data, it returns ErrDamaged.
//
// It may stall anywhere, for any time, beside backups and other runs. It first writes a verdict on
// the packs, then checks that no backup and no other verdict has appeared, and only then removes
// them. Others first announce themselves and then read the verdicts. So one of two always sees the
// other. A verdict that has passed the check stays until its packs are gone, and names are never reused.
func (r *Repo) Collect(ctx context.Context, backups Backups) error {
	c := &collector{Repo: r, backups: backups, snapshots: map[string]*snapshotJSON{}, needs: r.Needs()}
	for _, step := range []func(context.Context) error{c.probe, c.survey, c.mark, c.needs.Index, c.repack, c.sweep} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return c.losses(ctx)
}

// probe keeps copies from piling up in a store that removes nothing.
func (c *collector) probe(ctx context.Context) error {
	if _, err := c.store.Get(ctx, probeFile); errors.Is(err, dcos.ErrNotFound) {
		_ = c.store.Put(ctx, probeFile, nil) // a full store needs the rest all the more
	}
	return c.store.Remove(ctx, probeFile)
}

// survey finds the backups, and removes the snapshots of those that are gone.
func (c *collector) survey(ctx context.Context) (err error) {
	var likely []string
	err = eachJSON(ctx, c.Repo, snapshotsFolder, func(file string, s *snapshotJSON) {
		if c.snapshots[file] = s; s != nil && s.backup() != "" {
			likely = append(likely, s.backup())
		}
	})
	if err = cmp.Or(err, c.CheckLocks(ctx, true)); err != nil {
		return err
	}
	if c.kept, err = c.backups(ctx, likely); err != nil {
		return err
	}
	needless := slices.Collect(maps.Keys(c.litter))
	for file, s := range c.snapshots {
		if s == nil || !c.keeps(s) {
			needless = append(needless, file)
			delete(c.snapshots, file)
		}
	}
	return each(ctx, requests, needless, c.store.Remove)
}

func (c *collector) keeps(s *snapshotJSON) bool {
	want, kept := c.kept[s.backup()]
	return s.backup() == "" || kept && (want == nil || want.Tree == s.Tree && want.Time.Equal(s.Time))
}

// mark finds what is needed. It puts a missing snapshot back only if its backup can be read, since
// restic does not work beside a broken one.
func (c *collector) mark(ctx context.Context) error {
	if _, err := c.refresh(ctx); err != nil {
		return err
	}
	for backup, s := range c.kept {
		if s == nil {
			continue
		}
		err := c.needs.Add(ctx, &Node{Subtree: s.Tree})
		if file, data := c.snapshotFile(backup, s); err == nil && c.snapshots[file] == nil {
			c.snapshots[file], err = &snapshotJSON{Snapshot: *s}, c.store.Put(ctx, file, data)
		}
		if errors.Is(err, ErrDamaged) {
			return fmt.Errorf("no room is freed until backup %s can be read, or you delete backups/%[1]s in its folder: %w", backup, err)
		} else if err != nil {
			return err
		}
	}
	for file, s := range c.snapshots {
		if err := c.needs.Add(ctx, &Node{Subtree: s.Tree}); err != nil {
			return fmt.Errorf("no room is freed until backup %s can be read or is removed: %w", cmp.Or(s.backup(), file), err)
		}
	}
	return nil
}

// doomed returns the packs that can go, and those that are trusted with their blobs.
func (c *collector) doomed() (doomed, heirs []*pack) {
	all := map[*pack]bool{}
	doomed = c.packsThat(func(p *pack) bool {
		its := map[*pack]bool{}
		for _, ref := range p.blobs {
			if h := c.blobs.at(ref).handle; c.needs.has(h) {
				best, state := c.best(h)
				if state != sound || c.packOf(best) == p {
					return false
				}
				its[c.packOf(best)] = true
			}
		}
		maps.Copy(all, its)
		return p.blobs != nil || c.needs.Lost == nil // what is lost may be behind a damaged header
	})
	return doomed, slices.Collect(maps.Keys(all))
}

func (c *collector) sweep(ctx context.Context) error {
	doomed, heirs := c.doomed()
	if err := cmp.Or(c.verifyAll(ctx, heirs), c.Condemn(ctx)); err != nil {
		return err
	}
	if err := c.sentence(ctx, doomed); err != nil {
		return err
	}
	for _, p := range doomed {
		p.gone = true
	}
	// restic takes it for damage if the index names a missing pack. Only a full store has to risk that.
	if err := c.reindex(ctx); err != nil && !errors.Is(err, dcos.ErrExhausted) {
		return err
	}
	if err := c.checkRestic(ctx); err != nil { // it reads no verdicts, only the index
		return err
	}
	if err := each(ctx, requests, doomed, func(ctx context.Context, p *pack) error { return c.store.Remove(ctx, p.name()) }); err != nil {
		return err
	}
	maps.DeleteFunc(c.verdicts, func(_ string, v verdict) bool {
		return slices.ContainsFunc(v.Packs, func(id ID) bool { return !c.byID[id].gone })
	})
	return cmp.Or(c.reindex(ctx), each(ctx, requests, slices.Collect(maps.Keys(c.verdicts)), c.store.Remove))
}

// sentence succeeds if packs may be removed, now or at any later time.
func (c *collector) sentence(ctx context.Context, doomed []*pack) error {
	if len(doomed) == 0 {
		return nil
	}
	v := verdict{Packs: idsOf(doomed)}
	name, err := c.putJSON(ctx, condemnedFolder, v)
	if err != nil {
		return err
	}
	c.verdicts[name] = v
	if err = c.checkAlone(ctx); err != nil {
		_ = c.store.Remove(ctx, name) // or else the next run copies what is needed of its packs
	}
	return err
}

func (c *collector) checkAlone(ctx context.Context) error {
	now, err := c.backups(ctx, nil)
	if err != nil {
		return err
	}
	for name, s := range now {
		if was, known := c.kept[name]; !known || s != nil && (was == nil || was.Tree != s.Tree) {
			return errOvertaken
		}
	}
	if err := cmp.Or(nothingNew(ctx, c.Repo, condemnedFolder, c.verdicts), c.checkRestic(ctx)); err != nil {
		return err
	}
	needed := c.needs.packs() // a run that has come and gone may have preferred other copies
	if err := c.listPacks(ctx); err != nil || !slices.ContainsFunc(needed, func(p *pack) bool { return p.gone }) {
		return err
	}
	return errOvertaken
}

func (c *collector) checkRestic(ctx context.Context) error {
	return cmp.Or(c.CheckLocks(ctx, true), nothingNew(ctx, c.Repo, snapshotsFolder, c.snapshots))
}

func nothingNew[T any](ctx context.Context, r *Repo, folder string, known map[string]T) error {
	files, err := r.list(ctx, folder)
	for _, f := range files {
		if _, ok := known[f.name]; !ok {
			return errOvertaken
		}
	}
	return err
}

// losses names the oldest backup that needs what is missing, or could not be copied from a damaged pack.
func (c *collector) losses(ctx context.Context) error {
	trust := func(ID) bool { return true }
	if err := c.needs.Verify(ctx, trust); !errors.Is(err, ErrDamaged) {
		return err
	}
	needs := c.Needs()
	for _, name := range slices.Sorted(maps.Keys(c.kept)) {
		if s := c.kept[name]; s != nil {
			if err := cmp.Or(needs.Add(ctx, &Node{Subtree: s.Tree}), needs.Verify(ctx, trust)); err != nil {
				return fmt.Errorf("backup %s: %w", name, err)
			}
		}
	}
	return nil
}
