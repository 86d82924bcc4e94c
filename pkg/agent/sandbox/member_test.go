package sandbox

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Case 13 of the threat model: the task of an app can make a link that is named like the
// directory of a pod's container.
func TestALinkNamedLikeAContainerLeadsNowhere(t *testing.T) {
	t.Parallel()
	s, err := New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	const task dcos.TaskID = "web.instance-1._app.1"
	outside, member := t.TempDir(), dcos.ContainerTaskID(task, "x")
	_, err = s.Create(task, "")
	if err = errors.Join(err, os.WriteFile(filepath.Join(outside, Stdout), []byte("CANARY"), 0o600), os.Symlink(outside, s.Dir(member))); err != nil {
		t.Fatal(err)
	}
	if list, err := s.ReadDir(member, ".", ""); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("listed %v, with the error %v", list, err)
	}
	if f, err := s.OpenFile(member, Stdout); err == nil {
		t.Errorf("opened a file outside; close: %v", f.Close())
	}
	if l, err := s.Open(member, Stdout, 0); err == nil {
		t.Errorf("opened a log outside; close: %v", l.Close())
	}
}
