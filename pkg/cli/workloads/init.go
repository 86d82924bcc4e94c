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
	"slices"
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
	group           string // as --name gives it
	port            uint16
	dry             *bool
}

// InitCommand returns `dcos init`.
func InitCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "init [FOLDER|DOCKERFILE]", Short: "Write the definition that serves a folder with a Dockerfile or a compose file", GroupID: "use", Args: cmdline.RangeArgs(0, 1),
		Long: "For a Dockerfile, write dcos.yaml, and .dockerignore if it is missing. For a compose file, write\n" +
			"compose.override.yaml with a host name for its web server. It overwrites nothing, and needs no cluster.",
		Example: "  dcos init\n  dcos init shop/ --host shop.example.com --port 3000",
	}
	s := &starting{e: e, dry: cmdline.DryRunFlag(c)}
	c.Flags().StringVar(&s.group, "name", "", "the `group` of the app, such as shop/blog (default: the folder's name)")
	c.Flags().StringVar(&s.host, "host", "", "the host `name` to serve (default: NAME.localhost)")
	c.Flags().Uint16Var(&s.port, "port", 0, "the `port` that the server listens on (default: that in the Dockerfile or the compose file)")
	c.RunE = func(c *cobra.Command, args []string) error {
		s.dir = orHere(args)[0]
		run := s.run
		if dir := filepath.Dir(s.dir); filepath.Base(s.dir) == build.UsualFile(dir) {
			s.dir, run = dir, s.forDockerfile
		}
		id, err := dcos.ParseAppID(cmp.Or(s.group, compose.Slug(filepath.Base(realPath(s.dir)))))
		if s.name, s.host = string(id), strings.ToLower(cmp.Or(s.host, path.Base(string(id))+".localhost")); err != nil {
			return cmdline.Usagef("%v: give another with --name", err)
		} else if !dnsname.ValidAlias(s.host) || !strings.Contains(s.host, ".") {
			return cmdline.Usagef("--host: got %q, expected a name like shop.example.com", s.host)
		}
		return run(c.Context())
	}
	return c
}

func (s *starting) run(ctx context.Context) error {
	names, _ := fs.Glob(os.DirFS(s.dir), "*compose*") // the pattern is well-formed
	files := compose.Pick(names)
	if files == nil {
		return s.forDockerfile(ctx)
	} else if file := build.UsualFile(s.dir); file != "" {
		fmt.Fprintf(s.e.Err, "Using %s; to serve the Dockerfile alone: dcos init %s\n", files[0], filepath.Join(s.dir, file))
	}
	err := s.forCompose(ctx, files)
	if s.group != "" { // in the file, it would rename Docker's project too
		return s.next(err, " --name "+s.group)
	}
	return s.next(err, "")
}

// next names the next command, unless there is an error, which it returns.
func (s *starting) next(err error, flags string) error {
	if err == nil && !*s.dry {
		fmt.Fprintln(s.e.Err, "Next:", strings.TrimSuffix("dcos apply "+s.dir, " .")+flags)
	}
	return err
}

func (s *starting) forDockerfile(context.Context) error {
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
		return cmdline.Usagef("the last stage of %s names no port with EXPOSE: give the one that the server listens on with --port", file)
	}
	if err := s.write(projectFile, fmt.Sprintf(firstApp, s.name, port, s.hosts("${DCOS_SUFFIX}"))); err != nil {
		return err
	} else if volumes {
		fmt.Fprintf(s.e.Err, "Warning: %s has a VOLUME, whose files are lost at each release: to keep them, add a persistent volume to %s\n", file, projectFile)
	}
	return s.next(s.ignore(), "")
}

// ignore writes .dockerignore if it is missing.
func (s *starting) ignore() error {
	if _, err := os.Lstat(filepath.Join(s.dir, ".dockerignore")); err == nil {
		return nil
	}
	if found, _ := fs.Glob(os.DirFS(s.dir), ".env*"); len(found) > 0 { // the pattern is well-formed
		fmt.Fprintf(s.e.Err, "Warning: .dockerignore keeps %s out of the image: give variables under env in %s, or add a line like !%s\n", strings.Join(found, ", "), projectFile, found[0])
	}
	return s.write(".dockerignore", ".git\n.env*\n**/node_modules\n"+projectFile+"\n")
}

// hosts returns a name that differs in each environment.
func (s *starting) hosts(suffix string) string { return strings.Replace(s.host, ".", suffix+".", 1) }

// stage is what a stage of a Dockerfile says about its server.
type stage struct {
	ports   []string // the likeliest first
	volumes bool
}

// lastStage includes what that stage inherits from others.
func lastStage(dockerfile string) *stage {
	vars, stages, now := map[string]string{}, map[string]*stage{}, &stage{}
	own := 0 // how many of the ports are not inherited
	value := func(text string) string {
		name, otherwise, _ := strings.Cut(text, ":-")
		return cmp.Or(vars[name], otherwise)
	}
	for line := range strings.Lines(strings.NewReplacer("\\\n", " ", "\\\r\n", " ", `"`, "", "'", "").Replace(strings.ToUpper(dockerfile))) {
		words := slices.DeleteFunc(strings.Fields(os.Expand(line, value)), func(word string) bool { return strings.HasPrefix(word, "--") })
		if len(words) < 2 {
			continue
		}
		switch args := words[1:]; words[0] {
		case "FROM":
			base := *cmp.Or(stages[args[0]], &stage{})
			if now, own = &base, 0; len(args) > 1 {
				stages[args[len(args)-1]] = now
			}
		case "VOLUME":
			now.volumes = true
		case "EXPOSE":
			now.ports = slices.Concat(now.ports[:own], args, now.ports[own:])
			own += len(args)
		case "ARG", "ENV":
			if !strings.Contains(args[0], "=") { // as in ENV PORT 80
				args = []string{strings.Join(args, "=")}
			}
			for _, arg := range args {
				if name, text, ok := strings.Cut(arg, "="); ok {
					vars[name] = text
				}
			}
		}
	}
	return now
}

// exposed returns the port that most likely serves plain HTTP, or 0, and whether the image has volumes.
func exposed(dockerfile string) (port uint16, volumes bool) {
	const ssh, https, debugger = 22, 443, 9229
	last := lastStage(dockerfile)
	for _, word := range last.ports {
		if n, err := strconv.ParseUint(strings.TrimSuffix(word, "/TCP"), 10, 16); err == nil && n != ssh && n != https && n != debugger {
			return uint16(n), last.volumes
		}
	}
	return 0, last.volumes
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
	fmt.Fprintf(s.e.Err, "%s will lead to the port %s of the service %s; --port chooses another\n", s.host, port, service)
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
