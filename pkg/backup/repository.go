package backup

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/backup/restic"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// logsNode is the directory in a snapshot with the logs that its parts need. No part has that name.
const logsNode = ".logs"

// store is objects for package restic.
type store struct{ objects }

// Put implements restic.Store.
func (s store) Put(ctx context.Context, name string, data []byte) error {
	return s.put(ctx, name, data)
}

// Get implements restic.Store.
func (s store) Get(ctx context.Context, name string) ([]byte, error) { return s.get(ctx, name) }

// ReadAt implements restic.Store.
func (s store) ReadAt(ctx context.Context, name string, p []byte, offset int64) (int, error) {
	return s.readAt(ctx, name, p, offset)
}

// Remove implements restic.Store.
func (s store) Remove(ctx context.Context, name string) error { return s.remove(ctx, name) }

// List implements restic.Store.
func (s store) List(ctx context.Context, folder string) (map[string]int64, error) {
	sizes := map[string]int64{}
	return sizes, s.walk(ctx, folder, func(key string, size func() (int64, error)) error {
		n, err := size()
		if err == nil {
			sizes[folder+"/"+key] = n
		}
		return err
	})
}

func (s *Series) repo(ctx context.Context) (*restic.Repo, error) {
	return restic.Open(ctx, store{s.sealed.objects}, s.sealed.key)
}

// repoAndLast also returns the newest backup that can be read, which is empty if there is none.
func (s *Series) repoAndLast(ctx context.Context) (*restic.Repo, *Manifest, error) {
	repo, err := s.repo(ctx)
	if err != nil {
		return nil, nil, err
	}
	names, err := s.complete(ctx)
	for _, name := range slices.Backward(names) {
		if r, err := s.Restore(ctx, name); err == nil {
			return repo, &r.Manifest, nil
		} else if !errors.Is(err, dcos.ErrInvalid) && !errors.Is(err, dcos.ErrNotFound) {
			return nil, nil, err
		}
	}
	return repo, &Manifest{Snapshot: &restic.Snapshot{}}, err
}

func timeOf(backup string) time.Time {
	return cmp.Or((&Manifest{Name: backup}).began(), time.Now().UTC())
}

// prepare sees to it that a new backup has room, and builds on nothing that is damaged.
func (s *Series) prepare(ctx context.Context, name string, abandoned bool) error {
	if abandoned {
		s.warn("remove what a failed backup has left", s.collect(ctx))
	}
	repo, last, err := s.repoAndLast(ctx)
	if err != nil {
		return err
	}
	if err := repo.CheckLocks(ctx, false); err != nil {
		return err
	}
	if needs := repo.Needs(); repo.Unindexed() {
		s.warn("mend the index", cmp.Or(needs.Add(ctx, &restic.Node{Subtree: last.Snapshot.Tree}), needs.Index(ctx)))
	}
	s.warn("check earlier backups", repo.Scrub(ctx, last.Snapshot.Time, timeOf(name)))
	return repo.Condemn(ctx)
}

func (s *Series) putStream(ctx context.Context, p *Part, write func(io.Writer) error) error {
	repo, err := s.repo(ctx)
	if err != nil {
		return err
	}
	p.Added, err = repo.Write(ctx, func(w *restic.Writer) error {
		n, err := saveStream(w, p.Name, time.Now().UTC(), write)
		if err == nil {
			p.Root, err = saveNodes(w, n)
		}
		return err
	})
	return err
}

func saveStream(w *restic.Writer, name string, at time.Time, write func(io.Writer) error) (*restic.Node, error) {
	pieces, err := w.SaveStream(write)
	if err != nil {
		return nil, err
	}
	n := &restic.Node{Name: name, Type: restic.File, Mode: 0o600, ModTime: at}
	n.Content, n.Size = w.Content(pieces)
	return n, nil
}

