package app

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// dvdi is Marathon's provider for Docker's volume drivers, and the prefix of its options.
const dvdi, dvdiDriver = "dvdi", "dvdi/driver"

// external reads a network volume.
func (d *draft) external(at string, v any) *dcos.NetworkVolume {
	n := &dcos.NetworkVolume{}
	o, ok := d.object(at, v)
	if !ok {
		return n
	}
	d.onlyFields(at, o, "name", "provider", "options", "size", "shared")
	if p := o.values["provider"]; p == "csi" {
		d.unsupported(at, "dcos does not run CSI plug-ins; use the provider dvdi, with a driver from the agents' setting volume_drivers")
		return n
	} else if p != nil {
		if s, ok := d.text(at+"/provider", p); ok && s != dvdi {
			d.oneOf(at+"/provider", s, dvdi)
		}
	}
	n.Name = d.neededText(at, o, "name")
	if size := o.values["size"]; size != nil {
		n.GiB, _ = d.whole(at+"/size", size, int64(maxResource))
	}
	if shared := o.values["shared"]; shared != nil {
		n.Shared = d.flag(at+"/shared", shared)
	}
	if options := o.values["options"]; options != nil {
		d.driverOptions(at+"/options", options, n)
	}
	if n.Driver == "" {
		d.rule(at+"/options", "must have %s, the name of a driver in the agents' setting volume_drivers", dvdiDriver)
	} else if err := n.Check(); err != nil {
		d.rule(at, "%s", problem.Words(err, dcos.ErrInvalid))
	}
	return n
}

func (d *draft) driverOptions(at string, v any, n *dcos.NetworkVolume) {
	all := d.texts(at, v)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		switch name, ok := strings.CutPrefix(key, dvdi+"/"); {
		case !ok:
			d.rule(at, "got %.64q, expected names that begin with %s/", key, dvdi)
		case key == dvdiDriver:
			n.Driver = all[key]
		case n.Options == nil:
			n.Options = map[string]string{name: all[key]}
		default:
			n.Options[name] = all[key]
		}
	}
}

// settleSoleWriter sets what a network volume implies that is not shared: the one instance is
// fenced, and ends before its successor starts.
func (d *draft) settleSoleWriter() {
	a := &d.app
	if !a.SoleWriter() {
		return
	}
	const why = "a network volume that is not shared is for one task at a time"
	if a.Instances > 1 || a.EveryNode || a.Autoscale != nil {
		d.rule(pathIn(a, "/instances", "/scaling"), `must be 0 or 1, without everyNode and autoscale: %s; if its files bear several writers, give it "shared": true`, why)
	}
	if d.given["fence"] && a.Fence != dcos.FenceLease {
		d.rule("/fence", `must be "lease" or left out: %s`, why)
	}
	switch {
	case !d.given["upgradeStrategy"] && a.Upgrade == defaults().Upgrade:
		a.Upgrade.MinHealth = 0.5
	case a.Upgrade.MaxOver != 0 && !d.noMaxOver:
		d.warn(pathIn(a, "/upgradeStrategy", "/scheduling/upgrade")+"/maximumOverCapacity", "counts as 0: "+why)
	}
	a.Fence, a.Upgrade.MaxOver = dcos.FenceLease, 0
}

// blocksItself reports whether an old task holds a network volume that the app's new ones need.
func (c *census) blocksItself() bool {
	k, _ := c.view.VolumeHolder(c.row.App)
	return k != nil && k.App == c.row.App.ID && c.view.Outdated(c.row, k)
}

// volumeWarnings says why the tasks of a definition would wait for their network volumes.
func volumeWarnings(v state.View, a *dcos.App) (texts []string) {
	for _, m := range a.NetworkVolumes() {
		mounts := func(n *dcos.Node) bool { return n.CannotMount([]dcos.VolumeMount{m}) == nil }
		if !slices.ContainsFunc(slices.Collect(v.Nodes()), mounts) {
			texts = append(texts, fmt.Sprintf("its tasks wait until an agent has a driver for the network volume %s in its setting volume_drivers", m.Network.ID()))
		}
	}
	if k, _ := v.VolumeHolder(a); k != nil && k.App != a.ID || k == nil && v.VolumeInUse(a) != "" {
		texts = append(texts, v.VolumeInUse(a))
	}
	return texts
}

func renderExternal(n *dcos.NetworkVolume) *client.ExternalVolume {
	if n == nil {
		return nil
	}
	out := &client.ExternalVolume{Name: n.Name, Provider: dvdi, Size: n.GiB, Shared: n.Shared, Options: map[string]string{dvdiDriver: n.Driver}}
	for name, value := range n.Options {
		out.Options[dvdi+"/"+name] = value
	}
	return out
}
