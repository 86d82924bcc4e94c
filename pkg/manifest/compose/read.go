package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/sirupsen/logrus" //nolint:depguard // compose-go warns through it

	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/lazy"
	"github.com/dcos-go/dcos/pkg/manifest"
)

// maxText bounds a compose file and a file of variables, in bytes.
const maxText = 1 << 20

// reading is a project as compose-go has read it.
type reading struct {
	sources
	project *types.Project
	nested  string // the project's group, unless that is at the top
	alone   bool   // see Options
	// absolute holds the values of the files that begin with a slash. compose-go makes all
	// paths absolute, and only these were meant for a machine of the cluster.
	absolute []string
	warnings manifest.Problems
}

// loading lets one project be read at a time: compose-go's logger and formats are global.
var loading sync.Mutex

func read(ctx context.Context, o Options) (*reading, error) {
	lazy.InitJSONSchema() // compose-go uses both
	lazy.InitReference()
	loading.Lock()
	defer loading.Unlock()
	r := &reading{sources: sources{stdin: o.Stdin}, alone: o.Alone}
	details, err := r.open(o)
	if err != nil {
		return nil, err
	}
	if o.Name, err = r.nest(cmp.Or(o.Name, details.Environment[consts.ComposeProjectName])); err != nil {
		return nil, err
	}
	defer r.captureLog()()
	dotenv.RegisterFormat(dotenv.DotEnv, readVariables)
	dotenv.RegisterFormat("raw", readRawVariables)
	if _, depth := r.find(key{"include"}); depth > 0 && o.Alone {
		return nil, manifest.Problems{r.problem(key{"include"}, "include: "+needsFiles)}
	}
	if err := r.load(ctx, details, o); err != nil {
		problems, placed := errors.AsType[manifest.Problems](err)
		if !placed {
			problems = r.explain(err)
		}
		return nil, append(r.pasted, problems...)
	}
	r.warnings = append(r.warnings, r.pasted...)
	return r, nil
}

// nest notes the group of a project whose name is a path. It returns the name for compose-go, which
// would drop the slashes.
func (r *reading) nest(name string) (string, error) {
	if name == "" {
		return "", r.checkNameKey()
	}
	parts := strings.Split(strings.Trim(name, "/"), "/")
	if len(parts) == 1 {
		return name, nil
	}
	for i, part := range parts {
		if part = loader.NormalizeProjectName(part); part == "" {
			return "", manifest.Problems{{File: r.files[0].name, Text: fmt.Sprintf("the project is called %.100q, expected a name or a path such as shop/blog", name)}}
		}
		parts[i] = slug(part)
	}
	r.nested = strings.Join(parts, "/")
	return strings.Join(parts, "--"), nil
}

// checkNameKey refuses a path in the key name, where Docker knows none.
func (r *reading) checkNameKey() error {
	var top struct{ Name string }
	for _, f := range r.files {
		for _, root := range f.roots {
			_ = root.Decode(&top) // compose-go reports mistakes
		}
	}
	if strings.Contains(top.Name, "/") {
		return manifest.Problems{r.problem(key{"name"}, fmt.Sprintf("name: cannot have a slash: for a nested group, give --name %.100q", top.Name))}
	}
	return nil
}

// open reads the compose files and the variables.
func (r *reading) open(o Options) (details types.ConfigDetails, err error) {
	if len(o.Files) == 0 {
		return details, manifest.Problems{{Text: "there is no compose file"}}
	}
	for _, name := range o.Files {
		text, err := r.add(name)
		if err != nil {
			return details, err
		}
		abs, _ := filepath.Abs(name) // it has been read
		details.ConfigFiles = append(details.ConfigFiles, types.ConfigFile{Filename: abs, Content: append(text, '\n')})
	}
	if details.WorkingDir = filepath.Dir(details.ConfigFiles[0].Filename); o.Alone {
		details.WorkingDir = nowhere
	}
	details.Environment, err = variables(o, filepath.Dir(o.Files[0]))
	return details, err
}

func (r *reading) load(ctx context.Context, details types.ConfigDetails, o Options) (err error) {
	defer func() { // compose-go asserts the types of some values before it has checked them
		if p := recover(); p != nil {
			err = fmt.Errorf("a value has a form that its key does not allow (%v)", p)
		}
	}()
	r.project, err = loader.LoadWithContext(ctx, details, func(l *loader.Options) {
		l.SetProjectName(cmp.Or(loader.NormalizeProjectName(cmp.Or(o.Name, filepath.Base(details.WorkingDir))), "compose"), o.Name != "")
		if l.Profiles = o.Profiles; len(o.Profiles) == 0 {
			l.Profiles = strings.Fields(strings.ReplaceAll(details.Environment[consts.ComposeProfiles], ",", " "))
		}
		l.ResourceLoaders = []loader.ResourceLoader{remote{}}
		l.Listeners = []loader.Listener{r.onInclude}
		l.Interpolate.Substitute = func(text string, m template.Mapping) (string, error) {
			text, err := template.Substitute(text, m)
			if strings.HasPrefix(text, "/") {
				source, _, _ := strings.Cut(text, ":")
				r.absolute = append(r.absolute, filepath.Clean(source))
			}
			return text, err
		}
		if o.Alone {
			withoutFiles(l)
		}
	})
	if err == nil && o.Alone {
		err = r.settleAlone()
	}
	if err != nil {
		return err
	}
	return r.resolveJobs()
}

