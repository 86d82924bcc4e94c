package cluster

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/machine/fleet"
)

// secretFile is where the new cluster secret of a rotation goes. It is on disk beside that file
// before the masters hear of it, and in the file once they have taken it.
type secretFile struct {
	hosts string // a list of machines
	alone string // or a file for the secret alone
}

func (f *secretFile) path() string    { return cmp.Or(f.hosts, f.alone) }
func (f *secretFile) pending() string { return f.path() + ".next-secret" }

// read returns the list of machines, if its secret can be replaced.
func (f *secretFile) read() ([]byte, *fleet.File, error) {
	text, err := os.ReadFile(f.hosts)
	if err != nil {
		return nil, nil, cmdline.FileError(err)
	}
	file, err := fleet.Read(text)
	if err != nil {
		return nil, nil, cmdline.Usagef("%s: %w", f.hosts, err)
	}
	if file.Secret = strings.TrimSpace(file.Secret); file.Secret == "" || !bytes.Contains(text, []byte(file.Secret)) {
		return nil, nil, cmdline.Usagef("%s has no secret in plain UTF-8 that could be replaced: use --new-secret FILE", f.hosts)
	}
	return text, file, nil
}

// connect returns a client for the cluster of the list, or for the attached one.
func (f *secretFile) connect(ctx context.Context, e *cmdline.Env) (*client.Client, error) {
	if f.hosts != "" && f.alone != "" {
		return nil, cmdline.Usagef("give either --hosts or --new-secret")
	}
	if info, err := os.Stat(f.hosts); f.path() == "-" || err == nil && !info.Mode().IsRegular() {
		return nil, cmdline.Usagef("%s cannot keep the new secret: name an ordinary file", f.path())
	}
	if f.hosts == "" {
		return cmdline.Connect(e)
	}
	_, file, err := f.read()
	if err != nil {
		return nil, err
	}
	if f.hosts, err = filepath.EvalSymlinks(f.hosts); err != nil {
		return nil, cmdline.FileError(err)
	}
	api, err := connectTo(ctx, e, file)
	if next, none := f.readPending(); err != nil && none == nil && sameCluster(next, file.Secret) { // it may be in force already
		file.Secret = next.Reveal()
		return connectTo(ctx, e, file)
	}
	return api, err
}

func sameCluster(s auth.ClusterSecret, text string) bool {
	other, err := auth.ParseClusterSecret(text)
	return err == nil && other.Cluster() == s.Cluster()
}

func (f *secretFile) readPending() (auth.ClusterSecret, error) {
	text, err := os.ReadFile(f.pending())
	if err != nil {
		return auth.ClusterSecret{}, err
	}
	return auth.ParseClusterSecret(string(text))
}

// choose returns the present secret and the next, each "" if there is none. It writes nothing.
func (f *secretFile) choose(ctx context.Context, api *client.Client) (old, next string, err error) {
	switch _, missing := os.Lstat(f.alone); {
	case f.path() == "":
		return "", "", nil
	case missing == nil:
		return "", "", cmdline.Usagef("%s exists already: name a new file", f.alone)
	case f.hosts != "":
		_, file, err := f.read()
		if err != nil {
			return "", "", err
		}
		old = file.Secret
	}
	meta, err := api.Metadata(ctx)
	if err != nil {
		return "", "", err
	}
	secret, err := f.readPending() // the request of an interrupted run may still arrive
	if errors.Is(err, fs.ErrNotExist) {
		secret, err = auth.NextClusterSecret(meta.ClusterID, time.Now(), rand.Reader)
	} else if err != nil || secret.Cluster() != meta.ClusterID {
		err = cmdline.Usagef("%s is in the way, and has no secret of this cluster: move it elsewhere", f.pending())
	}
	return old, secret.Reveal(), err
}

// around returns a write that says what begin will do, and keeps the secret.
func (f *secretFile) around(e *cmdline.Env, secret string, begin keyWrite) keyWrite {
	return func(api *client.Client) (made client.KeyChange, err error) {
		plan, err := api.Try(cmdline.Unanswered(begin))
		if _, none := f.readPending(); errors.Is(err, dcos.ErrInvalid) && secret != "" && none == nil {
			return made, fmt.Errorf("%w (the secret is that of an earlier run, in %s)", err, f.pending())
		}
		if err != nil {
			return made, err
		}
		if secret != "" {
			if err := journal.WriteFile(f.pending(), []byte(secret+"\n")); err != nil {
				return made, fmt.Errorf("store the new secret: %w; nothing was changed", err)
			}
		}
		if made, err = begin(api); err != nil {
			return made, fmt.Errorf("%w; it is safe to run the same command again", err)
		}
		fmt.Fprintln(e.Err, "The masters will:")
		for _, line := range plan.Would {
			fmt.Fprintln(e.Err, "  "+cmdline.Printable(line))
		}
		fmt.Fprintln(e.Err, "Back up master/secrets.pem from a master's data directory again: older copies cannot restore new snapshots.")
		_, err = f.complete(e, made.Keys.NewCA)
		return made, err
	}
}

// complete moves the pending secret into the file if it is that of a CA, and reports whether it is.
func (f *secretFile) complete(e *cmdline.Env, ca string) (bool, error) {
	next, ok := f.pendingFor(ca)
	if !ok {
		return false, nil
	}
	if err := f.write(next); err != nil {
		return true, fmt.Errorf("the rotation has begun, and its secret is in %s: put it into %s: %w", f.pending(), f.path(), err)
	}
	fmt.Fprintf(e.Err, "%s has the new cluster secret. Replace its copies, and user data that was made from it.\n", f.path())
	return true, os.Remove(f.pending())
}

func (f *secretFile) pendingFor(ca string) (auth.ClusterSecret, bool) {
	next, err := f.readPending()
	if f.path() == "" || err != nil {
		return next, false
	}
	keys, err := next.ClusterKeys()
	return next, err == nil && auth.Fingerprint(keys.CA.Cert()) == ca
}

func (f *secretFile) write(next auth.ClusterSecret) error {
	if f.hosts == "" {
		if text, err := os.ReadFile(f.alone); err == nil && string(text) != next.Reveal()+"\n" {
			return fs.ErrExist
		}
		return journal.WriteFile(f.alone, []byte(next.Reveal()+"\n"))
	}
	text, file, err := f.read()
	if err != nil {
		return err
	}
	old, err := auth.ParseClusterSecret(file.Secret)
	if err != nil {
		return err
	}
	was, _, err := old.Token(dcos.RoleAgent) // a comment has it
	if err != nil {
		return err
	}
	is, _, err := next.Token(dcos.RoleAgent)
	if err != nil {
		return err
	}
	return journal.WriteFile(f.hosts, []byte(strings.NewReplacer(file.Secret, next.Reveal(), was.Reveal(), is.Reveal()).Replace(string(text))))
}
