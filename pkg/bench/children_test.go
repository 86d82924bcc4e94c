package bench_test

import (
	"os"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/dcos-go/dcos/pkg/cli"
)

// TestMain lets this test program act as the binary: benchmarks and agents start
// it with a command as the first argument, never with a flag.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		os.Exit(cli.Main())
	}
	goleak.VerifyTestMain(m)
}
