package rehearsal

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
)

// option is a change of one option.
type option struct {
	before, after []byte // all options
	change, back  string // "nodes.count from 3 to 4", and back
}

// findOption returns the first option that the package allows to be changed a little,
// with an effect that is wanted. Texts come last: a changed one is seldom useful.
func (p *Play) findOption(def *service.Definition, wanted func(before, after *service.Definition) bool) (option, bool) {
	d := json.NewDecoder(bytes.NewReader(p.Config.Options))
	d.UseNumber()
	var all map[string]any
	if d.Decode(&all) != nil {
		return option{}, false
	}
	var found option
	try := func(path string, old any, set func(any)) bool {
		for _, next := range changed(old) {
			set(next)
			doc, err := json.Marshal(all)
			set(old)
			if err != nil {
				continue
			}
			cfg, err := p.Configure(doc)
			if err != nil {
				continue // the package does not allow it
			}
			after, err := service.Open(&cfg)
			if err != nil || !wanted(def, after) {
				continue
			}
			found = option{
				before: p.Config.Options, after: doc,
				change: fmt.Sprintf("%s from %v to %v", path, old, next), back: fmt.Sprintf("%s from %v to %v", path, next, old),
			}
			return true
		}
		return false
	}
	text := func(v any) bool { _, ok := v.(string); return ok }
	ok := eachOption("", all, func(path string, old any, set func(any)) bool { return !text(old) && try(path, old, set) }) ||
		eachOption("", all, func(path string, old any, set func(any)) bool { return text(old) && try(path, old, set) })
	return found, ok
}

// eachOption calls f for each option that is neither an object nor a list, in the order
// of their names, until it returns true.
func eachOption(path string, in map[string]any, f func(path string, old any, set func(any)) bool) bool {
	for _, k := range slices.Sorted(maps.Keys(in)) {
		if inner, ok := in[k].(map[string]any); ok {
			if eachOption(path+k+".", inner, f) {
				return true
			}
			continue
		}
		if f(path+k, in[k], func(v any) { in[k] = v }) {
			return true
		}
	}
	return false
}

// changed returns values that differ a little from an option's.
func changed(old any) []any {
	switch old := old.(type) {
	case json.Number:
		if n, err := old.Int64(); err == nil {
			return []any{n + 1, n - 1}
		}
	case bool:
		return []any{!old}
	case string:
		return []any{old + "x"}
	}
	return nil
}

func counts(d *service.Definition) (n uint32) {
	for _, t := range d.Pods {
		n += t.Count
	}
	return n
}

// growsByOne reports whether a service has one more instance.
func growsByOne(before, after *service.Definition) bool { return counts(after) == counts(before)+1 }

// restarts reports whether the first instance has another process that needs the same
// machine.
func restarts(before, after *service.Definition) bool {
	if counts(before) != counts(after) || len(before.Pods) == 0 {
		return false
	}
	a, errA := firstPod(before)
	b, errB := firstPod(after)
	if errA != nil || errB != nil || !a.ReservedResources().Equal(b.ReservedResources()) {
		return false
	}
	x, errX := json.Marshal(a.Pod.Containers)
	y, errY := json.Marshal(b.Pod.Containers)
	return errX == nil && errY == nil && !bytes.Equal(x, y)
}

func firstPod(d *service.Definition) (dcos.App, error) {
	s := dcos.Service{ID: d.Config.Service, Ports: d.WantedPorts(), Values: madeValues(d)}
	t := d.Pods[0]
	return d.Pod(&s, service.Instance{Member: dcos.Member{Service: s.ID, Pod: t.Name, Config: 1}, Count: t.Count})
}
