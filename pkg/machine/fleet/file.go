// Package fleet works on all machines of a cluster over SSH: it reads the file that
// lists them, connects like the ssh command does, and runs dcos on them side by side.
//
// It decides nothing about a machine: dcos itself does, on the machine.
package fleet

import (
	"bytes"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/lazy"
	"github.com/dcos-go/dcos/pkg/machine/ssh"
)

// Limits of a file.
const (
	maxFile     = 1 << 20
	maxMachines = 10_000
)

// File lists the machines of a cluster.
type File struct {
	// Secret is the text of an auth.ClusterSecret. A file without one can be used to
	// upgrade and check machines, but not to install them.
	Secret string `yaml:"secret"`
	// Masters and Agents are the machines by role. One that is in both lists is both.
	Masters []Machine `yaml:"masters"`
	Agents  []Machine `yaml:"agents"`
	SSH     SSH       `yaml:"ssh"`
	// Settings are configuration keys of all machines, see `dcos config reference`.
	Settings map[string]any `yaml:"settings"`
}

// Machine is one machine. In the file it may be just its address, or a range of
// addresses such as 10.0.0.11-30.
type Machine struct {
	// Address is where the other machines reach it.
	Address  string         `yaml:"address"`
	SSH      SSH            `yaml:"ssh"`
	Settings map[string]any `yaml:"settings"`
}

// SSH is a login as the file has it.
type SSH ssh.Login

// Target is a machine with everything that applies to it.
type Target struct {
	Address  string
	Role     string // master, agent or both
	SSH      SSH
	Settings map[string]any
	// Cluster, if set, is the id of the cluster to which the machine must belong.
	Cluster string
}

// UnmarshalYAML reads an address or an object.
func (m *Machine) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		m.Address = n.Value
		return nil
	}
	type plain Machine
	return known(n, (*plain)(m), "address", "ssh", "settings")
}

// UnmarshalYAML refuses unknown keys.
func (s *SSH) UnmarshalYAML(n *yaml.Node) error {
	type plain SSH
	return known(n, (*plain)(s), "host", "user", "port", "key", "jump")
}

// known decodes an object and refuses keys that it does not have.
func known(n *yaml.Node, to any, keys ...string) error {
	for i := 0; n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		if k := n.Content[i]; !slices.Contains(keys, k.Value) {
			return fmt.Errorf("line %d: unknown key %.64q, expected one of %s", k.Line, k.Value, strings.Join(keys, ", "))
		}
	}
	return n.Decode(to)
}

// Read parses a file and checks all of it.
func Read(text []byte) (*File, error) {
	bad := func(format string, args ...any) (*File, error) {
		return nil, fmt.Errorf("%w: "+format, append([]any{dcos.ErrInvalid}, args...)...)
	}
	if len(text) > maxFile {
		return bad("the list of machines has %d bytes, expected at most %d", len(text), maxFile)
	}
	text, err := input.Text(text)
	if err != nil {
		return nil, err
	}
	// Decoding it as a whole first lets the library bound what aliases repeat.
	if err := yaml.Unmarshal(text, new(any)); err != nil {
		return bad("the list of machines: %w", input.YAMLError(text, err))
	}
	var f File
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if err := d.Decode(&f); err != nil {
		return bad("the list of machines: %w", input.YAMLError(text, err))
	}
	if f.Secret != "" {
		if _, err := auth.ParseClusterSecret(f.Secret); err != nil {
			return nil, fmt.Errorf("secret: %w", err)
		}
	}
	all, err := f.Targets()
	if err != nil {
		return nil, err
	}
	if n := len(f.masters(all)); n != 1 && n != 3 && n != 5 {
		return bad("masters: got %d, expected 1, 3 or 5: only odd numbers survive more failures", n)
	}
	return &f, nil
}

func (f *File) masters(all []Target) []string {
	var out []string
	for _, t := range all {
		if t.Role != roleAgent {
			out = append(out, t.Address)
		}
	}
	return out
}

const (
	roleMaster = "master"
	roleAgent  = "agent"
	roleBoth   = "both"
)

// MasterAddresses returns the addresses of the masters in the order of the file.
func (f *File) MasterAddresses() []string {
	all, _ := f.Targets() // checked by Read
	return f.masters(all)
}

