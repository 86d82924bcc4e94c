package cluster

import (
	"context"
	"fmt"
	"os"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/images"
	"github.com/dcos-go/dcos/pkg/client"
)

// installBundle installs the binary of a bundle, and then loads its images.
func installBundle(ctx context.Context, e *cmdline.Env, in *installing) error {
	if o := &in.options; o.Role == installer.RoleAgent || len(o.Join) > 0 || o.NoStart || in.back || in.restore.wanted() {
		return cmdline.Usagef("--bundle cannot be combined with --role agent, --join, --no-start, --back and --restore: leave it out, and give the running cluster its images with `dcos bundle load`")
	}
	b, err := images.OpenBundle(ctx, in.bundle)
	if err != nil {
		return err
	}
	defer b.Close()
	install, connect := installHosts, func() (*client.Client, error) { return connectTo(ctx, e, in.file) }
	if in.hosts == "" {
		install, connect = installLocal, func() (*client.Client, error) { return localAdmin(ctx, installer.DefaultPaths()) }
		err = b.CheckProgram()
	} else if in.binary == "" {
		in.binary, err = b.ExtractBinary()
		defer os.Remove(in.binary)
	}
	if err != nil {
		return err
	}
	if err := install(ctx, e, in); err != nil {
		return err
	}
	if in.options.DryRun {
		for _, name := range b.Images() {
			fmt.Fprintln(e.Err, "Would load", name)
		}
		return nil
	}
	api, err := connect()
	if err == nil {
		defer api.Close()
		_, err = b.Load(ctx, e, api, false)
	}
	if err != nil {
		fmt.Fprintf(e.Err, "dcos is installed, but lacks images. Where you are logged in, run: dcos bundle load %s\n", in.bundle)
	}
	return err
}
