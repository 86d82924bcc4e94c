// Package backup writes backups to S3 or a directory, verifies them and reads them back. It runs
// in the containers of the service or app that the data belongs to, and needs no master.
//
// A series is a folder that one service or app has to itself:
//
//	backups/NAME/begun            written first
//	backups/NAME/data/PART.TRY.N  a part, compressed with zstd and cut into chunks
//	backups/NAME/parts/PART       its checksums
//	backups/NAME/manifest.json    written last, after every chunk has been read back
//	logs/NAME                     a log for restores to a point in time
//
// Only a backup with a manifest exists. No byte is handed out before its checksum has been
// checked, and every operation can be repeated after an interruption. The package does not
// decide when backups are made or how many are kept.
package backup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
)

// objects is a folder whose objects appear whole or not at all, and last once put has returned.
type objects interface {
	put(ctx context.Context, key string, data []byte) error
	// get returns dcos.ErrNotFound only if the store is there and lacks the object.
	get(ctx context.Context, key string) ([]byte, error)
	// list returns the sorted keys below a folder, without the folder's name.
	list(ctx context.Context, folder string) ([]string, error)
	// remove succeeds if the object does not exist.
	remove(ctx context.Context, key string) error
}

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
}

// Series is the backups and logs of one service or app. It is safe for concurrent use.
type Series struct {
	objects  objects
	chunk    int      // bytes
	verified sync.Map // the names of logs
}

// Open returns the series at a place, without touching it.
func Open(p Place) (*Series, error) {
	s := &Series{chunk: 16 << 20}
	if !strings.Contains(p.URL, "://") {
		s.objects = directory(filepath.Clean(p.URL))
		return s, nil
	}
	b, err := openBucket(p)
	if err != nil {
		return nil, err
	}
	s.objects = b
	return s, nil
}

func fromEnv(name string) (*Series, error) {
	get := func(suffix string) string { return os.Getenv(name + suffix) }
	if get("") == "" {
		return nil, nil
	}
	return Open(Place{URL: get(""), Endpoint: get("_ENDPOINT"), Region: get("_REGION"), CA: get("_CA"), KeyFile: get("_KEY_FILE")})
}

// Saving returns the series to which this container saves, or nil if there is none.
func Saving() (*Series, error) { return fromEnv("DCOS_BACKUP") }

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
	name, err := s.newest(ctx, os.Getenv("DCOS_RESTORE_NAME"), os.Getenv("DCOS_RESTORE_BEFORE"))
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
