package cluster

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/config"
)

// defaultConfigFile is read if it exists and --config is not given.
const defaultConfigFile = "/etc/dcos/config.yaml"

// ConfigCommand returns `dcos config`.
func ConfigCommand(e *cmdline.Env) *cobra.Command {
	c := cmdline.CommandGroup("config", "Show and explain the configuration", "run")
	c.AddCommand(&cobra.Command{
		Use: "reference", Short: "Explain every configuration key", Args: cmdline.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			_, err := io.WriteString(e.Out, config.Reference())
			return err
		},
	})
	show := &cobra.Command{
		Use: "show ROLE", Short: "Show the values in effect for a master, agent or dev cluster; secrets are hidden",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 || (args[0] != "master" && args[0] != "agent" && args[0] != "dev") {
				return cmdline.Usagef("%s: expected one of master, agent or dev", cmd.CommandPath())
			}
			return nil
		},
	}
	file := configFlag(show)
	show.RunE = func(cmd *cobra.Command, args []string) error {
		conf, err := loadConfig(e, cmd, args[0], *file)
		if err != nil {
			return err
		}
		if args[0] == "dev" {
			conf = conf.ForDev()
		}
		return cmdline.PrintJSON(e, conf.Show())
	}
	c.AddCommand(show)
	return c
}

func configFlag(c *cobra.Command) *string {
	return c.Flags().String("config", "", "configuration file in YAML; the default is "+defaultConfigFile+", if it exists")
}

// loadConfig returns a role's configuration from file, environment and the
// command's flags.
func loadConfig(e *cmdline.Env, cmd *cobra.Command, role, file string) (config.Config, error) {
	if file == "" {
		file = e.Get("DCOS_CONFIG")
	}
	named := file != ""
	if !named && role != "dev" {
		file = defaultConfigFile
	}
	var content []byte
	if file != "" {
		b, err := os.ReadFile(file)
		switch {
		case err == nil:
			content = b
		case named || !errors.Is(err, fs.ErrNotExist):
			return config.Config{}, cmdline.UsageError{Err: fmt.Errorf("read configuration: %w", err)}
		}
	}
	c, err := config.Load(role, content, e.Environ, cmd.Flags())
	if config.InFile(err) {
		err = fmt.Errorf("%s: %w", file, err)
	}
	return c, err
}
