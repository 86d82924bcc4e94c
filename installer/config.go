package installer

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/config"
)

// configFile returns the configuration to install. It keeps the operator's
// settings in the old file, except those that install determines, --set changes or
// Exact drops. If nothing changes, the old file is returned as it is.
func (o Options) configFile(p Paths, old []byte) ([]byte, error) {
	determined := map[string]any{"data_dir": p.DataDir, "join": nil, "token": nil, "token_file": nil, "bootstrap": nil, "with_agent": nil}
	if len(o.Join) > 0 {
		determined["join"] = o.Join
		determined["token_file"] = tokenFile(p)
	} else {
		determined["bootstrap"] = true
	}
	if o.Role == RoleBoth {
		determined["with_agent"] = true
	}
	for key := range o.Set {
		if _, ok := determined[key]; ok {
			return nil, fmt.Errorf("--set %s: install determines this key from --role, --join and --token; data is always in %s", key, p.DataDir)
		}
	}
	have, err := config.Settings(old)
	if err != nil {
		return nil, fmt.Errorf("read the current configuration: %w; correct %s", err, filepath.Join(p.ConfigDir, "config.yaml"))
	}
	values := map[string]any{}
	maps.Copy(values, have)
	listed := listedSettings(old)
	if o.Exact {
		maps.DeleteFunc(values, func(key string, _ any) bool { return slices.Contains(listed, key) })
		listed = slices.Sorted(maps.Keys(o.Set))
	}
	maps.Copy(values, o.Set)
	maps.Copy(values, determined)
	maps.DeleteFunc(values, func(_ string, v any) bool { return v == nil })
	before, err := encodeSettings(have)
	if err != nil {
		return nil, fmt.Errorf("write configuration: %w", err)
	}
	b, err := encodeSettings(values)
	if err != nil {
		return nil, fmt.Errorf("write configuration: %w", err)
	}
	if bytes.Equal(b, before) {
		return old, nil // including its comments
	}
	head := roleLine + o.Role + "\n# Written by dcos install. See `dcos config reference` for all keys.\n"
	if len(listed) > 0 {
		head += listedLine + strings.Join(listed, ", ") + "\n"
	}
	return append([]byte(head), b...), nil
}

// encodeSettings sorts by key, so that equal settings give equal files.
func encodeSettings(values map[string]any) ([]byte, error) {
	var b bytes.Buffer
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	e.CompactSeqIndent()
	err := errors.Join(e.Encode(values), e.Close())
	return b.Bytes(), err
}

// listedLine starts the line of the configuration with the keys that were set with Exact.
const listedLine = "# Settings from the list of machines: "

func listedSettings(conf []byte) []string {
	for line := range strings.Lines(string(conf)) {
		if keys, ok := strings.CutPrefix(line, listedLine); ok {
			return strings.Split(strings.TrimSpace(keys), ", ")
		}
	}
	return nil
}

// differences returns the keys whose values differ between two configurations.
func differences(old, now []byte) ([]string, error) {
	a, err := config.Settings(old)
	if err != nil {
		return nil, err
	}
	b, err := config.Settings(now)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, k := range config.Keys() {
		if !reflect.DeepEqual(a[k.Name], b[k.Name]) {
			out = append(out, k.Name)
		}
	}
	return out, nil
}

// roleLine starts the first line of the configuration, which tells a later
// install the role.
const roleLine = "# Role of this machine: "

// installedAs returns the role in which the machine was installed, or "" if it
// is unknown. If the operator has replaced the configuration, the role comes
// from the unit.
func installedAs(p Paths, conf []byte) string {
	if first, _, _ := bytes.Cut(conf, []byte("\n")); bytes.HasPrefix(first, []byte(roleLine)) {
		return strings.TrimSpace(string(first[len(roleLine):]))
	}
	unit, err := os.ReadFile(filepath.Join(p.UnitDir, Unit))
	if err != nil {
		return ""
	}
	_, after, _ := strings.Cut(string(unit), "\nDescription=dcos ")
	role, _, _ := strings.Cut(after, "\n")
	return role
}