// Targets returns all machines, masters first.
func (f *File) Targets() ([]Target, error) {
	var out []Target
	at := map[string]int{}
	for _, list := range []struct {
		role string
		from []Machine
	}{{roleMaster, f.Masters}, {roleAgent, f.Agents}} {
		for _, m := range list.from {
			addrs, err := expand(m.Address)
			if err != nil {
				return nil, fmt.Errorf("%w: %ss: %w", dcos.ErrInvalid, list.role, err)
			}
			if len(addrs) > 1 && m.SSH.Host != "" {
				return nil, fmt.Errorf("%w: %ss: %s: several machines cannot have one ssh host", dcos.ErrInvalid, list.role, m.Address)
			}
			for _, addr := range addrs {
				i, seen := at[addr]
				switch {
				case !seen:
					i = len(out)
					at[addr] = i
					out = append(out, Target{Address: addr, Role: list.role, SSH: m.SSH.or(f.SSH), Settings: maps.Clone(f.Settings)})
				case out[i].Role != roleMaster || list.role != roleAgent:
					return nil, fmt.Errorf("%w: %ss: %s is listed twice", dcos.ErrInvalid, list.role, addr)
				default:
					out[i].Role = roleBoth
				}
				if out[i].Settings == nil {
					out[i].Settings = map[string]any{}
				}
				maps.Copy(out[i].Settings, m.Settings)
			}
			if len(out) > maxMachines {
				return nil, fmt.Errorf("%w: more than %d machines", dcos.ErrInvalid, maxMachines)
			}
		}
	}
	for i := range out {
		if err := checkSettings(out[i].Settings); err != nil {
			return nil, fmt.Errorf("%w: settings of %s: %w", dcos.ErrInvalid, out[i].Address, err)
		}
		if out[i].SSH.Host == "" {
			out[i].SSH.Host = out[i].Address
		}
	}
	return out, nil
}

func checkSettings(s map[string]any) error {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		i := slices.IndexFunc(config.Keys(), func(k config.Key) bool { return k.Name == name })
		if i < 0 {
			return fmt.Errorf("there is no configuration key %.64q: `dcos config reference` lists them", name)
		}
	}
	return nil
}

// or returns s with its empty fields taken from all. A machine's own host is never
// that of all.
func (s SSH) or(all SSH) SSH {
	if s.User == "" {
		s.User = all.User
	}
	if s.Port == 0 {
		s.Port = all.Port
	}
	if s.Key == "" {
		s.Key = all.Key
	}
	if s.Jump == "" {
		s.Jump = all.Jump
	}
	return s
}

// Login returns how to log in to a machine that the file does not list.
func (f *File) Login(address string) SSH {
	s := SSH{}.or(f.SSH)
	s.Host = address
	return s
}

// Expand returns the addresses that entries of a file stand for.
func Expand(entries []string) ([]string, error) {
	var out []string
	for _, e := range entries {
		more, err := expand(e)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
		}
		out = append(out, more...)
	}
	return out, nil
}

var (
	hostName = lazy.Regexp(`^[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9])?(\.[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9])?)*\.?$`)
	numbers  = lazy.Regexp(`^[0-9.-]+$`) // meant as an address, but none
)

var addressRange = lazy.Regexp(`^(\d{1,3}\.\d{1,3}\.\d{1,3}\.)(\d{1,3})-(\d{1,3})$`)

// expand returns the addresses that an entry stands for.
func expand(text string) ([]string, error) {
	text = strings.TrimSpace(text)
	if m := addressRange().FindStringSubmatch(text); m != nil {
		first, err := netip.ParseAddr(m[1] + m[2])
		last, err2 := netip.ParseAddr(m[1] + m[3])
		if err != nil || err2 != nil || last.Less(first) {
			return nil, fmt.Errorf("%s is no range of addresses, expected one such as 10.0.0.11-30", text)
		}
		var out []string
		for a := first; a.Compare(last) <= 0; a = a.Next() {
			out = append(out, a.String())
		}
		return out, nil
	}
	if _, err := netip.ParseAddr(text); err != nil && (len(text) > 253 || !hostName().MatchString(text) || numbers().MatchString(text)) {
		return nil, fmt.Errorf("got %.80q, expected an address or name without a port", text)
	}
	return []string{text}, nil
}
