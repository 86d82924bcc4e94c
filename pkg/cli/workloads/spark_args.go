package workloads

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/lazy"
)

// sparkArgs is a command line of spark-submit, to which a few flags are added.
type sparkArgs struct {
	class, name, image, priority string
	conf, env                    []string
	jars, pyFiles, files         []string
	workers, cores, driverCores  int
	totalCores                   int
	cpus                         float64
	mem, executorMem, driverMem  string
	javaOptions                  []string
	packages, repositories, omit string
}

// flags adds the flags to a set. Those that only spark-submit has are not shown in
// the help, which would be too long.
func (a *sparkArgs) flags(f *pflag.FlagSet) {
	f.StringVar(&a.class, "class", "", "main class of a jar")
	f.StringVar(&a.name, "name", "", "name of the job; the default comes from the program")
	f.IntVar(&a.workers, "workers", 0, "number of workers, each on a machine of its own")
	f.Float64Var(&a.cpus, "cpus", 0, "CPUs per worker")
	f.StringVar(&a.mem, "mem", "", "memory per worker, such as 4g")
	f.StringVar(&a.priority, "priority", "", "of the workers: normal, or best-effort to run them in what other tasks leave idle")
	f.StringVar(&a.driverMem, "driver-memory", "", "Java's heap in the driver, such as 1g")
	f.StringVar(&a.executorMem, "executor-memory", "", "Java's heap in each worker, in place of --mem")
	f.IntVar(&a.totalCores, "total-executor-cores", 0, "cores of all workers together, in place of --workers")
	f.StringArrayVarP(&a.conf, "conf", "c", nil, "a setting of Spark: NAME=VALUE; can be repeated")
	f.StringArrayVar(&a.env, "env", nil, "a variable in the program's environment: NAME=VALUE; can be repeated")
	f.StringArrayVar(&a.jars, "jars", nil, "more jars, separated by commas")
	f.StringArrayVar(&a.pyFiles, "py-files", nil, "more Python files, separated by commas")
	f.StringArrayVar(&a.files, "files", nil, "files for the working directories of the driver and the workers, separated by commas")

	hidden := pflag.NewFlagSet("", pflag.ContinueOnError)
	hidden.StringVar(&a.image, "docker-image", "", "image with Spark")
	hidden.IntVar(&a.cores, "executor-cores", 0, "cores per worker")
	hidden.IntVar(&a.workers, "num-executors", 0, "number of workers")
	hidden.IntVar(&a.driverCores, "driver-cores", 0, "CPUs of the driver")
	hidden.StringArrayVar(&a.javaOptions, "driver-java-options", nil, "options for Java in the driver")
	hidden.StringVar(&a.packages, "packages", "", "Maven packages")
	hidden.StringVar(&a.repositories, "repositories", "", "Maven repositories")
	hidden.StringVar(&a.omit, "exclude-packages", "", "Maven packages to leave out")
	hidden.String("deploy-mode", "", "no effect: the driver always runs in the cluster")
	for name, why := range map[string]refusedFlag{
		"master": "the job gets a cluster of its own", "remote": "the job gets a cluster of its own",
		"supervise":         "a job that has ended is not started again",
		"properties-file":   "use --conf for each setting",
		"driver-class-path": "use --jars", "driver-library-path": "use an image that has the libraries",
		"archives": "use --files, or an image that has them", "proxy-user": "not supported", "principal": "not supported", "keytab": "not supported", "queue": "there are no queues",
	} {
		hidden.Var(why, name, "")
	}
	hidden.Lookup("supervise").NoOptDefVal = "true"
	hidden.VisitAll(func(one *pflag.Flag) { one.Hidden = true })
	f.AddFlagSet(hidden)
}

// refusedFlag is a flag that spark-submit has and a job does not. Its text says why.
type refusedFlag string

// String returns "", the default.
func (refusedFlag) String() string { return "" }

// Type returns the name of the flag's type.
func (refusedFlag) Type() string { return "string" }

// Set returns why the flag is refused.
func (r refusedFlag) Set(string) error { return errors.New(string(r)) }

// submitted reads a text in the form of spark-submit's command line into the flags, and
// returns the program with its arguments.
func submitted(f *pflag.FlagSet, text string) ([]string, error) {
	words, err := splitWords(text)
	if err == nil {
		err = f.Parse(words)
	}
	if err != nil {
		return nil, cmdline.Usagef("--submit-args: %w", cmdline.ExplainFlag(err))
	}
	return f.Args(), nil
}

