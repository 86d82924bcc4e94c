package recovery

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/backup"
	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/data/coverage"
	"github.com/dcos-go/dcos/pkg/state"
)

// The parts of a copy are the two files that `dcos master snapshot restore` takes, and the blobs of images.
const statePart, keysPart, imagesPart = "state.snap", "secrets.pem", "blobs"

// reach returns a place with its keys.
func reach(v state.View, keys secret.Keys, at dcos.BackupPlace) (p backup.Place, err error) {
	p = backup.Place{URL: at.URL, Endpoint: at.Endpoint, Region: at.Region, CA: at.CA}
	if at.Secret != "" {
		p.Key, err = secret.Value(v, keys, dcos.AppID(at.Secret), at.Secret)
	}
	if err == nil && at.Key != "" {
		p.FolderKey, err = secret.FolderKey(v, keys, at.Key, path.Base(at.URL))
	}
	return p, err
}

// open returns the series at a place, and the names of its complete backups.
func open(ctx context.Context, v state.View, keys secret.Keys, at dcos.BackupPlace) (s *backup.Series, names []string, _ error) {
	p, err := reach(v, keys, at)
	if err == nil {
		s, err = backup.Open(p)
	}
	if err == nil {
		names, err = s.Complete(ctx)
	}
	return s, names, err
}

// checkKey returns an error if restored masters have gone back to a recovery key that was replaced,
// and so may be lost or have leaked.
func checkKey(ctx context.Context, v state.View, keys secret.Keys, p *dcos.BackupPlan) error {
	at, err := reach(v, keys, p.Target)
	if err != nil || v.Restored() == 0 {
		return err
	}
	at.URL += "/" + coverage.StatesFolder
	found, _ := backup.Find(ctx, at) // the folders of other clusters may be closed
	key := v.KeyForBackups()
	for _, f := range found {
		id, own := strings.CutPrefix(f.URL, strings.TrimSuffix(coverage.StatePlace(v, p).URL, key.ID))
		if _, known := v.RecoveryKey(id); own && !known && backups.Began(f.Name) > key.Since {
			return fmt.Errorf("%w: the restore of the masters has brought back a recovery key that was replaced: run `dcos backup key new`", dcos.ErrConflict)
		}
	}
	return nil
}

// Save adds the snapshot that write makes to the cluster's backups, with the keys and the directory
// of images. If it returns both results, only the images or the removal of older copies have failed.
func Save(ctx context.Context, v state.View, p *dcos.BackupPlan, now dcos.Time, images string, keys func() *auth.ClusterKeys, write func(io.Writer) error) (*dcos.SavedState, error) {
	s, names, err := open(ctx, v, keys(), coverage.StatePlace(v, p))
	if err == nil {
		err = checkKey(ctx, v, keys(), p)
	}
	if err != nil {
		return nil, err
	}
	var m *backup.Manifest
	var failed error
	name := coverage.StateName(names, now)
	if coverage.ImageBytes(v, p) > 0 {
		limited, cancel := context.WithTimeout(ctx, ImageTime(v, p))
		defer cancel()
		if m, err = put(limited, s, name, images, keys, write); err != nil {
			name = coverage.StateName([]string{name}, now) // its beginning frees the room that this attempt took
			failed = fmt.Errorf("backup %s is good, but lacks the images, which --except %s would leave out: %w", name, dcos.OwnRegistry, err)
		}
	}
	if m == nil {
		if m, err = put(ctx, s, name, "", keys, write); err != nil {
			return nil, err
		}
	}
	saved := &dcos.SavedState{Name: name, At: now, Bytes: m.Bytes(), Folders: coverage.Folders(v, p)}
	oldest, also := coverage.KeptStates(p, append(names, name))
	if failed != nil {
		if last, err := withImages(ctx, s, name); err != nil {
			return saved, failed
		} else if last != nil {
			also = append(also, last.Name)
		}
	}
	if err := s.Prune(ctx, oldest, also...); err != nil && !errors.Is(err, backup.ErrUndeletable) {
		failed = cmp.Or(failed, fmt.Errorf("backup %s is good, but older ones were not removed: %w", name, err))
	}
	return saved, failed
}

