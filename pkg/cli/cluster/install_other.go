//go:build !linux || !cgo

package cluster

import (
	"context"
	"errors"
	"runtime"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

// installLocal refuses: this program has no masters and agents.
func installLocal(context.Context, *cmdline.Env, *installing) error {
	if runtime.GOOS == "linux" {
		return onlyClient()
	}
	return cmdline.Usagef("dcos runs on Linux: install several machines from here with --hosts FILE, or run this command on each of them")
}

func localAdmin(context.Context, installer.Paths) (*client.Client, error) {
	return nil, errors.ErrUnsupported
}

func restoreLocal(ctx context.Context, e *cmdline.Env, in *installing) error {
	return installLocal(ctx, e, in)
}

func restoreState(ctx context.Context, e *cmdline.Env, _ restoreOrder) (client.Recovery, error) {
	return client.Recovery{}, installLocal(ctx, e, &installing{})
}