// splitWords splits a text into words as a shell does, without replacing anything.
func splitWords(text string) ([]string, error) {
	var words []string
	var word strings.Builder
	quote, escaped, inWord := rune(0), false, false
	for _, r := range text {
		switch {
		case escaped:
			if escaped = false; r == '\n' {
				continue // the line goes on
			}
			if quote == '"' && !strings.ContainsRune("\"\\$`", r) {
				word.WriteByte('\\')
			}
			word.WriteRune(r)
			inWord = true
		case r == '\\' && quote != '\'':
			escaped = true
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '"' || r == '\'':
			quote, inWord = r, true
		case strings.ContainsRune(" \t\r\n", r):
			if inWord {
				words = append(words, word.String())
				word.Reset()
			}
			inWord = false
		default:
			word.WriteRune(r)
			inWord = true
		}
	}
	if quote != 0 {
		return nil, fmt.Errorf("the quote %c is not closed", quote)
	}
	if escaped {
		return nil, errors.New("nothing follows the last \\")
	}
	if inWord {
		words = append(words, word.String())
	}
	return words, nil
}

// sparkFlags are the settings of Spark that change what a job asks the cluster for, by
// the flags that mean the same.
var sparkFlags = map[string]string{
	"spark.app.name":                    "name",
	"spark.cores.max":                   "total-executor-cores",
	"spark.driver.cores":                "driver-cores",
	"spark.driver.extraClassPath":       "driver-class-path",
	"spark.driver.extraJavaOptions":     "driver-java-options",
	"spark.driver.extraLibraryPath":     "driver-library-path",
	"spark.driver.memory":               "driver-memory",
	"spark.executor.cores":              "executor-cores",
	"spark.executor.instances":          "num-executors",
	"spark.executor.memory":             "executor-memory",
	"spark.files":                       "files",
	"spark.jars":                        "jars",
	"spark.jars.excludes":               "exclude-packages",
	"spark.jars.packages":               "packages",
	"spark.jars.repositories":           "repositories",
	"spark.master":                      "master",
	"spark.mesos.executor.docker.image": "docker-image",
	"spark.submit.deployMode":           "deploy-mode",
	"spark.submit.pyFiles":              "py-files",
}

// sparkVariable matches the names of variables that a program can be given.
var sparkVariable = lazy.Regexp(`^[A-Za-z_][A-Za-z0-9_]*$`)

// options returns the options of package spark that run a program with its arguments,
// and the files to send. base are the options to which they are added.
func (a *sparkArgs) options(f *pflag.FlagSet, program []string, base map[string]any) (map[string]any, []sparkFile, error) {
	conf, err := a.settings(f)
	if err != nil {
		return nil, nil, err
	}
	if len(program) == 0 {
		return nil, nil, cmdline.Usagef("give the program: a jar or a Python script")
	}
	for _, arg := range program {
		if err := input.CheckArgument(arg); err != nil {
			return nil, nil, cmdline.Usagef("%q: %w", arg, err)
		}
	}
	var files sparkFiles
	job := map[string]any{
		"file": files.add(program[0]), "class": a.class, "name": a.name, "arguments": program[1:],
		"jars": files.addAll(a.jars), "py_files": files.addAll(a.pyFiles), "files": files.addAll(a.files),
	}
	if files.err != nil {
		return nil, nil, files.err
	}
	for name, n := range map[string]int{"workers": a.workers, "num-executors": a.workers, "total-executor-cores": a.totalCores} {
		if f.Changed(name) && n < 1 {
			return nil, nil, cmdline.Usagef("--%s: got %d, expected 1 or more", name, n)
		}
	}
	if a.class == "" && strings.HasSuffix(program[0], ".jar") {
		return nil, nil, cmdline.Usagef("give the main class of %s: --class org.example.Main", program[0])
	}
	env := map[string]any{}
	for _, pair := range a.env {
		name, value, ok := strings.Cut(pair, "=")
		// The first release of the package, which an installed service may have, gives the name to a shell.
		if !ok || !sparkVariable().MatchString(name) {
			return nil, nil, cmdline.Usagef("--env %q: expected NAME=VALUE, with a name of letters, digits and _ that does not begin with a digit", pair)
		}
		env[name] = value
	}
	job["env"], job["wait"] = env, len(files.all) > 0
	out := map[string]any{"job": job, "conf": conf}
	if a.image != "" {
		out["service"] = map[string]any{"image": a.image}
	}
	if out["driver"], err = a.driver(); err != nil {
		return nil, nil, err
	}
	if out["workers"], err = a.workerOptions(base); err != nil {
		return nil, nil, err
	}
	if a.totalCores > 0 {
		conf["spark.cores.max"] = strconv.Itoa(a.totalCores)
	}
	return catalog.MergeOptions(base, out), files.all, nil
}

