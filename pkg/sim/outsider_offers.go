package sim

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
)

type (
	operation = mesospb.Offer_Operation
	resources = []*mesospb.Resource
)

// offered answers an offer. A sloppy scheduler takes its time, and does not care whether the offer
// is rescinded meanwhile.
func (o *outsider) offered(offer *mesospb.Offer) {
	w, st := o.w, o.st
	switch {
	case o.sits:
	case o.sloppy && w.bad(30):
		w.after(w.rng.between(0, w.rng.pick(100*time.Millisecond, time.Second, 5*time.Second)), "framework", 0, func() {
			if !st.ended {
				o.answer(offer)
			}
		})
	default:
		o.answer(offer)
	}
}

func (o *outsider) answer(offer *mesospb.Offer) {
	var ops []*operation
	switch {
	case o.reserves:
		ops = o.useReservations(offer)
	case !o.w.calm:
		ops = o.launches(offer)
	}
	ids, filters := []*mesospb.OfferID{offer.Id}, &mesospb.Filters{RefuseSeconds: &o.refuse}
	if len(ops) == 0 {
		o.call(schedulerpb.Call_DECLINE, &schedulerpb.Call{Decline: &schedulerpb.Call_Decline{OfferIds: ids, Filters: filters}})
		return
	}
	o.call(schedulerpb.Call_ACCEPT, &schedulerpb.Call{Accept: &schedulerpb.Call_Accept{OfferIds: ids, Operations: ops, Filters: filters}})
}

func scalar(name string, amount float64) *mesospb.Resource {
	return &mesospb.Resource{Name: &name, Type: new(mesospb.Value_SCALAR), Scalar: &mesospb.Value_Scalar{Value: &amount}}
}

// unreserved returns the unreserved resource of an offer with a name, or nil.
func unreserved(offer *mesospb.Offer, name string) *mesospb.Resource {
	for _, r := range offer.Resources {
		if r.GetName() == name && len(r.Reservations) == 0 && r.Reservation == nil {
			return r
		}
	}
	return nil
}

// launches returns operations that launch as many tasks as the scheduler wants and the offer has
// room for.
func (o *outsider) launches(offer *mesospb.Offer) (ops []*operation) {
	g := &o.w.rng
	cpus, mem := unreserved(offer, "cpus").GetScalar().GetValue()+1e-6, unreserved(offer, "mem").GetScalar().GetValue()
	ports := unreserved(offer, "ports").GetRanges().GetRange()
	for len(o.live) < o.most {
		each := o.cpus
		if each == 0 {
			each = float64(1+g.below(5)) / 10
		}
		if cpus, mem = cpus-each, mem-96; cpus < 0 || mem < 0 {
			break
		}
		need := resources{scalar("cpus", each), scalar("mem", 32)}
		if o.sloppy && len(ports) > 0 && g.one(3) {
			port := &mesospb.Value_Ranges{Range: []*mesospb.Value_Range{{Begin: ports[0].Begin, End: ports[0].Begin}}}
			need, ports = append(need, &mesospb.Resource{Name: new("ports"), Type: new(mesospb.Value_RANGES), Ranges: port}), ports[1:]
		}
		if o.groups && cpus >= 0.2 && g.one(3) {
			cpus -= 0.2
			ops = append(ops, o.group(offer, need))
		} else {
			ops = append(ops, launch(o.task(offer, need)))
		}
	}
	return ops
}

func launch(task *mesospb.TaskInfo) *operation {
	return &operation{Type: new(mesospb.Offer_Operation_LAUNCH), Launch: &mesospb.Offer_Operation_Launch{TaskInfos: []*mesospb.TaskInfo{task}}}
}

