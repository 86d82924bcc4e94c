package images

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/build"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest"
)

// Builds are those of one command.
type Builds struct {
	Env      *cmdline.Env
	Warnings manifest.Problems
	rebuild  bool
	timeout  time.Duration
	folders  []*build.Folder
	names    map[string]string // of the images, by what was asked for
}

// Flags adds the flags that say how to build.
func (b *Builds) Flags(c *cobra.Command) {
	c.Flags().BoolVar(&b.rebuild, "rebuild", false, "build without the cache and on the newest base images, even if nothing has changed")
	c.Flags().DurationVar(&b.timeout, "build-timeout", build.DefaultTimeout, "stop a build after this long")
}

// Add reads the folder of a build, and returns the name that its image will have.
func (b *Builds) Add(ctx context.Context, how manifest.Build) (string, error) {
	local := func(name string) string {
		if filepath.IsAbs(name) {
			return name
		}
		return filepath.Join(filepath.Dir(how.At.File), name)
	}
	f := &build.Folder{Dir: local(how.Context), NewBuild: client.NewBuild{
		Image: how.Repository, Dockerfile: how.Inline, Target: how.Target, Args: how.Args, Secrets: map[string]client.BuildSecret{},
		NoCache: b.rebuild, TimeoutSeconds: int(math.Ceil(b.timeout.Seconds())),
	}}
	for name, s := range how.Secrets {
		var err error
		if f.Secrets[name], err = b.secret(s, local); err != nil {
			return "", fmt.Errorf("secret %s: %w", name, err)
		}
	}
	asked, _ := json.Marshal([]any{f, how.Dockerfile}) // it has only texts and numbers
	if image := b.names[string(asked)]; image != "" {
		return image, nil
	} else if err := f.Read(ctx, how.Dockerfile); err != nil {
		return "", err
	} else if b.names == nil {
		b.names = map[string]string{}
	}
	for _, how.At.Text = range f.Warnings {
		b.Warnings = append(b.Warnings, how.At)
	}
	f.Image = dcos.ImageName{Repository: how.Repository, Tag: build.Tag(&f.NewBuild)}.String()
	if !slices.ContainsFunc(b.folders, func(other *build.Folder) bool { return other.Image == f.Image }) {
		b.folders = append(b.folders, f)
	}
	b.names[string(asked)] = f.Image
	return f.Image, nil
}

func (b *Builds) secret(s manifest.BuildSecret, local func(string) string) (_ client.BuildSecret, err error) {
	switch one := cmp.Or(s.Source, s.File, s.Env); {
	case one != s.Source+s.File+s.Env, one == "" && s.Value == nil:
		err = errors.New("expected one of source, file and env")
	case s.File != "":
		s.Value, err = build.ReadSecret(local(s.File))
	case s.Env != "":
		if s.Value = []byte(b.Env.Get(s.Env)); len(s.Value) == 0 {
			err = fmt.Errorf("the variable %s is not set", s.Env)
		}
	}
	return client.BuildSecret{Source: s.Source, Value: s.Value}, err
}

// Run builds the images that the cluster lacks, and reports whether there are any. A dry run only says so.
func (b *Builds) Run(ctx context.Context, api *client.Client, dry bool) (built bool, err error) {
	for _, f := range b.folders {
		name, _ := dcos.OwnImage(f.Image)
		all, err := client.All(ctx, api.Images, client.Query{Filter: "repository=" + name.Repository})
		switch {
		case err != nil:
		case !b.rebuild && slices.ContainsFunc(all, func(i client.Image) bool { return slices.Contains(i.Tags, name.Tag) && !i.Incomplete }):
			continue
		case dry:
			fmt.Fprintf(b.Env.Err, "Would build %s from %s\n", f.Image, cmdline.Printable(f.Dir))
		default:
			fmt.Fprintf(b.Env.Err, "Building %s from %s\n", f.Image, cmdline.Printable(f.Dir))
			_, err = b.run(ctx, api, f)
		}
		if built = true; err != nil {
			return false, err
		}
	}
	return built, nil
}

func (b *Builds) run(ctx context.Context, api *client.Client, f *build.Folder) (string, error) {
	image, err := api.Build(ctx, f.NewBuild, f.Send, printable{b.Env.Err})
	if failed, ok := errors.AsType[*client.Error](err); ok && errors.Is(err, dcos.ErrConflict) { // scripts retry after a conflict
		err = errors.New(strings.TrimPrefix(failed.Message, dcos.ErrConflict.Error()+": "))
	} else if errors.Is(err, dcos.ErrUnknown) {
		err = fmt.Errorf("the build broke off, and nothing was released; repeat the command: %w", err)
	}
	return image, err
}

