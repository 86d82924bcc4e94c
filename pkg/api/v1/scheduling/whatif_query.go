package scheduling

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// The limits of a scenario.
const (
	maxScenarioParts     = 1000
	maxScenarioNodes     = 5000    // that it adds
	maxScenarioInstances = 100_000 // of the apps that it scales, together
)

const nodesWords = "an id, a host name, an address, or a field and its value, such as `zone=b`."

// readScenario reads the parameters of a scenario.
func readScenario(v state.View, q url.Values) (s scheduler.Scenario, err error) {
	if err := onlyParams(q, "lose", "add", "scale"); err != nil {
		return s, err
	}
	if parts := len(q["lose"]) + len(q["add"]) + len(q["scale"]); parts == 0 || parts > maxScenarioParts {
		return s, fmt.Errorf("%w: a scenario of %d parts: name 1 to %d nodes to lose, nodes to add or apps to scale", dcos.ErrInvalid, parts, maxScenarioParts)
	}
	if s.Lose, err = selectNodes(v, q["lose"]); err != nil {
		return s, err
	}
	s.Lose = slices.DeleteFunc(s.Lose, func(n *dcos.Node) bool { return n.State == dcos.NodeLost })
	for _, text := range q["add"] {
		if err := addNodes(v, &s, text); err != nil {
			return s, fmt.Errorf("add %.80q: %w", text, err)
		}
	}
	s.Scale = make(map[dcos.AppID]uint32)
	sum := 0.0
	for _, text := range q["scale"] {
		id, n, err := readScale(v, text)
		_, twice := s.Scale[id]
		switch sum += n; {
		case err != nil:
			return s, err
		case twice:
			return s, fmt.Errorf("%w: %s is scaled twice", dcos.ErrInvalid, id)
		case sum > maxScenarioInstances:
			return s, fmt.Errorf("%w: scale %.80q: a scenario can try at most %d instances", dcos.ErrInvalid, text, maxScenarioInstances)
		}
		s.Scale[id] = uint32(n)
	}
	return s, nil
}

// onlyParams refuses other parameters: the answer would be to another question than was meant.
func onlyParams(q url.Values, known ...string) error {
	for _, name := range slices.Sorted(maps.Keys(q)) {
		if !slices.Contains(known, name) {
			return fmt.Errorf("%w: parameter %.40q: expected %s", dcos.ErrInvalid, name, strings.Join(known, ", "))
		}
	}
	return nil
}

// selectNodes returns the nodes that any of the texts names, each once. See nodesWords.
func selectNodes(v state.View, texts []string) (out []*dcos.Node, err error) {
	all, seen := slices.Collect(v.Nodes()), make(map[*dcos.Node]bool)
	for _, text := range texts {
		found, err := selectOne(all, strings.TrimSpace(text))
		if err != nil {
			return nil, err
		}
		for _, n := range found {
			if !seen[n] {
				seen[n], out = true, append(out, n)
			}
		}
	}
	return out, nil
}

func selectOne(all []*dcos.Node, text string) (found []*dcos.Node, err error) {
	key, value, byField := strings.Cut(text, "=")
	if !byField || key == "node" {
		name := cmp.Or(value, text)
		for _, n := range all {
			if string(n.ID) == name || n.Hostname == name || n.IP == name {
				found = append(found, n)
			}
		}
		switch {
		case len(found) == 0:
			return nil, fmt.Errorf("%w: node %.80q: name one that `dcos node list` shows, or a field, as in zone=b", dcos.ErrNotFound, name)
		case len(found) > 1:
			return nil, fmt.Errorf("%w: %d nodes are called %.80q: name one by its id", dcos.ErrInvalid, len(found), name)
		}
		return found, nil
	}
	values := make(map[string]bool)
	for _, n := range all {
		has, ok := n.Attribute("@" + strings.TrimPrefix(key, "@"))
		if !ok {
			has, ok = n.Attribute(key)
		}
		if ok && (has == value || has == dcos.AttributeText(value)) {
			found = append(found, n)
		} else if ok {
			values[has] = true
		}
	}
	switch {
	case len(found) > 0:
		return found, nil
	case len(values) == 0:
		return nil, fmt.Errorf("%w: %.80q: no node has a value for %.40q", dcos.ErrNotFound, text, key)
	}
	return nil, fmt.Errorf("%w: %.80q: no node has that value, only %s", dcos.ErrNotFound, text, english.First(8, slices.Sorted(maps.Keys(values))))
}

