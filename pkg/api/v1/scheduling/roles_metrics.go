package scheduling

import (
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// RoleMetrics adds the shares, the use and the quotas of roles.
func RoleMetrics(x *endpoint.Exposition, v state.View) {
	for _, s := range share.Standings(v) {
		who := endpoint.Labels("role", string(s.ID))
		x.Add("dcos_role_weight", "The weight of the role.", s.Weight, who)
		x.Add("dcos_role_share", "The largest part of any resource that the role consumes, from 0 to 1.", s.Share, who)
		x.Add("dcos_role_fair_share", "The part that the role's weight gives it among the roles with work.", s.Fair, who)
		x.Add("dcos_role_waiting_tasks", "Tasks of apps and runs of the role that wait for a node.", float64(s.Tasks), who)
		x.Add("dcos_role_frameworks", "Frameworks that have subscribed to the role.", float64(len(s.Frameworks)), who)
		addAmounts(x, consumedMetrics, "What the role uses and has reserved", s.Consumed, who)
		if s.Info == nil {
			continue
		}
		q := s.Info.Quota
		if !q.Guarantee.IsZero() {
			addAmounts(x, guaranteeMetrics, "What is guaranteed to the role", q.Guarantee, who)
		}
		for i, most := range limitAmounts(q.Limit) {
			if most != nil {
				addAmount(x, limitMetrics[i], "The most that the role may consume", i, *most, who)
			}
		}
	}
}

// roleUnits are the kinds of resource in the metrics of roles.
var roleUnits = [...]struct {
	kind   resource.Kind
	words  string
	factor float64
}{
	{resource.CPUs, "CPU cores", 1},
	{resource.Mem, "memory", 1 << 20},
	{resource.Disk, "disk space", 1 << 20},
	{resource.GPUs, "GPUs", 1},
}

// The names of the metrics of amounts, in the order of roleUnits.
var (
	consumedMetrics  = [...]string{"dcos_role_consumed_cpus", "dcos_role_consumed_memory_bytes", "dcos_role_consumed_disk_bytes", "dcos_role_consumed_gpus"}
	guaranteeMetrics = [...]string{"dcos_role_guarantee_cpus", "dcos_role_guarantee_memory_bytes", "dcos_role_guarantee_disk_bytes", "dcos_role_guarantee_gpus"}
	limitMetrics     = [...]string{"dcos_role_limit_cpus", "dcos_role_limit_memory_bytes", "dcos_role_limit_disk_bytes", "dcos_role_limit_gpus"}
)

// limitAmounts returns a limit in the order of roleUnits.
func limitAmounts(l resource.Limit) []*resource.Scalar {
	var gpus *resource.Scalar
	if l.GPUs != nil {
		gpus = new(resource.Whole(*l.GPUs))
	}
	return []*resource.Scalar{l.CPUs, l.Mem, l.Disk, gpus}
}

func addAmounts(x *endpoint.Exposition, names [len(roleUnits)]string, help string, s resource.Set, labels string) {
	for i, n := range []resource.Scalar{s.CPUs, s.Mem, s.Disk, s.AllGPUs()} {
		addAmount(x, names[i], help, i, n, labels)
	}
}

func addAmount(x *endpoint.Exposition, name, help string, unit int, n resource.Scalar, labels string) {
	u := roleUnits[unit]
	x.Add(name, help+": "+u.words+".", n.Float()*u.factor, labels)
}