// ImageTime returns how long Save tries to include the images. It allows for 1 MiB a second.
func ImageTime(v state.View, p *dcos.BackupPlan) time.Duration {
	if size := coverage.ImageBytes(v, p); size > 0 {
		return 10*time.Minute + time.Duration(min(size>>20, 6*3600))*time.Second
	}
	return 0
}

// put makes one copy, with the directory of images unless that is "".
func put(ctx context.Context, s *backup.Series, name, images string, keys func() *auth.ClusterKeys, write func(io.Writer) error) (*backup.Manifest, error) {
	if err := s.Begin(ctx, name); err != nil {
		return nil, err
	}
	if err := s.PutFrom(ctx, name, statePart, "", write); err != nil {
		return nil, err
	}
	text, err := auth.EncodeClusterKeys(keys()) // after the state, since newer keys open all older ones
	if err != nil {
		return nil, err
	}
	if err := s.Put(ctx, name, keysPart, bytes.NewReader(text), ""); err != nil {
		return nil, err
	}
	if images != "" { // after the state, since blobs come before their rows and go after them
		if err := cmp.Or(os.MkdirAll(images, 0o700), s.PutPath(ctx, name, imagesPart, images, "")); err != nil {
			return nil, err
		}
	}
	return s.Seal(ctx, name, coverage.StatesFolder)
}

// withImages returns the newest copy up to a name that has images, or nil.
func withImages(ctx context.Context, s *backup.Series, upTo string) (*backup.Restore, error) {
	names, err := s.Complete(ctx)
	for _, name := range slices.Backward(slices.DeleteFunc(names, func(name string) bool { return name > upTo })) {
		switch r, err := s.Restore(ctx, name); {
		case errors.Is(err, dcos.ErrInvalid):
		case err != nil, slices.ContainsFunc(r.Parts, func(p backup.Part) bool { return p.Name == imagesPart }):
			return r, err
		}
	}
	return nil, err
}

// Copy is a saved state with its keys.
type Copy struct {
	backup.Found
	State *consensus.Backup
	Keys  *auth.ClusterKeys
	// Skipped says what is wrong with newer ones.
	Skipped []string

	series *backup.Series
}

// Images adds the blobs of the cluster's own images to a directory, from an earlier copy if this has none.
// Damage to them does not keep a cluster from coming back: its status then names what is incomplete.
func (c *Copy) Images(ctx context.Context, dir string) error {
	from, err := withImages(ctx, c.series, c.Name)
	if err != nil || from == nil {
		return err
	}
	aside := dir + "-restored"
	defer os.RemoveAll(aside)
	err = cmp.Or(journal.MakeDir(dir, 0o700), os.RemoveAll(aside), os.MkdirAll(aside, 0o700), from.Salvage(ctx, imagesPart, aside))
	if errors.Is(err, dcos.ErrInvalid) {
		return nil
	} else if err != nil {
		return fmt.Errorf("restore the images: %w", err)
	}
	files, err := os.ReadDir(aside)
	for _, f := range files {
		err = cmp.Or(err, os.Rename(path.Join(aside, f.Name()), path.Join(dir, f.Name())))
	}
	return cmp.Or(err, journal.SyncDir(dir))
}

// Load reads from a target the copy with a name, or with "" the newest that is intact.
func Load(ctx context.Context, target backup.Place, key crypt.RecoveryKey, name string) (*Copy, error) {
	at := target
	at.URL += "/" + coverage.StatesFolder
	found, err := backup.Find(ctx, at)
	if err == nil {
		found, err = candidates(found, key.ID(), name)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", target.URL, err)
	}
	c := &Copy{}
	for _, c.Found = range found {
		at.URL, at.FolderKey = c.URL, key.ForFolder(path.Base(c.URL))
		if err = c.read(ctx, at); !errors.Is(err, dcos.ErrInvalid) || errors.Is(err, state.ErrNewer) {
			break
		}
		c.Skipped = append(c.Skipped, fmt.Sprintf("the newer state %s cannot be used: %v", c.Name, err))
	}
	return c, err
}