// settings returns the settings that remain after those that flags stand for have been
// given to these.
func (a *sparkArgs) settings(f *pflag.FlagSet) (map[string]any, error) {
	out := map[string]any{}
	for _, pair := range slices.Clone(a.conf) {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, cmdline.Usagef("--conf %q: expected NAME=VALUE", pair)
		}
		flag, ok := sparkFlags[name]
		switch {
		case !ok:
			out[name] = value
		case !f.Changed(flag): // like spark-submit, it prefers the flag
			if err := f.Set(flag, value); err != nil {
				return nil, cmdline.Usagef("--conf %s: %w", name, cmdline.ExplainFlag(err))
			}
		}
	}
	for name, value := range map[string]string{"spark.jars.packages": a.packages, "spark.jars.repositories": a.repositories, "spark.jars.excludes": a.omit} {
		if value != "" {
			out[name] = value
		}
	}
	return out, nil
}

func (a *sparkArgs) driver() (map[string]any, error) {
	out := map[string]any{}
	if a.driverCores > 0 {
		out["cpus"] = a.driverCores
	}
	if a.driverMem != "" {
		heap, err := sparkMemory("--driver-memory", a.driverMem)
		if err != nil {
			return nil, err
		}
		out["heap"], out["mem"] = heap, withHeap(heap)
	}
	var all []string
	for _, text := range a.javaOptions {
		words, err := splitWords(text)
		if err != nil {
			return nil, cmdline.Usagef("--driver-java-options: %w", err)
		}
		all = append(all, words...)
	}
	if len(all) > 0 {
		out["java_options"] = all
	}
	return out, nil
}

func (a *sparkArgs) workerOptions(base map[string]any) (map[string]any, error) {
	out := map[string]any{}
	switch a.priority {
	case "":
	case "normal", "best-effort":
		out["priority"] = a.priority
	default:
		return nil, cmdline.Usagef("--priority: got %.40q, expected normal or best-effort", a.priority)
	}
	cpus := a.cpus
	if cpus == 0 {
		cpus = float64(a.cores)
	}
	if cpus > 0 {
		out["cpus"] = cpus
	} else if below, ok := base["workers"].(map[string]any); ok {
		cpus, _ = below["cpus"].(float64)
	}
	switch {
	case a.workers > 0:
		out["count"] = a.workers
	case a.totalCores > 0:
		each := max(1, int(math.Ceil(cpus)))
		out["count"] = (a.totalCores + each - 1) / each
	}
	if a.mem != "" {
		mem, err := sparkMemory("--mem", a.mem)
		if err != nil {
			return nil, err
		}
		out["mem"], out["heap"] = mem, 0
	}
	if a.executorMem != "" {
		heap, err := sparkMemory("--executor-memory", a.executorMem)
		if err != nil {
			return nil, err
		}
		if mem, ok := out["mem"].(int); ok && mem < withHeap(heap) {
			return nil, cmdline.Usagef("--mem %s is too little for --executor-memory %s: Java needs more than its heap, %d MiB in all", a.mem, a.executorMem, withHeap(heap))
		} else if !ok {
			out["mem"] = withHeap(heap)
		}
		out["heap"] = heap
	}
	return out, nil
}

// leastHeap is the smallest heap in MiB with which Spark works.
const leastHeap = 512

// withHeap returns the memory in MiB that an instance with a heap of that size needs.
// It is the inverse of what the package does with the options mem.
func withHeap(heap int) int { return max(heap+512, ((heap+192)*5+3)/4) }

var sparkSize = lazy.Regexp(`^([0-9]{1,9}) ?([kmgt]?)(i?b)?$`)

// sparkMemory returns the MiB of a size as Spark writes it: 512m, 2g, or a number of
// MiB.
func sparkMemory(flag, text string) (int, error) {
	m := sparkSize().FindStringSubmatch(strings.ToLower(strings.TrimSpace(text)))
	if m == nil {
		return 0, cmdline.Usagef("%s %q: expected a size such as 512m or 2g", flag, text)
	}
	n, _ := strconv.Atoi(m[1]) // nine digits
	switch m[2] {
	case "k":
		n /= 1 << 10
	case "g":
		n <<= 10
	case "t":
		n <<= 20
	}
	return max(n, leastHeap), nil
}

var notInNames = lazy.Regexp(`[^a-z0-9]+`)

// id returns the id of a new job. Later tries give others.
func (a *sparkArgs) id(program string, now time.Time, try int) string {
	name := cmp.Or(a.name, a.class[strings.LastIndexByte(a.class, '.')+1:], strings.TrimSuffix(path.Base(filepath.ToSlash(program)), path.Ext(program)))
	name = strings.Trim(notInNames().ReplaceAllString(strings.ToLower(name), "-"), "-")
	name = strings.Trim(name[:min(len(name), 30)], "-")
	id := SparkFolder + cmp.Or(name, "job") + now.UTC().Format("-20060102-150405")
	if try > 1 {
		id += "-" + strconv.Itoa(try)
	}
	return id
}
