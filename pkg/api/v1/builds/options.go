package builds

import (
	"encoding/json"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// The defaults of the package buildkit in MiB, and the least that it takes for either.
const usualMem, usualDisk, leastSize = 2048, 8192, 256

// options are those of the package buildkit.
type options struct {
	Service  map[string]any  `json:"service"`
	Buildkit json.RawMessage `json:"buildkit,omitempty"`
}

func optionsOf(v state.View, builder dcos.AppID) (o options) {
	if p, ok := v.Package(builder); ok {
		_ = json.Unmarshal(p.Options, &o) // it may have none
	}
	if o.Service == nil {
		o.Service = map[string]any{}
	}
	return o
}

func (o options) attribute() string {
	name, _ := o.Service["node_attribute"].(string)
	return name
}

// fit leaves a team three quarters of its quota, unless an operator has chosen the size. limit may be nil.
func (o options) fit(name string, usual int, limit *resource.Scalar) {
	if o.Service[name] == nil && limit != nil {
		o.Service[name] = min(max(int(limit.Float()/4), leastSize), usual)
	}
}

// wantedOptions returns the options that a builder is to get, or nil if it needs none. That of a team
// begins with those of the cluster's, reserves all the memory that it may use, and is confined once that is.
func wantedOptions(v state.View, builder dcos.AppID) []byte {
	o := optionsOf(v, dcos.ClusterBuilder)
	if row, exists := v.App(builder); exists {
		own := optionsOf(v, builder)
		if !v.Builds(builder) || row.App.Instances == 0 || own.attribute() != "" || o.attribute() == "" {
			return nil
		}
		own.Service["node_attribute"] = o.attribute()
		o = own
	} else if builder != dcos.ClusterBuilder {
		o.Service["name"], o.Service["instances"], o.Service["reserve_mem"] = builder, 1, true
		if role, ok := v.Role(dcos.GroupRole(builder)); ok {
			o.fit("mem", usualMem, role.Quota.Limit.Mem)
			o.fit("disk", usualDisk, role.Quota.Limit.Disk)
		}
	}
	text, _ := json.Marshal(o) // they were decoded
	return text
}
