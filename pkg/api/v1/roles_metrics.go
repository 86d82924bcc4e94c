package v1

import (
	"github.com/dcos-go/dcos/pkg/master/share"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// roleMetrics adds the shares, the use and the quotas of roles.
func roleMetrics(x *exposition, v state.View) {
	for _, s := range share.Standings(v) {
		who := labels("role", string(s.ID))
		x.add("dcos_role_weight", "The weight of the role.", s.Weight, who)
		x.add("dcos_role_share", "The largest part of any resource that the role consumes, from 0 to 1.", s.Share, who)
		x.add("dcos_role_fair_share", "The part that the role's weight gives it among the roles with work.", s.Fair, who)
		x.add("dcos_role_waiting_tasks", "Tasks of apps and runs of the role that wait for a node.", float64(s.Tasks), who)
		x.add("dcos_role_frameworks", "Frameworks that have subscribed to the role.", float64(len(s.Frameworks)), who)
		x.amounts("consumed", "What the role uses and has reserved", s.Consumed, who)
		if s.Info == nil {
			continue
		}
		q := s.Info.Quota
		if !q.Guarantee.IsZero() {
			x.amounts("guarantee", "What is guaranteed to the role", q.Guarantee, who)
		}
		for i, most := range limitAmounts(q.Limit) {
			if most != nil {
				x.amount("limit", "The most that the role may consume", i, *most, who)
			}
		}
	}
}

// roleUnits are the kinds of resource in the metrics of roles.
var roleUnits = [...]struct {
	kind        resource.Kind
	name, words string
	factor      float64
}{
	{resource.CPUs, "cpus", "CPU cores", 1},
	{resource.Mem, "memory_bytes", "memory", 1 << 20},
	{resource.Disk, "disk_bytes", "disk space", 1 << 20},
	{resource.GPUs, "gpus", "GPUs", 1},
}

// limitAmounts returns a limit in the order of roleUnits.
func limitAmounts(l resource.Limit) []*resource.Scalar {
	var gpus *resource.Scalar
	if l.GPUs != nil {
		gpus = new(resource.Whole(*l.GPUs))
	}
	return []*resource.Scalar{l.CPUs, l.Mem, l.Disk, gpus}
}

func (x *exposition) amounts(what, help string, s resource.Set, labels string) {
	for i, n := range []resource.Scalar{s.CPUs, s.Mem, s.Disk, resource.Whole(s.GPUs)} {
		x.amount(what, help, i, n, labels)
	}
}

func (x *exposition) amount(what, help string, unit int, n resource.Scalar, labels string) {
	u := roleUnits[unit]
	x.add("dcos_role_"+what+"_"+u.name, help+": "+u.words+".", n.Float()*u.factor, labels)
}
