package app

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/resource"
)

// diskChoice reads which disks a persistent volume asks for. It returns nil for the data disk.
func (d *draft) diskChoice(at string, o *object, size resource.Scalar) *dcos.DiskChoice {
	c, kind := &dcos.DiskChoice{}, "root"
	given := func(key string) bool { return o.values[key] != nil && !isEmpty(o.values[key]) }
	if given("profileName") {
		kind = "mount" // as in Marathon
		if c.Profile, _ = d.text(at+"/profileName", o.values["profileName"]); len(c.Profile) > dcos.MaxName {
			d.schema(at+"/profileName", "error.maxLength")
		}
	}
	if t := o.values["type"]; t != nil {
		var ok bool
		if kind, ok = d.text(at+"/type", t); ok && kind != "root" && kind != "path" && kind != "mount" {
			d.oneOf(at+"/type", kind, "root", "path", "mount")
		}
	}
	switch c.Whole = kind == "mount"; {
	case !given("maxSize"):
	case !c.Whole:
		d.noEffect(at+"/maxSize", `it is for volumes of type "mount"`)
	default:
		n, ok := d.whole(at+"/maxSize", o.values["maxSize"], int64(maxResource))
		if c.MaxSize = resource.Whole(n); ok && c.MaxSize < size {
			d.rule(at+"/maxSize", "got %d, expected at least the size, %s", n, size)
		}
	}
	if kind == "root" {
		for _, key := range []string{"profileName", "constraints"} {
			if given(key) {
				d.noEffect(at+"/"+key, `it is for volumes of type "mount" and "path"`)
			}
		}
		return nil
	}
	if given("constraints") {
		c.Constraints = d.diskConstraints(at+"/constraints", o.values["constraints"])
	}
	return c
}

func (d *draft) diskConstraints(at string, v any) []dcos.Constraint {
	all := d.constraintList(at, v)
	for i, c := range all {
		if c.Field != "path" || c.Operator != dcos.Like && c.Operator != dcos.Unlike {
			d.rule(fmt.Sprintf("%s(%d)", at, i), `expected ["path", "LIKE" or "UNLIKE", a regular expression]`)
			return nil
		}
	}
	if _, err := placement.Compile(all); err != nil {
		d.rule(at, "%v", err)
	}
	return all
}

// onlyDataDisks reports whether a choice among disks is to be ignored, since the cluster has none
// to choose from. Definitions written for other clusters then run all the same.
func (r *Reading) onlyDataDisks() bool {
	if r.Strict || r.State == nil || r.Stored != nil && r.Stored.ChoosesDisks() {
		return false
	}
	for n := range r.State.Nodes() {
		if len(n.Disks) > 0 {
			return false
		}
	}
	return true
}

func renderPersistent(p *dcos.PersistentVolume) *client.PersistentVolume {
	if p == nil {
		return nil
	}
	out := &client.PersistentVolume{Size: int64(p.Size.Float()), Type: "root"}
	if c := p.Disk; c != nil {
		out.Type, out.ProfileName, out.MaxSize = dcos.DiskType(c.Whole), c.Profile, int64(c.MaxSize.Float())
		var all [][]string
		for _, one := range c.Constraints {
			all = append(all, []string{one.Field, string(one.Operator), one.Value})
		}
		if all != nil {
			out.Constraints = &all
		}
	}
	return out
}
