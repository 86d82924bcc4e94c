package gpu

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/capped"
	"github.com/dcos-go/dcos/pkg/resource"
)

// patience is how long nvidia-smi may take. It needs seconds for GPUs that it must wake.
const patience = 20 * time.Second

// The columns of a row.
const (
	colIndex = iota
	colUUID
	colModel
	colMem
	colBusy
	colErrors
	colState
	columns

	query = "--query-gpu=index,uuid,name,memory.total,utilization.gpu,ecc.errors.uncorrected.volatile.total,pstate"
)

// faults are the words by which nvidia-smi says that a GPU cannot be used.
var faults = []string{"GPU is lost", "GPU requires reset", "Unable to determine the device handle", "No devices were found"}

func faultIn(text string) string {
	for _, words := range faults {
		if strings.Contains(text, words) {
			return fmt.Sprintf("nvidia-smi says %q", words)
		}
	}
	return ""
}

func isMissing(err error) bool { return errors.Is(err, exec.ErrNotFound) }

// ask runs nvidia-smi. It may return the rows of some GPUs and an error about others.
func (m Machine) ask(ctx context.Context, more ...string) ([][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	out := &capped.Buffer{Limit: 64 << 10}
	cmd := exec.CommandContext(ctx, m.SMI, append([]string{query, "--format=csv,noheader,nounits"}, more...)...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = out, out, time.Second
	done := make(chan error, 1)
	go func() { done <- cmd.Run() }() // a process that hangs in the driver outlasts even SIGKILL
	select {
	case <-ctx.Done():
		return nil, fmt.Errorf("nvidia-smi does not answer: %w", ctx.Err())
	case err := <-done:
		rows, rest := readRows(string(out.Bytes))
		if err != nil {
			err = fmt.Errorf("nvidia-smi: %w: %.300s", err, rest)
		}
		return rows, err
	}
}

// readRows returns the rows in the output of nvidia-smi, and whatever else it says.
func readRows(text string) (rows [][]string, rest string) {
	for line := range strings.Lines(strings.ToValidUTF8(text, "?")) {
		if row := strings.Split(strings.TrimSpace(line), ", "); len(row) == columns {
			rows = append(rows, row)
		} else {
			rest += " " + line
		}
	}
	return rows, strings.Join(strings.Fields(rest), " ")
}

// namesOthers reports whether nvidia-smi has enough GPUs, but none with a UUID of these. A cloud's
// machine has such a CDI file if it came with its image, or after it was stopped and started.
func namesOthers(all []dcos.GPU, rows [][]string) bool {
	return len(rows) >= len(all) && !slices.ContainsFunc(all, func(g dcos.GPU) bool {
		return !strings.HasPrefix(g.Name, "GPU-") || slices.ContainsFunc(rows, func(row []string) bool { return row[colUUID] == g.Name })
	})
}

// examine fills in what nvidia-smi says about a GPU, given its answer for all. It reports whether
// it says anything. A GPU without a name gets only model and memory: its row may be that of another.
func (m Machine) examine(ctx context.Context, g *dcos.GPU, rows [][]string, err error) bool {
	i := slices.IndexFunc(rows, func(row []string) bool {
		return row[colUUID] == g.Name || row[colIndex] == g.Name || g.Name == "" && row[colIndex] == strconv.Itoa(g.Index)
	})
	if i < 0 && g.Name != "" && (err == nil || faultIn(err.Error()) != "") { // one lost GPU can spoil the answer for all
		if rows, err = m.ask(ctx, "--id="+g.Name); len(rows) == 1 {
			i = 0
		} else if err != nil {
			g.Fault = faultIn(err.Error())
		}
	}
	if i < 0 {
		return g.Fault != ""
	}
	row := rows[i]
	if mem, err := strconv.ParseUint(row[colMem], 10, 32); !strings.HasPrefix(row[colModel], "[") {
		if g.Model = fmt.Sprintf("%.60s", row[colModel]); err == nil {
			g.MemMiB = int64(mem)
		}
	}
	if g.Name == "" {
		return true
	}
	if percent, err := strconv.ParseUint(row[colBusy], 10, 8); err == nil {
		g.Busy, g.Measured = resource.Scalar(min(percent, 100)*10), true
	}
	g.Fault = faultIn(strings.Join(row, " "))
	if n, _ := strconv.ParseUint(row[colErrors], 10, 64); n > 0 { // [N/A] without ECC
		g.Fault = "its memory has had errors that ECC could not correct"
	}
	return true
}
