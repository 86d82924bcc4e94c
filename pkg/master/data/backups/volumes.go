package backups

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// KindVolumes is the kind of an app's backups. Those of a service have its package's name.
	KindVolumes = "volumes"
	// stepTimeout bounds the work on one volume.
	stepTimeout = 24 * time.Hour
)

var commandBackoff = dcos.Backoff{InitialMillis: 1000, FactorMilli: 1500, MaxMillis: 60_000}

// instancesOf returns the instance of each of some homes, or "" if that is gone.
func instancesOf(v state.View, homes [][]dcos.VolumeID) (all []string) {
	for _, ids := range homes {
		vol, _ := v.Volume(ids[0])
		home, _ := v.Reservation(valueOf(vol).Reservation)
		all = append(all, valueOf(home).Instance)
	}
	return all
}

// volumesOf returns the volumes of an app by instance, the oldest instance first.
func volumesOf(v state.View, id dcos.AppID) (all [][]dcos.VolumeID) {
	homes := v.Homes(id)
	saved := valueOf(v.ActiveSeries(id)).Saved // a home that is moved or restored gets another id
	slices.SortFunc(homes, func(a, b state.Home) int {
		return cmp.Or(cmp.Compare(a.CreatedAt, b.CreatedAt), slices.Index(saved, a.Instance)-slices.Index(saved, b.Instance), cmp.Compare(a.ID, b.ID))
	})
	for _, h := range homes {
		var ids []dcos.VolumeID
		for _, vol := range h.Volumes {
			ids = append(ids, vol.ID)
		}
		all = append(all, ids)
	}
	return all
}

// partOf returns the name of a volume in a backup, such as "0.data".
func partOf(all [][]dcos.VolumeID, vol *dcos.Volume) string {
	return partName(slices.IndexFunc(all, func(ids []dcos.VolumeID) bool { return slices.Contains(ids, vol.ID) }), vol)
}

func partName(instance int, vol *dcos.Volume) string {
	name := fmt.Appendf(nil, "%d.", instance)
	for _, b := range []byte(vol.Path) {
		if 'a' <= b && b <= 'z' || '0' <= b && b <= '9' || b == '-' || b == '_' {
			name = append(name, b)
		} else {
			name = fmt.Appendf(name, ".%02x", b)
		}
	}
	return string(name)
}

// podLike returns a pod with one container, which has the image and the user of the app's first
// container with persistent volumes. So it can do no more to the files than the app. Only root can
// read and restore the files of several users; plain series keep the user that owns their folders.
func podLike(of *dcos.App, id dcos.AppID, place dcos.BackupPlace) (*dcos.App, *dcos.PodContainer) {
	c := dcos.PodContainer{Name: "store", User: of.User}
	if from := of.Container; from != nil {
		c.Image, c.PullSecret = from.Image, from.PullSecret
		for _, p := range from.Parameters {
			if p.Key == "user" {
				c.User = p.Value
			}
		}
	}
	if of.Pod != nil {
		persistent := func(m dcos.PodMount) bool {
			return slices.ContainsFunc(of.Persistent(), func(v dcos.VolumeMount) bool { return v.ContainerPath == m.Volume })
		}
		users := map[string]bool{}
		for _, from := range slices.Backward(of.Pod.Containers) {
			if slices.ContainsFunc(from.Mounts, persistent) {
				c.Image, c.PullSecret, c.User = from.Image, from.PullSecret, cmp.Or(from.User, of.User)
				users[cmp.Or(c.User, "that of "+c.Image)] = true
			}
		}
		if len(users) > 1 && c.Image != "" && place.Key != "" {
			c.User = "0"
		}
	}
	a := &dcos.App{
		ID: id, Instances: 1, Pod: &dcos.Pod{Containers: []dcos.PodContainer{c}},
		Backoff: commandBackoff, Unreachable: dcos.Unreachable{Disabled: true},
	}
	if of.Isolated {
		a.Isolated, a.Network, a.Overlay = true, of.Network, of.Overlay
	}
	if c.PullSecret != "" {
		a.Secrets = map[string]dcos.SecretRef{c.PullSecret: of.Secrets[c.PullSecret]}
	}
	return a, &a.Pod.Containers[0]
}

// commandOn returns a pod that runs once beside volumes of one home, like a command of a service. Its
// container mounts them first, in their order.
func commandOn(of *dcos.App, id dcos.AppID, place dcos.BackupPlace, readOnly bool, volumes ...*dcos.Volume) (*dcos.App, *dcos.PodContainer) {
	a, c := podLike(of, id, place)
	a.Once, a.Member = true, &dcos.Member{Service: of.ID, Pod: KindVolumes, Run: 1}
	a.Constraints = []dcos.Constraint{{Field: dcos.FieldNode, Operator: dcos.Is, Value: string(volumes[0].Node)}}
	for i, vol := range volumes {
		m := mountIn(c, "volume"+strings.TrimPrefix(strconv.Itoa(i), "0"))
		m.ReadOnly = readOnly
		a.Pod.Volumes, c.Mounts = append(a.Pod.Volumes, dcos.VolumeMount{ContainerPath: m.Volume, Borrow: vol.ID}), append(c.Mounts, m)
	}
	c.Limits = &dcos.ResourceLimits{CPUs: resource.Whole(1), Mem: resource.Whole(256)}
	c.MakeRoomFor(place)
	return a, c
}

