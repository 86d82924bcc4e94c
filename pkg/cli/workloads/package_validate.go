package workloads

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/problem"
)

func packageValidate(e *cmdline.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "validate DIR", Short: "Check a package that you write, without a cluster", Args: cmdline.ExactArgs(1),
		Long: "Check a package that you write, without a cluster.\n\n" +
			"DIR holds package.json, config.json, and service.yaml or marathon.json.mustache.\n" +
			"docs/reference/packages.md explains how to write them.",
		Example: "  dcos package validate ./hello\n  dcos package validate ./hello --show web-0",
	}
	options := c.Flags().String("options", "", "file with options as JSON; without it, the defaults are used")
	show := c.Flags().String("show", "", "print an instance, such as web-0, with all templates filled in")
	cmdline.WithStrictFlag(c).RunE = func(_ *cobra.Command, args []string) error {
		p, err := readPackageDir(e, args[0])
		if err != nil {
			return err
		}
		if err := warnOfPackage(e, args[0], p, cmdline.IsStrict(c)); err != nil {
			return err
		}
		var chosen []byte
		if *options != "" {
			if chosen, err = cmdline.ReadFileOrStdin(e, *options); err != nil {
				return err
			}
		}
		switch {
		case p.Service != "":
			return validateService(e, args[0], p, chosen, *show)
		case *show != "":
			return cmdline.Usagef("--show is for packages with a service.yaml")
		case p.Marathon == nil:
			return invalidPackage(args[0], errors.New("service.yaml is missing: it says what runs"))
		}
		doc, err := p.Render(args[0], chosen, "")
		how := app.Reading{Strict: cmdline.IsStrict(c)}
		if err == nil {
			_, err = how.Parse("", doc)
		}
		if err != nil {
			return invalidPackage(args[0], err)
		}
		for _, text := range how.Warnings {
			cmdline.PrintWarning(e, text)
		}
		_, err = fmt.Fprintf(e.Out, "%s %s is valid.\n", p.Name, p.Version)
		return err
	}
	return c
}

// packageFiles are the files of a package.
var packageFiles = []string{"package.json", "config.json", "resource.json", "marathon.json.mustache", "service.yaml"}

// readPackageDir reads a package from its author's folder.
func readPackageDir(e *cmdline.Env, dir string) (*catalog.Package, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, cmdline.FileError(err)
	}
	files := map[string][]byte{}
	for _, entry := range entries {
		name := entry.Name()
		if name == "service.yml" {
			return nil, invalidPackage(dir, errors.New("service.yml must be called service.yaml"))
		}
		if !slices.Contains(packageFiles, name) {
			continue
		}
		if files[name], err = cmdline.ReadFileOrStdin(e, filepath.Join(dir, name)); err != nil {
			return nil, err
		}
	}
	if err := addScripts(e, dir, files); err != nil {
		return nil, err
	}
	p, err := catalog.Read(files)
	if err != nil {
		return nil, invalidPackage(dir, err)
	}
	return p, nil
}

// addScripts adds the scripts that a service.yaml names to the files of its package. Whatever
// else lies in their folder stays on the author's computer.
func addScripts(e *cmdline.Env, dir string, files map[string][]byte) error {
	for _, name := range service.Scripts(string(files["service.yaml"])) {
		file := filepath.Join(dir, catalog.ScriptsFolder, name)
		if _, err := os.Stat(file); !catalog.IsScriptName(name) || errors.Is(err, os.ErrNotExist) {
			continue // the check of service.yaml names the line
		}
		text, err := cmdline.ReadFileOrStdin(e, file)
		if err != nil {
			return err
		}
		files[catalog.ScriptsFolder+"/"+name] = text
	}
	return nil
}

// warnOfPackage prints what a package contains without effect. If strict is set, that
// is an error.
func warnOfPackage(e *cmdline.Env, dir string, p *catalog.Package, strict bool) error {
	warnings := p.Warnings()
	if strict && len(warnings) > 0 {
		return invalidPackage(dir, fmt.Errorf("%w: %s", dcos.ErrInvalid, strings.Join(warnings, "\n     ")))
	}
	for _, text := range warnings {
		cmdline.PrintWarning(e, filepath.Clean(dir)+string(filepath.Separator)+text)
	}
	return nil
}