// candidates returns the copies that a key opens, the newest first.
func candidates(all []backup.Found, key, name string) ([]backup.Found, error) {
	all = slices.DeleteFunc(all, func(f backup.Found) bool { return !f.Complete })
	slices.SortStableFunc(all, func(a, b backup.Found) int { return cmp.Compare(b.Name, a.Name) })
	own := slices.DeleteFunc(slices.Clone(all), func(f backup.Found) bool { return !strings.HasSuffix(f.URL, "-"+key) })
	switch named := slices.IndexFunc(own, func(f backup.Found) bool { return f.Name == name }); {
	case len(all) == 0:
		return nil, fmt.Errorf("%w: no cluster was backed up there: name the target that `dcos backup cluster set` was given", dcos.ErrNotFound)
	case len(own) == 0:
		return nil, fmt.Errorf("%w: its backups were made with another recovery key, and open only with that one", dcos.ErrDenied)
	case named >= 0:
		return own[named:][:1], nil
	case name != "":
		return nil, fmt.Errorf("%w: there is no state %.64s, only some from %s to %s: `dcos backup check` lists them", dcos.ErrNotFound, name, own[len(own)-1].Name, own[0].Name)
	}
	cluster, _, _ := strings.Cut(path.Base(own[0].URL), "-")
	for _, f := range all {
		if f.Name > own[0].Name && strings.HasPrefix(path.Base(f.URL), cluster+"-") {
			return nil, fmt.Errorf("%w: this recovery key was replaced, and a later one has backups up to %s: use that, or take the last of this one with --backup %s", dcos.ErrConflict, f.Name, own[0].Name)
		}
	}
	return own, nil
}

func (c *Copy) read(ctx context.Context, at backup.Place) error {
	s, err := backup.Open(at)
	if err != nil {
		return err
	}
	r, err := s.Restore(ctx, c.Name)
	if err != nil {
		return err
	}
	c.series = s
	var snapshot, keys bytes.Buffer
	if err := cmp.Or(r.Read(ctx, keysPart, &keys), r.Read(ctx, statePart, &snapshot)); err != nil {
		return err
	}
	if c.Keys, err = auth.DecodeClusterKeys(keys.Bytes()); err == nil {
		c.State, err = consensus.ReadSnapshot(&snapshot)
	}
	return err
}

// Finder returns an Order.Find that reads the targets.
func Finder(ctx context.Context, keys secret.Keys) func(state.View, dcos.BackupPlace, string) (Stored, error) {
	return func(v state.View, at dcos.BackupPlace, upTo string) (none Stored, _ error) {
		s, names, err := open(ctx, v, keys, at)
		later := slices.IndexFunc(names, func(name string) bool { return upTo != "" && name > upTo })
		if later < 0 {
			later = len(names)
		}
		slices.Reverse(names[:later])
		for _, name := range names {
			r, err := s.Restore(ctx, name)
			if errors.Is(err, dcos.ErrInvalid) {
				continue
			} else if err != nil {
				return none, err
			}
			return Stored{
				Name: name, Instances: instancesIn(&r.Manifest), Changed: r.Changed(),
				Gap: errors.Is(r.CheckGaps(ctx), dcos.ErrInvalid), LogsTo: max(dcos.TimeOf(r.LoggedUntil(ctx)), 0),
			}, nil
		}
		return none, err
	}
}

func instancesIn(m *backup.Manifest) (numbers []uint32) {
	for _, p := range m.Parts {
		number, _, _ := strings.Cut(p.Name, ".")
		if n, err := strconv.ParseUint(number, 10, 32); err == nil {
			numbers = append(numbers, uint32(n))
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}
