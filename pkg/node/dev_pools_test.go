package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
)

// labProgram is a provider whose one machine is a file beside it.
const labProgram = `#!/bin/sh
cd "${0%/*}"
case $1 in
start) sed 's/.*\("rental":"[^"]*"\).*/{"id":"box-1",\1}/' >new; mv new machine; cat machine;;
list) echo "{\"machines\":[$(cat machine)]}";;
stop) sed 's/}/,"state":"gone"}/' machine >new; mv new machine;;
esac
`

// rentAndEnd runs the master of a dev cluster until it has noted a rented machine. It returns what
// the provider and the data directory say of the machine afterwards.
func rentAndEnd(ctx context.Context, t *testing.T) (machine, noted string) {
	t.Helper()
	c := config.Defaults().ForDev()
	c.DataDir, c.PoolPrograms, c.PeerPort, c.APIPort = t.TempDir(), t.TempDir(), 0, 0
	if err := errors.Join(os.Chmod(c.PoolPrograms, 0o755), os.WriteFile(filepath.Join(c.PoolPrograms, "lab"), []byte(labProgram), 0o755)); err != nil {
		t.Fatal(err)
	}
	ctx, end := context.WithTimeout(ctx, time.Minute)
	defer end()
	rent := func(r Ready) {
		defer end()
		api, err := client.New(client.Config{URL: r.URL, Token: r.Token})
		if err == nil {
			_, err = api.AddPools(ctx, client.PoolText{Text: "{name: lab, min: 1, max: 1, types: [m5.large], command: {program: lab}}"})
		}
		for tick := time.Tick(10 * time.Millisecond); err == nil && !strings.Contains(datadir.Rented(c.DataDir), "box-1"); <-tick {
			err = ctx.Err()
		}
		if err != nil {
			t.Errorf("rent a machine: %v; noted: %q", err, datadir.Rented(c.DataDir))
		}
	}
	p := &process{c: c, log: slog.New(slog.DiscardHandler), dev: true, ready: rent}
	if err := p.run(ctx, true, false); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(c.PoolPrograms, "machine"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text), datadir.Rented(c.DataDir)
}

func TestATemporaryDevClusterReturnsItsMachines(t *testing.T) {
	t.Parallel()
	if machine, noted := rentAndEnd(WithEphemeral(t.Context()), t); !strings.Contains(machine, "gone") || noted != "" {
		t.Errorf("the provider has %s, and the user is told of %q", machine, noted)
	}
}

func TestADevClusterThatIsKeptKeepsAndNamesItsMachines(t *testing.T) {
	t.Parallel()
	if machine, noted := rentAndEnd(t.Context(), t); strings.Contains(machine, "gone") || !strings.Contains(noted, "box-1 of pool lab") {
		t.Errorf("the provider has %s, and the user is told of %q", machine, noted)
	}
}
