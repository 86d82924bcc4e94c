package container

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// A task with secrets has a second directory, in a file system that lives in memory. It
// outlives the agent and ends with the machine, like the task. Its run directory links to
// it. The link is made first and removed last, so a crash never loses track of it.

const (
	memoryLink = "memory"   // in a run directory
	envFile    = "env.json" // in a memory directory: dcos.Spec.SecretEnv
)

// memoryPlace is where memory directories can lie.
type memoryPlace struct {
	mount  string // that must be in memory
	prefix string // of the directories' paths
}

// memoryPlaces are tried in this order. Only root can write to the first. Tasks in
// containers have private directories in place of both.
var memoryPlaces = []memoryPlace{{runDir, runDir + "/dcos/secrets/"}, {"/dev/shm", "/dev/shm/dcos-secrets-"}}

// memoryPrefix returns the beginning of the paths of memory directories, or "" if the
// machine has no place for them. It avoids places that tasks may mount.
func memoryPrefix(hostPaths []string) string {
	prefix := ""
	for _, p := range memoryPlaces {
		var st unix.Statfs_t
		if unix.Statfs(p.mount, &st) != nil || st.Type != unix.TMPFS_MAGIC || unix.Access(p.mount, unix.W_OK) != nil {
			continue
		}
		prefix = p.prefix
		if !slices.ContainsFunc(hostPaths, func(h string) bool { return dcos.PathWithin(filepath.Dir(prefix), []string{h}) }) {
			break
		}
	}
	return prefix
}

// makeMemory returns the memory directory of a run directory. It creates it if there is
// none.
func (r *Runtime) makeMemory(dir string) (string, error) {
	link := filepath.Join(dir, memoryLink)
	if at, err := os.Readlink(link); err == nil {
		return at, nil
	}
	if r.memory == "" {
		return "", fmt.Errorf("%w: secrets are kept in memory, and this node has no tmpfs at /run or /dev/shm that its agent can write to: mount one, and restart the agent", dcos.ErrUnavailable)
	}
	at := r.memory + rand.Text() // others can write to /dev/shm, and must not guess the name
	if err := os.Symlink(at, link); err != nil {
		return "", err
	}
	err := os.MkdirAll(filepath.Dir(at), 0o700)
	if err == nil {
		err = os.Mkdir(at, 0o700)
	}
	if err != nil {
		return "", fmt.Errorf("directory for secrets: %w", err)
	}
	return at, nil
}

// removeMemory removes the memory directory of a run directory, if there is one.
func removeMemory(dir string) error {
	at, err := os.Readlink(filepath.Join(dir, memoryLink))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if info, err := os.Lstat(at); err == nil {
		if uid, _, _ := ownerOf(info); uid != os.Geteuid() {
			return nil // another user has taken the name after a reboot
		}
	}
	return sandbox.RemoveTree(at)
}

// saveSecretEnv keeps a task's secret variables for programs that are run in it.
func (r *Runtime) saveSecretEnv(dir string, env map[string]string) error {
	if len(env) == 0 {
		return nil
	}
	at, err := r.makeMemory(dir)
	if err != nil {
		return err
	}
	text, err := json.Marshal(env)
	if err != nil {
		return err
	}
	return replaceFile(filepath.Join(at, envFile), text)
}

// readSecretEnv returns what saveSecretEnv has kept.
func readSecretEnv(dir string) (map[string]string, error) {
	var env map[string]string
	text, err := os.ReadFile(filepath.Join(dir, memoryLink, envFile))
	if err == nil && json.Unmarshal(text, &env) != nil {
		err = errors.New("the file is damaged") // the JSON error could quote secrets
	}
	if err != nil {
		return nil, fmt.Errorf("%w: its secret variables are no longer in the node's memory (%w): restart the task", dcos.ErrUnavailable, err)
	}
	return env, nil
}
