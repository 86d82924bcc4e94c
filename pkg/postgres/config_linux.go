package postgres

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/journal"
)

// config is the file that the package writes for an instance.
type config struct {
	Instance   string
	Hosts      map[string]string // of all instances that there may be
	Port       int
	KeeperPort int `yaml:"keeperPort"`
	Volume     string
	VolumeMiB  int64  `yaml:"volumeMiB"`
	Memory     string // a directory for secrets
	First      bool   // it creates the database, unless a peer has one
	Patience   int    // in seconds
	Secret     string // of the supervisors

	ArchiveEvery int `yaml:"archiveEvery"` // in seconds

	Users     map[string]string // their passwords
	Databases map[string]string // their owners
	Defaults  map[string]string
	Settings  map[string]string // the user's
	TLS       *struct{ Certificate, Key, CA string }
	Access    []string // the user's lines of pg_hba.conf
	Pooled    []string // the users that may come by way of PgBouncer
	Borrows   bool     // another image has lent its programs
	Source    *outside

	lent  string // the directory of those programs, or ""
	aside bool   // the volume is a directory for work, whose server nobody else may reach

	log *slog.Logger
	// root is the volume, and the supervisor's only way to its files. A superuser can lay links there
	// to the backups of others, which the supervisor reaches and the server does not.
	root *os.Root
}

func readConfig(path string) (*config, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read the file in %s, which instances of the package postgres have: %w", configVariable, err)
	}
	c := config{log: slog.New(slog.NewTextHandler(os.Stdout, nil))}
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if d.Decode(&c) != nil { // its error may quote a password
		return nil, fmt.Errorf("%s is not a configuration that this version of dcos understands: upgrade the agent", path)
	}
	if c.Borrows {
		c.lent = c.path(programsDir)
	}
	if c.Volume != "" { // PgBouncer has none
		c.root, err = os.OpenRoot(c.Volume)
	}
	return &c, err
}

// The entries of the volume.
const (
	dataDir      = "data"
	newDir       = "data.new" // becomes dataDir once it is complete
	runDir       = "run"      // the socket and the generated settings
	programsDir  = "programs" // those of another image, by major version
	librariesDir = "programs/libraries"
	rehearsalDir = "rehearsal"
	orderFile    = "run/order"
	failureFile  = "run/order-failed"
	stateFile    = "keeper.json"
	leaveFile    = "run/leave"
	forceFile    = "run/take-over"
	probeFile    = "run/probe"
	fetchFile    = "run/not-fetched"
	configFile   = "run/postgresql.conf"
	accessFile   = "run/pg_hba.conf"
)

// path names an entry of the volume for PostgreSQL's programs.
func (c *config) path(names ...string) string {
	return filepath.Join(c.Volume, filepath.Join(names...))
}

func walPath(name string) string { return filepath.Join(dataDir, "pg_wal", name) }

func (c *config) has(name string) bool {
	_, err := c.root.Lstat(name)
	return err == nil
}

// inDir calls do with an open directory of the volume.
func (c *config) inDir(name string, do func(*os.File) error) error {
	dir, err := c.root.OpenFile(name, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer dir.Close()
	return do(dir)
}

// replace is journal.WriteFile within the volume. A link in the file's place is replaced too.
func (c *config) replace(name string, content []byte) error {
	err := c.inDir(filepath.Dir(name), func(dir *os.File) error {
		return journal.WriteFile(fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(name)), content)
	})
	if err != nil {
		return fmt.Errorf("write %s: %w", c.path(name), err)
	}
	return nil
}

// inMemory returns the path of a file with that name in the directory for secrets.
func (c *config) inMemory(file string) string { return filepath.Join(c.Memory, filepath.Base(file)) }

// copyTLS keeps the files of TLS where confined programs can read them, and reports whether one has changed.
func (c *config) copyTLS() (changed bool) {
	if c.TLS == nil {
		return false
	}
	for _, file := range []string{c.TLS.CA, c.TLS.Key, c.TLS.Certificate} {
		text, err := os.ReadFile(file)
		if old, _ := os.ReadFile(c.inMemory(file)); err == nil && !bytes.Equal(old, text) {
			changed = journal.WriteFile(c.inMemory(file), text) == nil || changed
		}
	}
	return changed
}

func (c *config) patience() time.Duration { return time.Duration(c.Patience) * time.Second }

func address(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// sign returns a text that only supervisors of the service can derive from the words.
func (c *config) sign(words ...string) string {
	mac := hmac.New(sha256.New, []byte(c.Secret))
	fmt.Fprintf(mac, "%q", words)
	return hex.EncodeToString(mac.Sum(nil))
}

// termPassword is the password of supervisorRole. Since it changes with the term, nobody copies,
// streams or confirms the log of another term than the one that it means.
func (c *config) termPassword(term uint32) string { return c.sign("term", fmt.Sprint(term)) }