func saveNodes(w *restic.Writer, nodes ...*restic.Node) (restic.ID, error) {
	slices.SortFunc(nodes, func(a, b *restic.Node) int { return strings.Compare(a.Name, b.Name) })
	return w.SaveTree(len(nodes), func(i int) (*restic.Node, error) { return nodes[i], nil })
}

func findNode(ctx context.Context, repo *restic.Repo, tree restic.ID, part string) (found *restic.Node, _ error) {
	err := repo.Nodes(ctx, tree, func(n *restic.Node) error {
		if n.Name == part {
			found = n
		}
		return nil
	})
	if err == nil && found == nil {
		err = restic.Damaged("part "+part, "is missing")
	}
	return found, err
}

// snapshot joins the parts, and reads back the packs that the last backup did not need.
func (r *Restore) snapshot(ctx context.Context) error {
	repo, last, err := r.Series.repoAndLast(ctx)
	if err != nil {
		return err
	}
	known := map[restic.ID]bool{}
	for _, id := range last.Packs {
		known[id] = true
	}
	r.Snapshot = &restic.Snapshot{Time: timeOf(r.Name), Host: r.Series.sealed.own().Folder}
	needs, err := r.join(ctx, repo)
	if err == nil {
		err = needs.Verify(ctx, func(id restic.ID) bool { return known[id] })
	}
	if err := cmp.Or(err, repo.Condemn(ctx), repo.CheckLocks(ctx, false)); err != nil {
		return err
	}
	if err := needs.Index(ctx); err != nil {
		return err
	}
	r.Packs = needs.Packs()
	return repo.PutSnapshot(ctx, r.Name, r.Snapshot)
}

// join saves the top tree, measures the parts, and returns all that they need.
func (r *Restore) join(ctx context.Context, repo *restic.Repo) (*restic.Needs, error) {
	var nodes []*restic.Node
	all := repo.Needs()
	for i, p := range r.Parts {
		n, err := findNode(ctx, repo, p.Root, p.Name)
		if err != nil {
			return nil, err
		}
		own := repo.Needs()
		if err := cmp.Or(own.Add(ctx, n), r.Series.verifyLogs(ctx, p.LogsFrom)); err != nil {
			return nil, err
		}
		all.Join(own)
		nodes, r.Parts[i].Bytes = append(nodes, n), own.Bytes
	}
	_, err := repo.Write(ctx, func(w *restic.Writer) (err error) {
		if len(r.logRanges(false)) > 0 {
			logs := &restic.Node{Name: logsNode, Type: restic.Dir, Mode: fs.ModeDir | 0o700, ModTime: r.Snapshot.Time}
			if logs.Subtree, err = r.saveLogs(ctx, w); err != nil {
				return err
			}
			nodes = append(nodes, logs)
		}
		r.Snapshot.Tree, err = saveNodes(w, nodes...)
		return err
	})
	if err != nil {
		return nil, err
	}
	return all, all.Add(ctx, &restic.Node{Subtree: r.Snapshot.Tree})
}