// mountIn returns a mount of a pod's volume that hides nothing of a container's image.
func mountIn(c *dcos.PodContainer, volume string) dcos.PodMount {
	if c.Image != "" {
		return dcos.PodMount{Volume: volume, Path: "/opt/dcos/" + volume}
	}
	return dcos.PodMount{Volume: volume, Path: volume}
}

// create returns the command that creates an app, or why the state would refuse it.
func create(v state.View, now dcos.Time, a *dcos.App) (state.Command, error) {
	put := state.PutApp{App: *a, Mode: state.PutCreate}
	if _, res, _ := v.Try(now, put); res.Err() != nil {
		return nil, res.Err()
	}
	return put, nil
}

// removal returns the command that removes the pod of a command, or nil.
func removal(v state.View, id dcos.AppID) state.Command {
	if row, ok := v.App(id); ok && !row.Deleting && row.App.IsCommand() {
		return state.DeleteApp{App: id, Force: true}
	}
	return nil
}

// outcome returns the task with which a command has succeeded, or why it has failed, or neither.
func outcome(v state.View, id dcos.AppID, vol *dcos.Volume, now dcos.Time) (done *dcos.Task, failure string) {
	row, ok := v.App(id)
	if !ok {
		return nil, "its pod was removed"
	}
	running := false
	for t := range v.TasksOf(id) {
		switch {
		case t.State == dcos.TaskFinished:
			return t, ""
		case t.EndedItself():
			return nil, strings.TrimPrefix(cmp.Or(t.Message, t.State.String()), "container store: ")
		}
		running = running || t.State == dcos.TaskRunning
	}
	n, ok := v.Node(vol.Node)
	switch age := now.Sub(row.App.Version); {
	case !ok || n.State == dcos.NodeLost:
		return nil, fmt.Sprintf("the machine of volume %s is lost", vol.ID)
	case age > stepTimeout:
		return nil, "it did not end within " + stepTimeout.String()
	case !running && row.LastFailure != nil && row.Backoff.Failures > 2:
		return nil, row.LastFailure.Message
	case !running && age > lateAfter:
		return nil, fmt.Sprintf("its task does not start on %s: check that the agent is up to date and has the image", n.Hostname)
	}
	return nil, ""
}

// followVolumes takes the next step of an app's backup: begin, one for each volume or instance, seal, prune.
func (t *turn) followVolumes() (p dcos.BackupProgress, end state.Command) {
	a := t.s.Attempt
	all, step := a.Volumes, int(a.Step)
	if !a.Together {
		all = slices.Collect(slices.Chunk(slices.Concat(all...), 1))
	}
	id := dcos.AppID(fmt.Sprintf("%s/backup.%s.%d.%d", t.s.Of, t.s.ID[strings.LastIndexByte(t.s.ID, '-')+1:], t.s.Begun, step))
	end = removal(t.view, id)
	switch volumes, gone := present(t.view, all[min(max(step, 1), len(all))-1]); {
	case t.s.Stopped:
	case gone != "":
		p.Failure = fmt.Sprintf("volume %s was moved or destroyed meanwhile", gone)
	case end == nil:
		put, err := create(t.view, t.now, t.stepPod(id, volumes, len(all)))
		if t.cmds = append(t.cmds, put); err != nil {
			p.Failure = err.Error()
		}
	default:
		var done *dcos.Task
		if done, p.Failure = outcome(t.view, id, volumes[0], t.now); done != nil {
			a.Step, t.cmds = a.Step+1, append(t.cmds, end)
			return dcos.BackupProgress{Sealed: step == len(all)+1, Report: done.Message, Pruned: done.Message, Over: step == len(all)+2}, nil
		}
	}
	p.Over = p.Failure != ""
	return p, end
}

// present returns the rows of volumes, or one that is gone.
func present(v state.View, ids []dcos.VolumeID) (volumes []*dcos.Volume, gone dcos.VolumeID) {
	for _, id := range ids {
		vol, ok := v.Volume(id)
		if !ok || vol.Dropped {
			return nil, id
		}
		volumes = append(volumes, vol)
	}
	return volumes, ""
}

func (t *turn) stepPod(id dcos.AppID, volumes []*dcos.Volume, saves int) *dcos.App {
	pod, c := commandOn(t.s.App, id, t.s.Target, true, volumes...)
	switch a, step := t.s.Attempt, int(t.s.Attempt.Step); {
	case step == 0:
		c.RunStore("begin")
	case step == saves+1:
		c.RunStore("seal", KindVolumes)
	case step == saves+2:
		c.RunStore(append([]string{"prune", a.Oldest}, a.Also...)...)
	case a.Together:
		c.RunStore("snapshot")
		for i, vol := range volumes {
			c.Args = append(c.Args, partOf(a.Volumes, vol)+"="+c.Mounts[i].Path)
		}
		c.Pause = new(valueOf(t.s.Hooks))
	default:
		c.RunStore("put", partOf(a.Volumes, volumes[0]), c.Mounts[0].Path)
	}
	t.s.Place().SaveFrom(pod, c, t.s.Attempt.Name, dcos.FormatEra(t.s.Era))
	return pod
}
