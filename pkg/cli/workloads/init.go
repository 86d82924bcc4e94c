package workloads

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/build"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest/compose"
	"github.com/dcos-go/dcos/pkg/peer/dnsname"
)

// projectFile holds the definitions of a folder of source code.
const projectFile = "dcos.yaml"

const firstApp = `id: %s${DCOS_SUFFIX}/web
cpus: 0.1
mem: 512
resourceLimits: {cpus: unlimited}
networks: [{mode: container}]
container:
  docker: {build: .}
  portMappings: [{containerPort: %d}]
env: {PORT: %[2]d}
healthChecks: [{protocol: TCP, delaySeconds: 0.2, intervalSeconds: 2}]
routes:
  - host: %s
`

const firstRoute = `# Docker ignores x-dcos.
services:
  %q:
    x-dcos:
      routes:
        - host: %s
          port: %s
`

// starting is one use of `dcos init`.
type starting struct {
	e               *cmdline.Env
	dir, name, host string
	port            uint16
	dry             *bool
}

// InitCommand returns `dcos init`.
func InitCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "init [FOLDER]", Short: "Write the definition that serves a folder with a Dockerfile or a compose file", GroupID: "use", Args: cmdline.RangeArgs(0, 1),
		Long: "For a Dockerfile, write dcos.yaml, and .dockerignore if it is missing. For a compose file, write\n" +
			"compose.override.yaml with a host name for its web server. It overwrites nothing, and needs no cluster.",
		Example: "  dcos init\n  dcos init shop/ --host shop.example.com --port 3000",
	}
	s := &starting{e: e, dry: cmdline.DryRunFlag(c)}
	c.Flags().StringVar(&s.name, "name", "", "the `group` of the app, such as shop/blog (default: the folder's name)")
	c.Flags().StringVar(&s.host, "host", "", "the host `name` to serve (default: NAME.localhost)")
	c.Flags().Uint16Var(&s.port, "port", 0, "the `port` that the server listens on (default: that in the Dockerfile or the compose file)")
	c.RunE = func(c *cobra.Command, args []string) error {
		s.dir = orHere(args)[0]
		id, err := dcos.ParseAppID(cmp.Or(s.name, compose.Slug(filepath.Base(realPath(s.dir)))))
		if s.name, s.host = string(id), strings.ToLower(cmp.Or(s.host, path.Base(string(id))+".localhost")); err != nil {
			return cmdline.Usagef("%v: give another with --name", err)
		} else if !dnsname.ValidAlias(s.host) || !strings.Contains(s.host, ".") {
			return cmdline.Usagef("--host: got %q, expected a name like shop.example.com", s.host)
		}
		if err = s.run(c.Context()); err == nil && !*s.dry {
			fmt.Fprintln(e.Err, "Next:", strings.TrimSuffix("dcos apply "+s.dir, " ."))
		}
		return err
	}
	return c
}

func (s *starting) run(ctx context.Context) error {
	names, _ := fs.Glob(os.DirFS(s.dir), "*compose*") // the pattern is well-formed
	if files := compose.Pick(names); files != nil {
		return s.forCompose(ctx, files)
	}
	file := build.UsualFile(s.dir)
	if file == "" {
		return cmdline.Usagef("%s has neither a Dockerfile nor a compose file: add one, or name the folder that has it", realPath(s.dir))
	}
	text, err := build.ReadText(filepath.Join(s.dir, file))
	if err != nil {
		return err
	}
	port, volumes := exposed(string(text))
	if port = cmp.Or(s.port, port); port == 0 {
		return cmdline.Usagef("%s names no port with EXPOSE: give the one that the server listens on with --port", file)
	}
	if err := s.write(projectFile, fmt.Sprintf(firstApp, s.name, port, s.hosts("${DCOS_SUFFIX}"))); err != nil {
		return err
	} else if volumes {
		fmt.Fprintf(s.e.Err, "Warning: %s has a VOLUME, whose files are lost at each release: to keep them, add a persistent volume to %s\n", file, projectFile)
	}
	if _, err := os.Lstat(filepath.Join(s.dir, ".dockerignore")); err == nil {
		return nil
	}
	return s.write(".dockerignore", ".git\n.env\n.env.*\n**/node_modules\n"+projectFile+"\n")
}

// hosts returns a name that differs in each environment.
func (s *starting) hosts(suffix string) string { return strings.Replace(s.host, ".", suffix+".", 1) }

// exposed returns the first TCP port of the last stage that has any, and whether a stage has volumes.
func exposed(dockerfile string) (port uint16, volumes bool) {
	vars, found := map[string]string{}, false
	for line := range strings.Lines(strings.NewReplacer("\\\n", " ", "\\\r\n", " ", `"`, "").Replace(dockerfile)) {
		words := append(strings.Fields(os.Expand(line, func(name string) string { return vars[name] })), "")
		for _, word := range words[1:] {
			switch strings.ToUpper(words[0]) {
			case "FROM":
				found = false
			case "VOLUME":
				volumes = true
			case "ARG", "ENV":
				if name, value, ok := strings.Cut(word, "="); ok {
					vars[name] = value
				}
			case "EXPOSE":
				if n, err := strconv.ParseUint(strings.TrimSuffix(word, "/tcp"), 10, 16); err == nil && !found {
					port, found = uint16(n), true
				}
			}
		}
	}
	return port, volumes
}

func (s *starting) forCompose(ctx context.Context, names []string) error {
	o := compose.Options{Folder: s.dir, Environ: s.e.Environ}
	for _, name := range names {
		o.Files = append(o.Files, filepath.Join(s.dir, name))
	}
	service, port, err := compose.WebServer(ctx, o, s.port)
	if err != nil {
		return err
	}
	text := fmt.Sprintf(firstRoute, service, s.hosts("${DCOS_SUFFIX:-}"), port)
	if len(names) > 1 {
		fmt.Fprint(s.e.Out, text)
		return cmdline.Usagef("%s exists, and stays as it is: add these lines to it", names[1])
	}
	return s.write(strings.Replace(names[0], ".", ".override.", 1), text)
}

func (s *starting) write(name, text string) error {
	if name = filepath.Join(s.dir, name); *s.dry {
		fmt.Fprintf(s.e.Out, "# Would write %s\n%s", name, text)
		return nil
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644) //nolint:gosec // source code, without secrets
	if errors.Is(err, fs.ErrExist) {
		return cmdline.Usagef("%s exists, and stays as it is: run `dcos apply`, or see a new one with --dry-run", name)
	} else if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err = cmp.Or(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(name))
	}
	fmt.Fprintln(s.e.Out, "Wrote", name)
	return nil
}