// saveLogs copies logs to where restic can read them.
func (r *Restore) saveLogs(ctx context.Context, w *restic.Writer) (restic.ID, error) {
	names, err := r.Series.Logs(ctx)
	if err != nil {
		return restic.ID{}, err
	}
	names = slices.DeleteFunc(names, func(log string) bool {
		return !validName().MatchString(log) || !slices.ContainsFunc(r.Parts, func(p Part) bool { return p.needs(log) })
	})
	return w.SaveTree(len(names), func(i int) (*restic.Node, error) {
		data, err := r.Series.GetLog(ctx, names[i])
		if errors.Is(err, dcos.ErrInvalid) { // an old one of another kind, or verifyLogs would have failed
			r.Series.warn("copy the logs for restic", err)
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		return saveStream(w, names[i], r.Snapshot.Time, func(w io.Writer) error { _, err := w.Write(data); return err })
	})
}

// verifyPacks reads each pack once for all backups of the series.
func (r *Restore) verifyPacks(ctx context.Context) error {
	repo, err := r.Series.repo(ctx)
	if err != nil {
		return err
	}
	needs := repo.Needs()
	if err := needs.Add(ctx, &restic.Node{Subtree: r.Snapshot.Tree}); err != nil {
		return err
	}
	if err := needs.Verify(ctx, func(id restic.ID) bool { _, ok := r.Series.verified.Load(id); return ok }); err != nil {
		return err
	}
	for _, id := range needs.Packs() {
		r.Series.verified.Store(id, true)
	}
	return nil
}

func (r *Restore) readNodes(ctx context.Context, part string, visit func(string, *restic.Node) error, w io.Writer) error {
	repo, err := r.Series.repo(ctx)
	if err != nil {
		return err
	}
	top, err := findNode(ctx, repo, r.Snapshot.Tree, part)
	if err != nil {
		return err
	}
	return repo.Read(ctx, top, visit, w)
}

func (r *Restore) readTree(ctx context.Context, part string, to archive) error {
	content := &struct{ io.Writer }{}
	linked := map[[2]uint64]string{} // the first name of each file that has several
	return r.readNodes(ctx, part, func(name string, n *restic.Node) error {
		h, id := headerOf(name, n), [2]uint64{n.Device, n.Inode}
		switch content.Writer = to; {
		case n.Links < 2 || n.Type != restic.File:
		case linked[id] == "":
			linked[id] = name
		default:
			h.Typeflag, h.Linkname, h.Size, content.Writer = tar.TypeLink, linked[id], 0, io.Discard
		}
		return to.WriteHeader(h)
	}, content)
}

func headerOf(name string, n *restic.Node) *tar.Header {
	h := &tar.Header{Name: name, Typeflag: tar.TypeReg, Mode: int64(unixMode(n.Mode)), Uid: int(n.UID), Gid: int(n.GID), ModTime: n.ModTime, Format: tar.FormatPAX}
	switch n.Type {
	case restic.Dir:
		h.Typeflag = tar.TypeDir
	case restic.Symlink:
		h.Typeflag, h.Linkname = tar.TypeSymlink, n.Target
	default:
		h.Size = n.Size
	}
	h.PAXRecords = map[string]string{}
	for _, a := range n.Attributes {
		h.PAXRecords[attributePrefix+url.QueryEscape(a.Name)] = string(a.Value)
	}
	return h
}

// specialModes are the bits from 0o1000 up.
var specialModes = [...]fs.FileMode{fs.ModeSticky, fs.ModeSetgid, fs.ModeSetuid}

func unixMode(m fs.FileMode) uint32 {
	mode := uint32(m.Perm())
	for i, bit := range specialModes {
		if m&bit != 0 {
			mode |= 0o1000 << i
		}
	}
	return mode
}

// collect frees the room of the backups that are gone.
func (s *Series) collect(ctx context.Context) error {
	repo, err := s.repo(ctx)
	if err != nil {
		return err
	}
	return repo.Collect(ctx, s.snapshots)
}

// snapshots implements restic.Backups.
func (s *Series) snapshots(ctx context.Context, likely []string) (map[string]*restic.Snapshot, error) {
	all, err := s.contents(ctx)
	if err != nil {
		return nil, err
	}
	names := slices.AppendSeq(likely, maps.Keys(all)) // lists may lag
	slices.Sort(names)
	kept := map[string]*restic.Snapshot{}
	for _, name := range slices.Compact(names) {
		switch r, err := s.Restore(ctx, name); {
		case err == nil:
			kept[name] = r.Snapshot
		case errors.Is(err, restic.ErrDamaged):
			kept[name] = nil
		case !errors.Is(err, dcos.ErrNotFound):
			return nil, err
		case all[name] != nil:
			return nil, fmt.Errorf("%w: backup %s is under way, so room is freed after it", dcos.ErrConflict, name)
		}
	}
	return kept, nil
}
