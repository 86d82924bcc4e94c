package mesos

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// session is a program that runs in the container of a task. In Mesos' terms,
// it is a nested container.
type session struct {
	in       *io.PipeWriter
	controls chan dcos.Control
	cancel   context.CancelFunc
	ended    chan struct{} // closed when the program has ended
	status   int32         // wait status, see wait(2); set before ended is closed
}

type sessions struct {
	mu     sync.Mutex
	byName map[string]*session // guarded by mu
	ended  []string            // guarded by mu; names of ended sessions, oldest first
}

// maxEnded bounds the ended sessions that are kept so that clients can ask for
// their status.
const maxEnded = 256

// parseContainerID returns the name of a session, "" for the container of a
// task itself, and the task.
func parseContainerID(id *mesospb.ContainerID) (name string, task dcos.TaskID, err error) {
	value, parent := id.GetValue(), id.GetParent()
	switch {
	case value == "":
		return "", "", fmt.Errorf("%w: expected the call's field, with a container_id", dcos.ErrInvalid)
	case isTask(id):
		return "", dcos.TaskID(value), nil
	case !isTask(parent) || parent.GetValue() == "":
		return "", "", fmt.Errorf("%w: container_id.parent: expected the container of a task", dcos.ErrInvalid)
	case len(value) > 242 || strings.ContainsAny(value, "./ "):
		return "", "", fmt.Errorf("%w: container_id.value: expected at most 242 characters, without dots, slashes or spaces", dcos.ErrInvalid)
	}
	return parent.GetValue() + "/" + value, dcos.TaskID(parent.GetValue()), nil
}

// isTask reports whether a container is that of a task. One in a pod may name the pod as
// its parent.
func isTask(id *mesospb.ContainerID) bool {
	task, parent := dcos.TaskID(id.GetValue()), id.GetParent()
	return parent == nil || parent.Parent == nil && task.Row() != task && string(task.Row()) == parent.GetValue()
}

func (a *sessions) add(name string, s *session) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.byName[name] != nil {
		return fmt.Errorf("%w: container %.300s already exists", dcos.ErrConflict, name)
	}
	a.byName[name] = s
	return nil
}

// end records the status of a session that has ended.
func (a *sessions) end(name string, s *session, status int32) {
	s.status = status
	close(s.ended)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended = append(a.ended, name)
	if len(a.ended) > maxEnded {
		delete(a.byName, a.ended[0])
		a.ended = a.ended[1:]
	}
}

func (a *sessions) find(id *mesospb.ContainerID) (*session, error) {
	name, _, err := parseContainerID(id)
	if err != nil {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if s := a.byName[name]; s != nil {
		return s, nil
	}
	return nil, fmt.Errorf("container %.300s: %w", id.GetValue(), dcos.ErrNotFound)
}

func (a *sessions) kill(id *mesospb.ContainerID, signal int32) error {
	s, err := a.find(id)
	switch {
	case err != nil:
		return err
	case signal < 0 || signal > 64:
		return fmt.Errorf("%w: signal %d, expected 1 to 64", dcos.ErrInvalid, signal)
	case signal == 0 || signal == 9:
		s.cancel()
		return nil
	}
	select {
	case s.controls <- dcos.Control{Signal: int(signal)}:
	case <-s.ended:
	}
	return nil
}

// remove removes a session that has ended. It succeeds if the session does not
// exist.
func (a *sessions) remove(id *mesospb.ContainerID) error {
	name, _, err := parseContainerID(id)
	if err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	s := a.byName[name]
	if s == nil {
		return nil
	}
	select {
	case <-s.ended:
	default:
		return fmt.Errorf("%w: container %.300s is still running: kill it first", dcos.ErrInvalid, name)
	}
	delete(a.byName, name)
	a.ended = slices.DeleteFunc(a.ended, func(ended string) bool { return ended == name })
	return nil
}
