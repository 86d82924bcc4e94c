package console

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// noTasks is a runtime whose tasks have all ended.
type noTasks struct{ Runtime }

func (noTasks) CanExec(dcos.TaskID) error { return dcos.ErrNotFound }

func (noTasks) Attach(context.Context, dcos.TaskID, dcos.Streams) (int, error) {
	return 0, dcos.ErrNotFound
}

func TestASessionFromOffsetsReadsAnEndedTaskWholeOrFails(t *testing.T) {
	t.Parallel()
	boxes, err := sandbox.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	dir, err := boxes.Create("a", "")
	if err != nil {
		t.Fatal(err)
	}
	// The first 100 bytes of stdout are gone.
	for name, text := range map[string]string{"stdout": "abcdef", sandbox.IndexName("stdout"): "1 100 1\n", "stderr": "uvw"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := New(Config{Runtime: noTasks{}, Logs: boxes, Log: slog.New(slog.DiscardHandler)})
	var out, errs strings.Builder
	_, err = s.Attach(t.Context(), "ann", "a", dcos.Streams{Output: &out, Errors: &errs, From: &dcos.Offsets{Output: 102, Errors: 1}})
	if err != nil || out.String() != "cdef" || errs.String() != "vw" {
		t.Errorf("got %q and %q, %v", &out, &errs, err)
	}
	_, err = s.Attach(t.Context(), "ann", "a", dcos.Streams{Output: &out, Errors: &errs, From: &dcos.Offsets{Output: 60}})
	if !errors.Is(err, dcos.ErrNotFound) || !strings.Contains(err.Error(), "40 bytes of stdout") {
		t.Errorf("with a gap: %v", err)
	}
}
