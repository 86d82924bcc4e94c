package workloads

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/jmx"
	"github.com/dcos-go/dcos/pkg/client"
)

func serviceFigures(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "figures SERVICE", Short: "Show how a service is doing, in the figures of its package", Args: cmdline.ExactArgs(1),
		ValidArgsFunction: cmdline.Complete(e, serviceNames), Example: "  dcos service figures kafka",
	}
	asJSON := cmdline.JSONFlag(c)
	c.RunE = withService(e, func(ctx context.Context, api *client.Client, id string, _ []string) error {
		all, err := api.Figures(ctx, id)
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, all, err)
		}
		t := cmdline.NewTable("FIGURE", "VALUE", "INSTANCES")
		for _, f := range all.Figures {
			total, each := "unknown", []string{}
			if f.Value != nil {
				total = figureWords(*f.Value, f.Unit)
			}
			for _, name := range slices.Sorted(maps.Keys(f.Instances)) {
				each = append(each, name+": "+figureWords(f.Instances[name], f.Unit))
			}
			t.Add(f.Title, total, strings.Join(each, ", "))
		}
		for _, name := range slices.Sorted(maps.Keys(all.Unread)) {
			cmdline.PrintWarning(e, cmdline.Printable(name+" is not counted: "+all.Unread[name]))
		}
		return t.Write(e, "no instance of "+id+" has figures")
	})
	return c
}

func figureWords(n float64, unit string) string {
	if unit == "bytes" && n >= 1<<20 {
		return cmdline.Mebibytes(int64(n))
	}
	return strconv.FormatFloat(math.Round(n*1000)/1000, 'f', -1, 64) + map[string]string{"bytes": " B", "seconds": " s", "percent": "%"}[unit]
}

// JmxCommand returns the command by which packages read the figures of a Java server.
func JmxCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{Use: "jmx NAME=BEAN/ATTRIBUTE...", Short: "Print numbers of a Java server on this machine", Hidden: true, Args: cmdline.RangeArgs(1, 100)}
	port := c.Flags().Uint16("port", 0, "the port of JMX on 127.0.0.1")
	file := c.Flags().String("login", "", "a file whose first entry is a user, a blank and a password")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if *port == 0 {
			return cmdline.Usagef("--port is missing")
		}
		login, err := jmxLogin(*file)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), 20*time.Second)
		defer cancel()
		session, err := jmx.Open(ctx, *port, login)
		if err != nil {
			return err
		}
		defer session.Close(ctx)
		for _, arg := range args {
			name, rest, _ := strings.Cut(arg, "=")
			at := strings.LastIndexByte(rest, '/')
			if at < 0 {
				return cmdline.Usagef("got %q, expected NAME=BEAN/ATTRIBUTE", arg)
			}
			switch n, err := session.Number(ctx, rest[:at], rest[at+1:]); {
			case err == nil:
				fmt.Fprintln(e.Out, name, strconv.FormatFloat(n, 'f', -1, 64))
			case !errors.Is(err, jmx.ErrNoBean):
				return err
			}
		}
		return nil
	}
	return c
}

// jmxLogin returns the user and password in a file, or nil if it has none.
func jmxLogin(file string) ([]string, error) {
	if file == "" {
		return nil, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, cmdline.FileError(err)
	}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if at := strings.IndexAny(line, " \t"); at > 0 && line[0] != '#' {
			return []string{line[:at], strings.TrimSpace(line[at:])}, nil
		}
	}
	return nil, nil
}