// group launches two tasks together. The groups on an agent have the same executor.
func (o *outsider) group(offer *mesospb.Offer, need resources) *operation {
	little := resources{scalar("cpus", 0.1), scalar("mem", 32)}
	return &operation{Type: new(mesospb.Offer_Operation_LAUNCH_GROUP), LaunchGroup: &mesospb.Offer_Operation_LaunchGroup{
		Executor: &mesospb.ExecutorInfo{
			Type: new(mesospb.ExecutorInfo_DEFAULT), ExecutorId: &mesospb.ExecutorID{Value: new("default")}, FrameworkId: o.frameworkID(), Resources: little,
		},
		TaskGroup: &mesospb.TaskGroupInfo{Tasks: []*mesospb.TaskInfo{o.task(offer, need), o.task(offer, little)}},
	}}
}

func (o *outsider) newID() *string {
	o.made++
	return new(fmt.Sprint(o.name, "-", o.made))
}

func (o *outsider) task(offer *mesospb.Offer, need resources) *mesospb.TaskInfo {
	g, id := &o.w.rng, o.newID()
	life, code := g.between(o.longest/3, o.longest), 0
	if o.sloppy && g.one(4) {
		code = 1 + g.below(255)
	}
	o.live[*id] = offer.AgentId.GetValue()
	o.w.check.frameworks.launched[*id] = &launched{era: o.w.check.era}
	return &mesospb.TaskInfo{
		Name: id, TaskId: &mesospb.TaskID{Value: id}, AgentId: offer.AgentId, Resources: need, Command: &mesospb.CommandInfo{Value: new(lasting(life, code))},
		KillPolicy: &mesospb.KillPolicy{GracePeriod: &mesospb.DurationInfo{Nanoseconds: new(int64(time.Second))}},
	}
}

// useReservations makes a reservation with a volume, runs a task on it, or takes it apart.
func (o *outsider) useReservations(offer *mesospb.Offer) []*operation {
	w := o.w
	reserved := slices.DeleteFunc(slices.Clone(offer.Resources), func(r *mesospb.Resource) bool { return len(r.Reservations) == 0 })
	volumes := slices.DeleteFunc(slices.Clone(reserved), func(r *mesospb.Resource) bool { return r.GetDisk().GetPersistence() == nil })
	feedback := &mesospb.OperationID{Value: o.newID()}
	switch {
	case len(volumes) == 1 && len(reserved) == 3 && !w.calm && !w.rng.one(4):
		w.count("framework uses a volume")
		return []*operation{launch(o.task(offer, reserved))}
	case len(volumes) > 0:
		for _, r := range volumes {
			w.data.doomed[r.GetDisk().GetPersistence().GetId()] = true
		}
		return []*operation{{Type: new(mesospb.Offer_Operation_DESTROY), Id: feedback, Destroy: &mesospb.Offer_Operation_Destroy{Volumes: volumes}}}
	case len(reserved) > 0:
		return []*operation{{Type: new(mesospb.Offer_Operation_UNRESERVE), Unreserve: &mesospb.Offer_Operation_Unreserve{Resources: reserved}}}
	case w.calm || unreserved(offer, "cpus").GetScalar().GetValue() < 0.3 || !w.rng.one(3):
		return nil
	}
	want := resources{scalar("cpus", 0.3), scalar("mem", 32), scalar("disk", 16)}
	for _, r := range want {
		r.Reservations = []*mesospb.Resource_ReservationInfo{{Type: new(mesospb.Resource_ReservationInfo_DYNAMIC), Role: new(string(o.role))}}
	}
	volume := proto.CloneOf(want[2])
	volume.Disk = &mesospb.Resource_DiskInfo{
		Persistence: &mesospb.Resource_DiskInfo_Persistence{Id: o.newID()}, Volume: &mesospb.Volume{Mode: new(mesospb.Volume_RW), ContainerPath: new("data")},
	}
	return []*operation{
		{Type: new(mesospb.Offer_Operation_RESERVE), Id: feedback, Reserve: &mesospb.Offer_Operation_Reserve{Resources: want}},
		{Type: new(mesospb.Offer_Operation_CREATE), Create: &mesospb.Offer_Operation_Create{Volumes: resources{volume}}},
	}
}