// resolveJobs reads the files of variables of jobs, which compose-go does only for services.
func (r *reading) resolveJobs() error {
	as := &types.Project{Services: types.Services{}, Environment: r.project.Environment}
	for name, job := range r.project.Jobs {
		as.Services[name] = types.ServiceConfig{Name: name, ContainerSpec: job.ContainerSpec}
	}
	as, err := as.WithServicesEnvironmentResolved(false)
	if err == nil {
		as, err = as.WithServicesLabelsResolved(false)
	}
	if err != nil {
		return err
	}
	for name, job := range r.project.Jobs {
		job.ContainerSpec = as.Services[name].ContainerSpec
		r.project.Jobs[name] = job
	}
	return nil
}

// onInclude learns the lines of included files.
func (r *reading) onInclude(event string, about map[string]any) {
	paths, _ := about["path"].(types.StringList)
	for _, name := range paths {
		if !filepath.IsAbs(name) {
			name = filepath.Join(filepath.Dir(r.files[0].name), name)
		}
		if event == "include" {
			_, _ = r.add(name) // compose-go reports what is wrong with it
		}
	}
}

// remote refuses files that are not on this computer.
type remote struct{}

// Accept implements loader.ResourceLoader.
func (remote) Accept(path string) bool {
	return strings.Contains(path, "://") || strings.HasPrefix(path, "git@")
}

// Load implements loader.ResourceLoader.
func (remote) Load(context.Context, string) (string, error) {
	return "", errors.New("include and extends take only local files: download the remote one, and name its path")
}

// Dir implements loader.ResourceLoader.
func (remote) Dir(path string) string { return path }

// captureLog turns what compose-go logs into warnings, until the result is called.
func (r *reading) captureLog() (restore func()) {
	log := logrus.StandardLogger()
	out, hooks := log.Out, log.ReplaceHooks(logrus.LevelHooks{logrus.WarnLevel: {logHook{r}}})
	log.SetOutput(io.Discard)
	return func() {
		log.SetOutput(out)
		log.ReplaceHooks(hooks)
	}
}

type logHook struct{ *reading }

// Levels implements logrus.Hook.
func (logHook) Levels() []logrus.Level { return []logrus.Level{logrus.WarnLevel} }

// Fire implements logrus.Hook.
func (h logHook) Fire(e *logrus.Entry) error {
	var name string
	p := manifest.Problem{File: h.files[0].name, Text: e.Message}
	if _, err := fmt.Sscanf(e.Message, "The %q variable is not set", &name); err == nil {
		p = h.mention(fmt.Sprintf("the variable %s is not set and counts as empty: set it in the shell or in .env", name), "${"+name+"}", "$"+name)
	}
	if !strings.Contains(e.Message, "`version` is obsolete") && !slices.Contains(h.warnings, p) { // that is said once in a process
		h.warnings = append(h.warnings, p)
	}
	return nil
}

// readVariables reads a file like .env into vars. Its errors quote no value.
func readVariables(from io.Reader, name string, vars map[string]string, lookup func(string) (string, bool)) error {
	text, err := readText(from)
	var found map[string]string
	if err == nil {
		found, err = dotenv.UnmarshalWithLookup(text, func(key string) (string, bool) {
			if value, ok := lookup(key); ok {
				return value, true
			}
			value, ok := vars[key]
			return value, ok
		})
	}
	if err != nil {
		words := err.Error()
		if p := withLine("", words); p.Line > 0 && !errors.Is(err, input.ErrEncoding) {
			words = fmt.Sprintf("line %d: expected NAME=VALUE, with quotes in pairs", p.Line)
		}
		return errors.New(strings.TrimPrefix(name+": "+words, ": "))
	}
	maps.Copy(vars, found)
	return nil
}

// readRawVariables reads a file in which quotes and dollar signs mean nothing.
func readRawVariables(from io.Reader, name string, vars map[string]string, lookup func(string) (string, bool)) error {
	text, err := readText(from)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	for line := range strings.Lines(text) {
		key, value, given := strings.Cut(strings.TrimRight(strings.TrimLeft(line, " \t"), "\n"), "=")
		if !given {
			value, given = lookup(key)
		}
		if given && key != "" && key[0] != '#' {
			vars[key] = value
		}
	}
	return nil
}

// readText returns text as people save it in UTF-8, with the line ends of Unix.
func readText(from io.Reader) (string, error) {
	text, err := readAll(from, maxText)
	if err == nil {
		text, err = input.Text(text)
	}
	return strings.ReplaceAll(string(text), "\r\n", "\n"), err
}

// errTooLarge reports that something is beyond its limit.
var errTooLarge = errors.New("it is too large")

func readAll(from io.Reader, limit int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(from, int64(limit)+1))
	if len(data) > limit {
		return nil, fmt.Errorf("%w: expected at most %d KiB", errTooLarge, limit>>10)
	}
	return data, err
}

// readFile returns a file of at most limit bytes. Its error does not name the file.
func readFile(name string, limit int) (data []byte, err error) {
	f, err := os.Open(name)
	if err == nil {
		defer f.Close()
		data, err = readAll(f, limit)
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		err = failed.Err
	}
	return data, err
}
