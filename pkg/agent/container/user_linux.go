package container

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/moby/sys/user"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// identity is who a task runs as.
type identity struct {
	uid, gid int
	groups   []int
	home     string
}

// identityFile, in a run directory, records who the task of an image runs as. It
// is written before the task starts, because the task may change the image's
// /etc/passwd.
const identityFile = "identity.json"

type storedIdentity struct {
	UID    int    `json:"uid"`
	GID    int    `json:"gid"`
	Groups []int  `json:"groups"`
	Home   string `json:"home"`
}

func saveIdentity(dir string, who identity) error {
	text, err := json.Marshal(storedIdentity{who.uid, who.gid, who.groups, who.home})
	if err != nil {
		return err
	}
	return replaceFile(filepath.Join(dir, identityFile), text)
}

// readIdentity returns nil for tasks without an image and for those that an older
// version started.
func readIdentity(dir string) (*identity, error) {
	text, err := os.ReadFile(filepath.Join(dir, identityFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil //nolint:nilnil // there is none
	}
	var s storedIdentity
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", identityFile, err)
	}
	return &identity{uid: s.UID, gid: s.GID, groups: s.Groups, home: s.Home}, nil
}

// maxID is the highest accepted user or group id. Higher ones only serve overflow
// tricks.
const maxID = 1<<31 - 1

// resolve looks up "user", "uid", "user:group" or "uid:gid" in passwd and group
// files. The files may come from an untrusted image, so it reads no more than 8
// MiB of each. The user and the group root exist even if the files lack them.
func resolve(name string, passwd, group io.Reader) (identity, error) {
	for _, part := range strings.SplitN(name, ":", 2) {
		if n, err := strconv.ParseUint(part, 10, 64); err == nil && n > maxID {
			return identity{}, fmt.Errorf("%w: user %q: the highest id is %d", dcos.ErrInvalid, name, maxID)
		}
	}
	const limit = 8 << 20
	// The first entry that matches counts.
	passwd = io.MultiReader(io.LimitReader(passwd, limit), strings.NewReader("\nroot:x:0:0::/:\n"))
	group = io.MultiReader(io.LimitReader(group, limit), strings.NewReader("\nroot:x:0:\n"))
	u, err := user.GetExecUser(name, &user.ExecUser{Home: "/"}, passwd, group)
	if err != nil {
		return identity{}, fmt.Errorf("%w: user %q does not exist where the task runs (%w): name an existing one or use a numeric id", dcos.ErrInvalid, name, err)
	}
	if u.Uid < 0 || u.Gid < 0 || u.Uid > maxID || u.Gid > maxID || len(u.Sgids) > 64 {
		return identity{}, fmt.Errorf("%w: user %q: uid %d, gid %d and %d groups, expected ids up to %d and 64 groups", dcos.ErrInvalid, name, u.Uid, u.Gid, len(u.Sgids), maxID)
	}
	return identity{uid: u.Uid, gid: u.Gid, groups: u.Sgids, home: u.Home}, nil
}

// rootLikeCaps are the capabilities with which any user can change other users'
// files or become another user.
const rootLikeCaps = 1<<unix.CAP_CHOWN | 1<<unix.CAP_DAC_OVERRIDE | 1<<unix.CAP_FOWNER | 1<<unix.CAP_FSETID | 1<<unix.CAP_MKNOD |
	1<<unix.CAP_SETGID | 1<<unix.CAP_SETUID | 1<<unix.CAP_SETFCAP | 1<<unix.CAP_SETPCAP | 1<<unix.CAP_SYS_CHROOT

// checkNotRoot rejects tasks that could change any of the host's files.
func checkNotRoot(s dcos.Spec) error {
	who, err := hostUser(s.User)
	if err != nil {
		return err
	}
	if who.uid == 0 {
		return fmt.Errorf("%w: it would run as root on this machine's files, which its operator forbids (refuse_root): name another user, or use an image", dcos.ErrInvalid)
	}
	if caps := capsOf(s); caps.Ambient && caps.Effective&rootLikeCaps != 0 {
		return fmt.Errorf("%w: with %s it could change this machine's files like root, which its operator forbids (refuse_root): leave these capabilities out, or use an image",
			dcos.ErrInvalid, strings.Join(dcos.CapNames(caps.Effective&rootLikeCaps), ", "))
	}
	return nil
}
