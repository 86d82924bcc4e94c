package gpu

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// kind is that of the CDI file for NVIDIA's GPUs.
	kind = "nvidia.com/gpu"
	// maxFile bounds a CDI file. That of eight GPUs has some 30 kB.
	maxFile = 1 << 20
)

// hookNames are the hooks that run before a task's program, which are all that a driver needs.
var hookNames = []string{"prestart", "createRuntime", "createContainer", "startContainer"}

// spec is a file of the Container Device Interface, in YAML or JSON.
type spec struct {
	Version     string            `yaml:"cdiVersion"`
	Kind        string            `yaml:"kind"`
	Annotations map[string]string `yaml:"annotations"`
	Edits       edits             `yaml:"containerEdits"`
	Devices     []device          `yaml:"devices"`
}

type device struct {
	Name        string            `yaml:"name"`
	Annotations map[string]string `yaml:"annotations"`
	Edits       edits             `yaml:"containerEdits"`
}

type edits struct {
	dcos.Driver `yaml:",inline"`
	Nodes       []node `yaml:"deviceNodes"`
	// Every user of a task may open its devices, so it needs no groups.
	Groups []uint32 `yaml:"additionalGids"`
}

type node struct {
	Path     string `yaml:"path"`
	HostPath string `yaml:"hostPath"`
	// The rest is numbers, owners and modes. Those of the host's node count instead, since the
	// driver's numbers may change with a reboot.
	Rest map[string]any `yaml:",inline"`
}

// parse returns nil for a file of another kind. It refuses fields that it would not apply.
func parse(text []byte) (*spec, error) {
	if !bytes.Contains(text, []byte(kind)) {
		return nil, nil
	}
	if len(text) > maxFile {
		return nil, fmt.Errorf("it has more than %d bytes", maxFile)
	}
	var s spec
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	err := d.Decode(&s)
	if s.Kind != kind && s.Kind != "" {
		return nil, nil
	}
	if err == nil {
		err = s.Edits.check()
	}
	for i := 0; err == nil && i < len(s.Devices); i++ {
		err = s.Devices[i].Edits.check()
	}
	if err != nil || s.Kind == "" {
		return nil, err
	}
	return &s, nil
}

func (e *edits) check() error {
	for _, n := range e.Nodes {
		if !strings.HasPrefix(n.Path, "/dev/") || path.Clean(n.Path) != n.Path {
			return fmt.Errorf("the device %.200q is not in /dev", n.Path)
		}
	}
	for _, m := range e.Mounts {
		if m.Source == "" || !path.IsAbs(m.Target) {
			return fmt.Errorf("the mount at %.200q needs a hostPath and an absolute containerPath", m.Target)
		}
	}
	for _, h := range e.Hooks {
		if !slices.Contains(hookNames, h.When) || !path.IsAbs(h.Path) {
			return fmt.Errorf("the hook %.200q at %.40q needs an absolute path and one of %s", h.Path, h.When, strings.Join(hookNames, ", "))
		}
	}
	for _, kv := range e.Env {
		if strings.Index(kv, "=") < 1 {
			return fmt.Errorf("the variable %.200q is not NAME=VALUE", kv)
		}
	}
	return nil
}

// readCDI returns the file for NVIDIA's GPUs in a list of directories and its name, or nil. As
// CDI says, a later directory wins.
func readCDI(dirs string) (*spec, string, error) {
	for _, dir := range slices.Backward(filepath.SplitList(dirs)) {
		entries, _ := os.ReadDir(dir) // most machines have none
		for _, e := range entries {
			name := filepath.Join(dir, e.Name())
			if ext := filepath.Ext(name); ext != ".yaml" && ext != ".json" {
				continue
			}
			f, err := os.Open(name)
			if err != nil {
				continue // of whatever kind it is
			}
			text, err := io.ReadAll(io.LimitReader(f, maxFile+1))
			if f.Close(); err != nil {
				continue
			}
			if s, err := parse(text); s != nil || err != nil {
				return s, name, err
			}
		}
	}
	return nil, "", nil
}