// invalidPackage explains what is wrong with a package, one mistake a line.
func invalidPackage(dir string, err error) cmdline.Explanation {
	out := cmdline.Explanation{What: "the package in " + dir + " is not valid", Err: err}
	var spec *service.SpecError
	var options *catalog.SchemaMismatch
	var lines []string
	switch {
	case errors.As(err, &spec):
		for _, p := range spec.Problems {
			lines = append(lines, fmt.Sprintf("%s:%d: %s", filepath.Join(dir, "service.yaml"), p.Line, p))
		}
	case errors.As(err, &options):
		for _, v := range options.Violations {
			lines = append(lines, "options: "+v.Path+": "+v.Rule)
		}
	default:
		lines = []string{problem.Words(err, dcos.ErrInvalid)}
	}
	out.Why = strings.Join(lines, "\n     ")
	return out
}

// packageConfig returns the configuration that a package would be installed with. It
// holds the path of each secret option in the place of the sealed secret.
func packageConfig(p *catalog.Package, options []byte) (dcos.ServiceConfig, error) {
	merged, secrets, err := p.Options(options)
	if err != nil {
		return dcos.ServiceConfig{}, err
	}
	cfg := dcos.ServiceConfig{Number: 1, Package: p.Name, Version: p.Version, Spec: p.Service, Scripts: p.Scripts, Options: merged, Secrets: map[string][]byte{}}
	for path := range secrets {
		cfg.Secrets[path] = []byte(path)
	}
	named := struct{ Service struct{ Name string } }{}
	if err := json.Unmarshal(merged, &named); err != nil || named.Service.Name == "" {
		named.Service.Name = p.Name
	}
	cfg.Service, err = dcos.ParseAppID(named.Service.Name)
	return cfg, err
}

// pretendedService returns the row that a service would have after its installation.
func pretendedService(d *service.Definition) *dcos.Service {
	s := &dcos.Service{ID: d.Config.Service, Target: 1, Ports: d.WantedPorts(), Values: d.NewValues()}
	for name, kind := range s.Values {
		switch kind {
		case "uuid":
			s.Values[name] = "00000000-0000-4000-8000-000000000000"
		case "password":
			s.Values[name] = base64.StdEncoding.EncodeToString([]byte("value." + name))
		default:
			s.Values[name] = "AAAAAAAAAAAAAAAAAAAAAA"
		}
	}
	return s
}

func validateService(e *cmdline.Env, dir string, p *catalog.Package, options []byte, show string) error {
	open := func(options []byte) (*service.Definition, *dcos.Service, error) {
		cfg, err := packageConfig(p, options)
		if err != nil {
			return nil, nil, err
		}
		d, err := service.Open(&cfg)
		if err != nil {
			return nil, nil, err
		}
		s := pretendedService(d)
		return d, s, d.Check(s)
	}
	d, s, err := open(options)
	if err != nil {
		return invalidPackage(dir, err)
	}
	small, err := service.SmallOptions(p.Service)
	if err != nil {
		return invalidPackage(dir, err)
	}
	if _, _, err := open(small); err != nil {
		out := invalidPackage(dir, err)
		out.Why = "with the options in small: " + out.Why
		return out
	}
	if show != "" {
		return showInstance(e, d, s, show)
	}
	t := cmdline.NewTable("POD", "INSTANCES", "CPUS", "MEM", "DISK", "PORTS")
	for _, pod := range d.Pods {
		a, err := d.Pod(s, service.Instance{Member: dcos.Member{Service: s.ID, Pod: pod.Name, Config: 1}, Count: pod.Count})
		if err != nil {
			return invalidPackage(dir, err)
		}
		ports := make([]string, len(a.Ports))
		for i, port := range a.Ports {
			ports[i] = fmt.Sprintf("%s %d", port.Name, port.HostPort)
		}
		need := a.ReservedResources()
		t.Add(pod.Name, strconv.Itoa(int(pod.Count)), need.CPUs.String(), need.Mem.String(), need.Disk.String(), strings.Join(ports, ", "))
	}
	fmt.Fprintf(e.Out, "%s %s is valid. With these options, each instance needs:\n", p.Name, p.Version)
	return t.Write(e, "")
}
