package container

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// binaryFile, in the runtime's directory, is the copy of this program that tasks get.
// The installed file will not do: it cannot be mounted once an upgrade has replaced it, and
// a task that got round the read-only mount would change what the host runs as root.
const binaryFile = ".binary"

// binaryCopy makes the copy when the first task asks for it. Each process makes its own, so
// what an earlier build or a power loss left is never used. Running tasks keep theirs.
type binaryCopy struct {
	mu   sync.Mutex
	made bool // guarded by mu
}

func (b *binaryCopy) ensure(from, to string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.made {
		return nil
	}
	err := copyProgram(from, to+".tmp")
	if err == nil {
		err = os.Rename(to+".tmp", to)
	}
	if err != nil {
		_ = os.Remove(to + ".tmp") // it may not exist
		return fmt.Errorf("%w: copy the agent's program: %w", dcos.ErrUnavailable, err)
	}
	b.made = true
	return nil
}

func copyProgram(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Chmod(0o755), out.Close())
}

// addBinary shows this program to a task. Unlike other files, it keeps its owner.
func (r *Runtime) addBinary(s *dcos.Spec, target string) error {
	at := filepath.Join(r.dir, binaryFile)
	if err := r.binary.ensure(r.exe, at); err != nil {
		return err
	}
	if s.Kind == dcos.KindProcess {
		return linkFile(s.Sandbox, target, at)
	}
	s.Binds = append(s.Binds, dcos.Bind{Target: target, Dir: at, ReadOnly: true})
	return nil
}