// addNodes adds the nodes that a text describes: a number, and then in what they differ from a
// model. Without a zone or a model by name, they go to the zones that remain in turn.
func addNodes(v state.View, s *scheduler.Scenario, text string) error {
	parts := strings.FieldsFunc(text, func(c rune) bool { return c == ',' || c == ';' })
	number := 1
	if len(parts) == 0 {
		return fmt.Errorf("%w: expected a number of nodes", dcos.ErrInvalid)
	} else if n, err := strconv.Atoi(strings.TrimSpace(parts[0])); err == nil {
		number, parts = n, parts[1:]
	}
	if number < 1 || number > maxScenarioNodes-len(s.Add) {
		return fmt.Errorf("%w: a scenario can add 1 to %d nodes", dcos.ErrInvalid, maxScenarioNodes)
	}
	fields := make(map[string]string)
	for _, part := range parts {
		at := strings.IndexAny(part, "=:")
		if at < 1 || at == len(part)-1 {
			return fmt.Errorf("%w: %.40q: expected a number and then fields, as in 2,cpus=16,mem=65536,zone=c or 2,like=node-7", dcos.ErrInvalid, part)
		}
		fields[strings.TrimSpace(part[:at])] = strings.TrimSpace(part[at+1:])
	}
	model, places, err := modelNode(v, s.Lose, fields)
	if err != nil {
		return err
	}
	for range number {
		n, place := model, places[len(s.Add)%len(places)]
		n.Hostname = fmt.Sprintf("new-%d", len(s.Add)+1)
		n.ID, n.Region, n.Zone = dcos.NodeID("whatif-"+n.Hostname), cmp.Or(fields["region"], place[0]), cmp.Or(fields["zone"], place[1])
		s.Add = append(s.Add, n)
	}
	return nil
}

// modelNode returns a new node with the fields, and the regions and zones that it may be in.
func modelNode(v state.View, lost []*dcos.Node, fields map[string]string) (n dcos.Node, places [][2]string, err error) {
	all := slices.Collect(v.Nodes())
	like := commonest(all)
	if name, named := fields["like"]; named {
		if all, err = selectOne(all, name); err != nil {
			return n, nil, err
		}
		like, lost = all[0], nil
	}
	n = dcos.Node{Boot: "whatif", Version: like.Version, Total: like.Total, Named: like.Named, Isolation: like.Isolation, Drivers: like.Drivers, Attributes: make(map[string]string)}
	maps.Copy(n.Attributes, like.Attributes)
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		switch _, known := n.Attributes[key]; {
		case key == "like" || key == "zone" || key == "region":
		case !known && slices.Contains([]string{"cpu", "cores", "memory", "ram", "gpu", string(resource.Ports)}, key):
			return n, nil, fmt.Errorf("%w: %s: the amounts are cpus, mem, disk and gpus", dcos.ErrInvalid, key)
		case slices.Contains([]resource.Kind{resource.CPUs, resource.Mem, resource.Disk, resource.GPUs}, resource.Kind(key)):
			if n.Total, err = n.Total.With(key + ":" + fields[key]); err != nil {
				return n, nil, fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
			}
		default:
			n.Attributes[key] = fields[key]
		}
	}
	if n.Total.CPUs == 0 || n.Total.Mem == 0 {
		return n, nil, fmt.Errorf("%w: a node needs cpus and mem", dcos.ErrInvalid)
	}
	if places = placesOf(all, lost, fields["zone"]); len(places) == 0 {
		places = [][2]string{{like.Region, like.Zone}}
	}
	return n, places, nil
}

// commonest returns a node of the size that most have, or a model without amounts if there is none.
func commonest(all []*dcos.Node) *dcos.Node {
	best := &dcos.Node{Isolation: dcos.IsolationContainer, Total: resource.Set{Ports: resource.Ranges{{First: 31000, Last: 32000}}}}
	sizes := make(map[dcos.Size]int)
	for _, n := range all {
		if sizes[dcos.SizeOf(n.Total)]++; sizes[dcos.SizeOf(n.Total)] > sizes[dcos.SizeOf(best.Total)] {
			best = n
		}
	}
	return best
}

// placesOf returns the regions and zones of the nodes that remain; only those of a zone if it is not "".
func placesOf(all, lost []*dcos.Node, zone string) [][2]string {
	gone, places := make(map[*dcos.Node]bool), make(map[[2]string]bool)
	for _, n := range lost {
		gone[n] = true
	}
	for _, n := range all {
		if zone == "" && !gone[n] && n.State != dcos.NodeLost || zone != "" && zone == n.Zone {
			places[[2]string{n.Region, n.Zone}] = true
		}
	}
	return slices.SortedFunc(maps.Keys(places), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) })
}

// readScale reads "/web=10", "/web=+5", "/web=-5" or "/web=2x". The number is whole and not negative.
func readScale(v state.View, text string) (dcos.AppID, float64, error) {
	name, number, _ := strings.Cut(text, "=")
	factor, times := strings.CutSuffix(number, "x")
	n, err := strconv.ParseFloat(factor, 64)
	if err != nil || math.IsNaN(n) || math.IsInf(n, 0) || !times && n != math.Trunc(n) || times && n < 0 {
		return "", 0, fmt.Errorf("%w: scale %.80q: expected an app and its instances, as in /web=10, /web=+5 or /web=2x", dcos.ErrInvalid, text)
	}
	id, err := dcos.ParseAppID(name)
	if err != nil {
		return "", 0, err
	}
	row, ok := v.App(id)
	switch _, isService := v.Service(id); {
	case isService:
		return "", 0, fmt.Errorf("%w: %s is a service, whose options say how many instances it has: try `dcos package update --dry-run`", dcos.ErrInvalid, id)
	case !ok:
		return "", 0, fmt.Errorf("%w: app %s", dcos.ErrNotFound, id)
	case times:
		n = math.Ceil(n*float64(row.App.Instances) - 1e-9)
	case number[0] == '+' || number[0] == '-':
		n += float64(row.App.Instances)
	}
	return id, max(0, n), nil
}
