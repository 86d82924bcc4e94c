package monitoring

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// TopCommand returns `dcos top`.
func TopCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "top [apps|nodes]", Short: "Show the live resource usage of apps or nodes", Args: cmdline.RangeArgs(0, 1), GroupID: "see",
		ValidArgs: []string{"apps", "nodes"},
		Long: "Show what apps or nodes use, highest first. On a terminal, the view follows the cluster until you\n" +
			"press q; elsewhere it is printed once. A dash means that the use is not known. Apps with routes\n" +
			"also show their requests and errors per second, and the mean latency.",
		Example: "  dcos top\n  dcos top --sort errors\n  dcos top nodes --sort mem --once",
	}
	asJSON := cmdline.JSONFlag(c)
	once := c.Flags().Bool("once", false, "print a table and exit")
	sort := c.Flags().String("sort", "cpus", "what to sort by: "+topOrderNames)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		v := &TopView{Of: "app", Sort: *sort}
		if len(args) > 0 {
			of, ok := map[string]string{"apps": "app", "nodes": "node"}[args[0]]
			if !ok {
				return cmdline.Usagef("%q: expected apps or nodes", args[0])
			}
			v.Of = of
		}
		if topOrders[v.Sort] == nil {
			return cmdline.Usagef("--sort %q: expected %s", *sort, topOrderNames)
		}
		if *asJSON {
			now, err := api.UseNow(ctx, v.Of)
			return cmdline.PrintAnswer(e, now, err)
		}
		in, isFile := e.In.(*os.File)
		if e.TTY && !*once && isFile && term.IsTerminal(int(in.Fd())) {
			return watchTop(ctx, e, api, v, in)
		}
		if err := v.fetch(ctx, api); err != nil {
			return err
		}
		_, err := io.WriteString(e.Out, v.Draw(e.Width, 0))
		return err
	})
	return c
}

// fetch reads what the view shows. It leaves out the line about the cluster if the user
// may not read nodes.
func (v *TopView) fetch(ctx context.Context, api *client.Client) error {
	now, err := api.UseNow(ctx, v.Of)
	if err != nil {
		return err
	}
	cluster, err := api.UseHistory(ctx, "cluster", "", "hour")
	if err != nil && !errors.Is(err, dcos.ErrDenied) {
		return err
	}
	v.Rows, v.Cluster = now.Items, cluster
	return nil
}

// The intervals of `dcos top`.
const (
	TopEvery = 5 * time.Second // between two reads
	TopDraws = time.Second     // between two draws, which follow the terminal's size
)

// watchTop shows the view on a terminal until q is pressed or ctx ends.
func watchTop(ctx context.Context, e *cmdline.Env, api *client.Client, v *TopView, in *os.File) error {
	state, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return fmt.Errorf("put the terminal into raw mode: %w", err)
	}
	fmt.Fprint(e.Out, "\x1b[?1049h\x1b[?25l") // another screen, without a cursor
	defer func() {
		fmt.Fprint(e.Out, "\x1b[?25h\x1b[?1049l")
		_ = term.Restore(int(in.Fd()), state)
	}()
	keys := make(chan byte)
	go func() { // until the process ends, because reading a terminal cannot be interrupted
		var b [1]byte
		for {
			if _, err := in.Read(b[:]); err != nil {
				close(keys)
				return
			}
			keys <- b[0]
		}
	}()
	size := func() (width, height int) {
		if w, h, err := term.GetSize(int(in.Fd())); err == nil && w > 0 && h > 0 {
			return w, h
		}
		return 80, 24
	}
	return v.Follow(ctx, e.Out, keys, size, func(ctx context.Context, v *TopView) error { return v.fetch(ctx, api) })
}

// Follow draws the view and obeys keys until q, the end of the keys, or the end of ctx.
func (v *TopView) Follow(ctx context.Context, to io.Writer, keys <-chan byte, size func() (width, height int), fetch func(context.Context, *TopView) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		view TopView
		err  error
	}
	answers := make(chan answer, 1)
	ask := func() {
		next := *v
		go func() { // one at a time; the channel has room for its answer
			err := fetch(ctx, &next)
			answers <- answer{next, err}
		}()
	}
	asking, asked := true, time.Now()
	ask()
	redraw := time.NewTicker(TopDraws)
	defer redraw.Stop()
	defer func() {
		if cancel(); asking {
			<-answers
		}
	}()
	for {
		select {
		case <-ctx.Done():
			return nil
		case a := <-answers:
			asking = false
			if v.trouble = ""; a.err != nil {
				v.trouble = a.err.Error()
			} else if a.view.Of == v.Of {
				v.Rows, v.Cluster, v.Loaded = a.view.Rows, a.view.Cluster, true
			} else {
				asked = time.Time{} // the user asks for something else now
			}
		case key, ok := <-keys:
			if !ok || !v.Press(key) {
				return nil
			}
			if !v.Loaded {
				asked = time.Time{}
			}
		case <-redraw.C:
		}
		if !asking && time.Since(asked) >= TopEvery {
			asking, asked = true, time.Now()
			ask()
		}
		if err := v.show(to, size); err != nil {
			return err
		}
	}
}
