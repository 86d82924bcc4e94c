package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// cloudProgram notes each call for a machine in a file beside itself. Its machines never boot.
const cloudProgram = `#!/bin/sh
case $1 in
start) : >"$0.called"; echo "{\"id\": \"m$$\"}" ;;
list) echo '{"machines": []}' ;;
esac
`

// poolCall measures the time from the POST of an app that fits nowhere to the call of the provider.
func poolCall(ctx context.Context, b *bench) (_ []figure, err error) {
	dir, err := os.MkdirTemp("", "dcos-bench-cloud-")
	if err != nil {
		return nil, fmt.Errorf("make a directory for the provider: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	program := filepath.Join(dir, "cloud")
	if err := os.WriteFile(program, []byte(cloudProgram), 0o700); err != nil {
		return nil, fmt.Errorf("write the provider: %w", err)
	}
	r, err := b.dev(ctx, "--pool-programs", dir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.end()) }()
	const pool = `{name: burst, max: 1000, masters: [127.0.0.1], command: {program: cloud}, types: [{name: big, cpus: 1000, memGiB: 8, pricePerHour: 1}]}`
	if _, err := r.client.AddPools(ctx, client.PoolText{Text: pool}); err != nil {
		return nil, fmt.Errorf("add the pool: %w", err)
	}
	var seconds []float64
	for round := range b.rounds {
		b.say("pool-call %d of %d", round+1, b.rounds)
		from := time.Now()
		if _, err := r.client.CreateApp(ctx, fmt.Appendf(nil, `{"id":"/large-%d","cmd":"true","cpus":900}`, round)); err != nil {
			return nil, fmt.Errorf("create an app: %w", err)
		}
		err := await(ctx, "the call of the provider", 2*time.Millisecond, r.children, func() (bool, error) { return os.Remove(program+".called") == nil, nil })
		if err != nil {
			return nil, err
		}
		seconds = append(seconds, time.Since(from).Seconds())
	}
	if _, err := r.client.ForgetPool(ctx, "burst"); err != nil { // the end of the cluster would wait for its machines
		return nil, fmt.Errorf("forget the pool: %w", err)
	}
	return []figure{summarize("pool-call", seconds, "a program as the provider")}, nil
}