// printable keeps the output of a build from steering the terminal.
type printable struct{ to io.Writer }

// Write implements io.Writer.
func (p printable) Write(text []byte) (int, error) {
	lines := strings.Split(strings.ReplaceAll(string(text), "\t", "    "), "\n")
	for i, line := range lines {
		lines[i] = cmdline.Printable(strings.TrimSuffix(line, "\r"))
	}
	_, err := io.WriteString(p.to, strings.Join(lines, "\n"))
	return len(text), err
}

// BuildCommand returns `dcos build`.
func BuildCommand(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "build [FOLDER] --tag NAME", Short: "Build an image in the cluster, from a Dockerfile", GroupID: "use", Args: cmdline.RangeArgs(0, 1),
		Long: "Build an image in the cluster, keep it there, and print the name by which definitions run it. Only changed files are sent.\n" +
			"The build ends if the command is stopped. dcos apply builds by itself where a definition has `build`.",
		Example: "  dcos build --tag shop/web:1.2\n  dcos build web/ --tag shop/web --build-arg VERSION=1.2 --secret id=npmrc,src=$HOME/.npmrc",
	}
	b, dry, asJSON := &Builds{Env: e}, cmdline.DryRunFlag(c), cmdline.JSONFlag(c)
	b.Flags(c)
	tags := c.Flags().StringArrayP("tag", "t", nil, "the `name` of the image, which begins with the group that owns it")
	read := buildFlags(e, c)
	c.RunE = cmdline.WithClient(e, func(ctx context.Context, api *client.Client, args []string) error {
		if len(*tags) != 1 {
			return cmdline.Usagef("the image needs one name: give --tag GROUP/NAME:TAG once; a further build for another name comes from the cache")
		}
		name, err := parseName((*tags)[0])
		if err != nil {
			return err
		}
		how, err := read(strings.Join(args, ""))
		if err == nil {
			_, err = b.Add(ctx, how)
		}
		if err != nil {
			return cmp.Or(ctx.Err(), cmdline.Usagef("%v", err))
		}
		for _, w := range b.Warnings {
			fmt.Fprintln(e.Err, "Warning:", cmdline.Printable(w.Text))
		}
		f := b.folders[0]
		if f.Image = name.String(); *dry {
			return cmdline.DryRun(e, api, func(api *client.Client) error { _, err := b.run(ctx, api, f); return err })
		}
		image, err := b.run(ctx, api, f)
		if err != nil || *asJSON {
			return cmdline.PrintAnswer(e, map[string]string{"image": image}, err)
		}
		fmt.Fprintln(e.Out, image)
		return nil
	})
	return c
}

// buildFlags adds the flags of `docker build` that say what to build.
func buildFlags(e *cmdline.Env, c *cobra.Command) func(folder string) (manifest.Build, error) {
	file := c.Flags().StringP("file", "f", "", "the `path` of the Dockerfile (default: that in the folder)")
	target := c.Flags().String("target", "", "the `stage` to build (default: the last)")
	args := c.Flags().StringArray("build-arg", nil, "an argument as `NAME=VALUE`, or NAME for a variable of the shell")
	secrets := c.Flags().StringArray("secret", nil, "a secret as `id=NAME,src=FILE`, id=NAME,env=VARIABLE or, for one of the cluster's, id=NAME,secret=ID")
	return func(folder string) (how manifest.Build, err error) {
		how = manifest.Build{Context: folder, Target: *target, Args: map[string]string{}, Secrets: map[string]manifest.BuildSecret{}}
		for _, text := range *args {
			if name, value, given := strings.Cut(text, "="); given {
				how.Args[name] = value
			} else if value = e.Get(name); value != "" {
				how.Args[name] = value
			}
		}
		for _, text := range *secrets {
			var s manifest.BuildSecret
			var id, kind string
			for pair := range strings.SplitSeq(text, ",") {
				key, value, _ := strings.Cut(pair, "=")
				to := map[string]*string{"id": &id, "type": &kind, "src": &s.File, "source": &s.File, "env": &s.Env, "secret": &s.Source}[key]
				if to == nil || key == "type" && value != "file" && value != "env" {
					return how, errors.New("--secret: expected id=NAME and one of src=FILE, env=VARIABLE and secret=ID, with a comma between them")
				}
				*to = value
			}
			if kind == "env" || s.File+s.Env+s.Source == "" && kind == "" { // as in Docker
				s.Env, s.File = cmp.Or(s.Env, s.File, id), ""
			}
			how.Secrets[id] = s
		}
		if *file != "" {
			how.Dockerfile, err = filepath.Abs(*file)
		}
		return how, err
	}
}
