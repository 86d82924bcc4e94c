// Package backup writes backups to S3 or a directory, verifies them and reads them back. It runs
// in the containers of the service or app that the data belongs to, and needs no master.
//
// A series is a folder that one service or app has to itself:
//
//	backups/NAME/begun            written first
//	backups/NAME/data/PART.TRY.N  a part, compressed with zstd and cut into chunks
//	backups/NAME/parts/PART       its checksums
//	backups/NAME/manifest.json    written last, after every chunk has been read back
//	backups/NAME/alone            says that the logs after its own have been removed
//	logs/NAME                     a log for restores to a point in time
//
// An encrypted series is also a repository of restic. Its packs take the place of the chunks, and
// the other files are sealed together with their names.
//
// Only a backup with a manifest exists. No byte is handed out before its checksum has been
// checked, and every operation can be repeated after an interruption. The package does not
// decide when backups are made or how many are kept.
package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/backup/restic"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
)

// objects is a folder whose objects appear whole or not at all, and last once put has returned.
type objects interface {
	put(ctx context.Context, key string, data []byte) error
	// get returns dcos.ErrNotFound only if the store is there and lacks the object.
	get(ctx context.Context, key string) ([]byte, error)
	// readAt is get for a stretch. It fills p, unless the object ends before.
	readAt(ctx context.Context, key string, p []byte, offset int64) (int, error)
	// walk visits the keys below a folder, without the folder's name. Their sizes may cost extra.
	walk(ctx context.Context, folder string, visit func(key string, size func() (int64, error)) error) error
	// remove succeeds if the object does not exist.
	remove(ctx context.Context, key string) error
}

// list returns the sorted keys below a folder, without the folder's name.
func list(ctx context.Context, in objects, folder string) (keys []string, _ error) {
	err := in.walk(ctx, folder, func(key string, _ func() (int64, error)) error { keys = append(keys, key); return nil })
	slices.Sort(keys)
	return keys, err
}

// ErrUndeletable means that a target takes backups, but does not let old ones be removed.
var ErrUndeletable = errors.New(dcos.BackupsLocked)

// maxObject bounds what is read into memory, in bytes.
const maxObject = 64 << 20

// Place says where a series is.
type Place struct {
	// URL is s3://BUCKET/FOLDER or the path of a directory.
	URL string
	// Endpoint is the address of a store other than Amazon's, and CA its authority in PEM.
	Endpoint, Region, CA string
	// KeyFile holds the access key. It is read for each request, so it may change.
	KeyFile string
	// Key stands for the content of that file.
	Key []byte
	// FolderKey is nil unless the series is encrypted.
	FolderKey *crypt.FolderKey
}

// Series is the backups and logs of one service or app. It is safe for concurrent use.
type Series struct {
	// Warn, if set, is told of trouble that a backup gets around.
	Warn func(error)

	objects  objects
	sealed   *sealed  // the same, or nil if the series is not encrypted
	chunk    int      // bytes
	era      uint64   // of the backups that it seals
	verified sync.Map // the names of logs, and the ids of packs
}

// Open returns the series at a place, without touching it.
func Open(p Place) (*Series, error) {
	if !strings.Contains(p.URL, "://") {
		return seriesIn(directory(filepath.Clean(p.URL)), p.FolderKey), nil
	}
	b, err := openBucket(p)
	if err != nil {
		return nil, err
	}
	return seriesIn(b, p.FolderKey), nil
}

func seriesIn(folder objects, key *crypt.FolderKey) *Series {
	s := &Series{objects: folder, chunk: 16 << 20}
	if key != nil {
		s.sealed = &sealed{folder, restic.Key{Cipher: key.Cipher(), Secret: key.Bytes()}, key.File}
		s.objects = s.sealed
	}
	return s
}

func (s *Series) warn(what string, err error) {
	if err != nil && s.Warn != nil {
		s.Warn(fmt.Errorf("%s: %w", what, err))
	}
}

func fromEnv(name string) (*Series, error) {
	get := func(suffix string) string { return os.Getenv(name + suffix) }
	url, encrypted := strings.CutPrefix(get(""), dcos.EncryptedPrefix)
	if url == "" {
		return nil, nil
	}
	p := Place{URL: url, Endpoint: get("_ENDPOINT"), Region: get("_REGION"), CA: get("_CA"), KeyFile: get("_KEY_FILE")}
	if encrypted {
		data, err := os.ReadFile(get("_FOLDER_KEY_FILE"))
		if err != nil {
			return nil, fmt.Errorf("%w: read the key of the backups: %w", dcos.ErrInvalid, err)
		}
		if p.FolderKey, err = crypt.ParseFolderKey(data); err != nil {
			return nil, err
		}
	}
	return Open(p)
}

// Saving returns the series to which this container saves, or nil if there is none.
func Saving() (*Series, error) {
	s, err := fromEnv("DCOS_BACKUP")
	if s == nil {
		return nil, err
	}
	if s.era, err = eraFromEnv("DCOS_BACKUP_ERA"); err != nil {
		return nil, err
	}
	return s, nil
}

func eraFromEnv(name string) (uint64, error) {
	era, err := strconv.ParseUint(cmp.Or(os.Getenv(name), "0"), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%w: %s: got %.64q, expected a number", dcos.ErrInvalid, name, os.Getenv(name))
	}
	return era, nil
}

// Name returns the name of the backup that this container is to add parts to, or "".
func Name() string { return os.Getenv("DCOS_BACKUP_NAME") }

// Source returns the series from which this container is restored, or nil if there is none.
func Source() (*Series, error) { return fromEnv("DCOS_RESTORE") }

// Restoring returns the backup from which this container is restored, or nil if there is none.
func Restoring(ctx context.Context) (*Restore, error) {
	s, err := Source()
	if s == nil {
		return nil, err
	}
	before, err := eraFromEnv("DCOS_RESTORE_BEFORE")
	if err != nil {
		return nil, err
	}
	name, err := s.newest(ctx, os.Getenv("DCOS_RESTORE_NAME"), before)
	if err != nil {
		return nil, err
	}
	r, err := s.Restore(ctx, name)
	if err != nil {
		return nil, err
	}
	if kind := os.Getenv("DCOS_RESTORE_KIND"); kind != "" && kind != r.Kind {
		return nil, fmt.Errorf("%w: backup %s is one of %.64s, not of %s: restore it as that", dcos.ErrInvalid, r.Name, r.Kind, kind)
	}
	if at := os.Getenv("DCOS_RESTORE_AT"); at != "" {
		if r.At, err = time.Parse(time.RFC3339Nano, at); err != nil {
			return nil, fmt.Errorf("%w: the time to restore: %w", dcos.ErrInvalid, err)
		}
	}
	return r, nil
}

var validName = lazy.Regexp(`^[A-Za-z0-9_][A-Za-z0-9._-]{0,199}$`)

func checkName(of, name string) error {
	if !validName().MatchString(name) {
		return fmt.Errorf("%w: %.64q is not the name of a %s: expected up to 200 letters, digits, dots, dashes and underscores", dcos.ErrInvalid, name, of)
	}
	return nil
}
