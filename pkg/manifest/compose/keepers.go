package compose

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// Services that are linked by the data they share form a circle, and one app keeps all volumes of a
// circle. That is the app which has them in the cluster, or else a new one that does nothing more.

// idleMemMiB is the memory of an app that only keeps volumes.
const idleMemMiB = 32

// keeping is what a converter knows about where data lies.
type keeping struct {
	listVolumes func() ([]client.Volume, error)
	surveying   bool // mounts are only entered into uses
	uses        []use
	homes       map[string]*keeper // the apps of the project's group that have volumes, by id
	keepers     map[string]*keeper // those that the documents name, by id
	keeperOf    map[string]*keeper // by the id of a service; none if it has its volumes to itself
}

// use is a service's mount of something that holds data.
type use struct {
	by   *service
	at   key
	what string // names the data for users, and tells it from other data
	// own is the volume's name in a service that has it to itself, and joint that in a new keeper.
	own, joint         string
	size               float64 // 0 if the file names none
	readOnly, separate bool
	optional           bool // it needs no volume unless another service writes there
}

// keeper is an app with the volumes of one or more circles.
type keeper struct {
	id        string
	known     client.Volume      // one of its volumes in the cluster, if it has any
	sizes     map[string]float64 // of its volumes, by name
	names     map[string]string  // of its volumes, by use.what
	members   []*service
	residency any // what a member says under x-dcos
}

func (s *service) useOf(name, what string, st storage, v types.ServiceVolumeConfig, at key) use {
	u := use{by: s, at: at, what: what, own: volumeName(name), size: mebibytes(st.Size), readOnly: v.ReadOnly, separate: st.Separate}
	if v.Type == types.VolumeTypeBind { // its targets may differ
		name = slug(strings.TrimPrefix(what, "the "))
	}
	if st.Separate {
		u.what, name = what+" of "+s.Name, name+"."+slug(s.Name)
	}
	u.joint = volumeName(name)
	return u
}

// chooseKeepers looks at the mounts of all services, and decides who keeps which volumes.
func (c *converter) chooseKeepers() {
	problems, warnings := len(c.problems), len(c.warnings)
	c.surveying = true
	for _, name := range sortedKeys(c.services) {
		s := c.services[name]
		s.from = map[string]key{}
		s.volumes()
		s.mounts = nil
	}
	c.surveying, c.problems, c.warnings = false, c.problems[:problems], c.warnings[:warnings] // they come again
	c.homes, c.keepers, c.keeperOf = map[string]*keeper{}, map[string]*keeper{}, map[string]*keeper{}
	if len(c.uses) > 0 && c.listVolumes != nil {
		c.findHomes()
	}
	for _, circle := range circles(c.uses) {
		if k := c.keeperFor(circle); k != nil {
			c.entrust(k, circle)
		}
	}
}

func (c *converter) findHomes() {
	all, err := c.listVolumes()
	if err != nil {
		c.refuse(c.uses[0].at, "cannot ask the cluster where the data is: %v", err)
	}
	for _, v := range all {
		if path.Dir(v.App) != "/"+c.name || v.State == "destroying" {
			continue
		}
		if c.homes[v.App] == nil {
			c.homes[v.App] = &keeper{id: v.App, known: v, sizes: map[string]float64{}, names: map[string]string{}}
		}
		c.homes[v.App].sizes[v.Path] = max(c.homes[v.App].sizes[v.Path], v.SizeMiB)
	}
}

// circles groups uses. Data that nobody writes links no services.
func circles(uses []use) (all [][]use) {
	byData, byService := map[string][]use{}, map[*service][]use{}
	for _, u := range uses {
		byData[u.what], byService[u.by] = append(byData[u.what], u), append(byService[u.by], u)
	}
	for _, first := range uses {
		circle := byService[first.by]
		delete(byService, first.by)
		for i := 0; i < len(circle); i++ {
			if u := circle[i]; slices.ContainsFunc(byData[u.what], func(o use) bool { return !o.readOnly }) {
				for _, other := range byData[u.what] {
					circle = append(circle, byService[other.by]...)
					delete(byService, other.by)
				}
			}
			delete(byData, circle[i].what)
		}
		if len(circle) > 0 {
			all = append(all, circle)
		}
	}
	return all
}

// How sure it is that an app has the data of a use.
const (
	unrelated = iota
	sameName
	inUse
)

// find returns the name under which the keeper has the data of a use.
func (k *keeper) find(u use) (name string, sure int) {
	if name = u.joint; k.sizes[name] == 0 {
		name = u.own
	}
	switch tied := k.id == u.by.id || k.known.OfProject && slices.Contains(strings.Fields(k.known.Sharers), u.by.id); {
	case tied && k.sizes[name] == 0:
		return "", inUse // the data may have another name there, and must not drop out of sight
	case k.sizes[name] == 0:
	case tied:
		return name, inUse
	case k.known.OfProject && name == u.joint:
		return name, sameName
	}
	return "", unrelated
}

// holders returns the apps that most surely have data of a circle.
func (c *converter) holders(circle []use) []string {
	best, found := map[string]int{}, map[string][]string{}
	for _, u := range circle {
		for id, k := range c.homes {
			if _, sure := k.find(u); sure > best[u.what] {
				best[u.what], found[u.what] = sure, []string{id}
			} else if sure == best[u.what] && sure != unrelated {
				found[u.what] = append(found[u.what], id)
			}
		}
	}
	ids := slices.Concat(slices.Collect(maps.Values(found))...)
	slices.Sort(ids)
	return slices.Compact(ids)
}

// keeperFor returns the keeper of a circle, or nil if that is one service with volumes of its own.
func (c *converter) keeperFor(circle []use) *keeper {
	first, ids := circle[0], c.holders(circle)
	alone := !first.by.once && !slices.ContainsFunc(circle, func(u use) bool { return u.by != first.by })
	needed := slices.IndexFunc(circle, func(u use) bool { return !u.optional })
	switch {
	case len(ids) > 1:
		c.refuse(first.at, "%s each have data for these services, and volumes of two apps cannot be joined: keep the services apart, or save one's files and remove its volumes with `dcos volume destroy`", strings.Join(ids, " and "))
		return nil
	case len(ids) == 1 && alone && ids[0] == first.by.id && c.homes[ids[0]].known.Sharers == "":
		return nil
	case len(ids) == 1:
		return c.homes[ids[0]]
	case alone || needed < 0:
		return nil
	}
	id := c.idOf(circle[needed].joint + "-volume")
	for c.homes[id] != nil || c.serviceWith(id) != nil {
		id += "s"
	}
	return cmp.Or(c.keepers[id], &keeper{id: id, sizes: map[string]float64{}, names: map[string]string{}})
}

func (c *converter) serviceWith(id string) *service {
	for _, s := range c.services {
		if s.id == id {
			return s
		}
	}
	return nil
}

// entrust gives a keeper the volumes of a circle. It goes on keeping those that nobody mounts any more.
func (c *converter) entrust(k *keeper, circle []use) {
	c.keepers[k.id] = k
	for _, u := range circle {
		if name, _ := k.find(u); name != "" && (k.names[u.what] == "" || u.by.id == k.id) {
			k.names[u.what] = name
		}
	}
	for _, u := range circle {
		name := cmp.Or(k.names[u.what], u.joint)
		if c.keeperOf[u.by.id] == nil {
			c.keeperOf[u.by.id], k.members = k, append(k.members, u.by)
		}
		switch {
		case u.optional:
			continue
		case k.known.ID != "" && k.sizes[name] == 0:
			c.refuse(u.at, "%s keeps the data of this service in [%s], and cannot gain %s: use a named volume with one of those names, or a subpath of it", k.id, strings.Join(sortedKeys(k.sizes), ", "), u.what)
		case u.separate && u.by.GetScale() > 1:
			c.refuse(u.at, "the instances of a service that shares volumes cannot have separate ones: use a volume without a name")
		}
		for what, other := range k.names {
			if other == name && what != u.what {
				c.refuse(u.at, "%s and %s would be one volume in the cluster, called %s: use named volumes with different names", what, u.what, name)
			}
		}
		k.names[u.what], k.sizes[name] = name, max(k.sizes[name], u.size)
	}
}

// mountShared mounts data that a keeper has, and reports whether one has it.
func (s *service) mountShared(u use, below string, v types.ServiceVolumeConfig) bool {
	k := s.keeperOf[s.id]
	if k == nil || k.names[u.what] == "" {
		return false
	}
	whole := k.names[u.what]
	if k.id == s.id && !s.once {
		s.declare(k, whole, u.at)
	} else {
		mount := object{"containerPath": v.Target, "mode": modeOf(v), "from": object{"app": k.id, "volume": whole}}
		if s.mount(mount, u.at); below == "" {
			return true
		}
		whole = s.nextMount()
		mount["containerPath"] = whole
	}
	s.mountPath(path.Join(whole, below), v, u.at)
	return true
}

// declare gives a service that is a keeper one of its volumes, unless it has that already.
func (s *service) declare(k *keeper, name string, at key) {
	if s.kept[name] == "" {
		s.kept[name] = name
		s.mount(persistentVolume(name, k.sizes[name]), at)
	}
}

// readsShared is mountShared for a directory without files that the service only reads.
func (s *service) readsShared(u use, v types.ServiceVolumeConfig) bool {
	if u.optional = true; s.surveying {
		s.uses = append(s.uses, u)
	}
	return s.mountShared(u, "", v)
}

// idle reports whether a keeper is no service of the file.
func (c *converter) idle(k *keeper) bool {
	_, off := c.switchedOff()[k.id]
	s := c.serviceWith(k.id)
	return !off && (s == nil || s.once)
}

// emitKeepers adds the documents of the idle keepers. Each runs as root in the image of a service,
// because its backups do the same and must read the files of all users.
func (c *converter) emitKeepers() {
	for _, id := range sortedKeys(c.keepers) {
		k := c.keepers[id]
		if !c.idle(k) {
			continue
		}
		s := k.members[max(0, slices.IndexFunc(k.members, func(s *service) bool { return s.Build == nil }))]
		def := object{
			"id": id, "args": dcos.IdleArgs(), "cpus": leastCPUs, "mem": idleMemMiB, "portDefinitions": []object{},
			"resourceLimits": object{"cpus": "unlimited", "mem": idleMemMiB},
			"labels":         object{traffic.LabelCompose: path.Base(id), traffic.LabelImageCheck: "off"},
		}
		var volumes []object
		for _, name := range sortedKeys(k.sizes) {
			volumes = append(volumes, persistentVolume(name, k.sizes[name]))
		}
		def["container"] = object{"type": "DOCKER", "docker": s.lendImage(def), "volumes": volumes}
		k.takePlacement(def)
		c.document(manifest.App, def, s.at.in("image"), map[string]key{"": s.at.in("volumes")})
	}
}

// lendImage returns container.docker for an idle keeper, and gives its definition what that needs.
func (s *service) lendImage(def object) object {
	container, _ := s.fields["container"].(object)
	if s.once {
		container = s.fields
	}
	own, _ := container["docker"].(object)
	docker := object{}
	maps.Copy(docker, own)
	delete(docker, "privileged")
	docker["parameters"] = []object{{"key": "entrypoint", "value": ""}, {"key": "user", "value": "0"}, {"key": "stop-signal", "value": "SIGTERM"}}
	pull, _ := own["pullConfig"].(object)
	secrets, _ := s.fields["secrets"].(object)
	if name, ok := pull["secret"].(string); ok {
		def["secrets"] = object{name: secrets[name]}
	}
	return docker
}

// takePlacement gives an idle keeper what its services say about the place of their data.
func (k *keeper) takePlacement(def object) {
	var rules []any
	for _, s := range k.members {
		own, _ := s.fields["constraints"].([]any)
		if s.once {
			own, _ = plain(s.constraints()).([]any)
		}
		for _, rule := range own {
			if !slices.ContainsFunc(rules, func(other any) bool { return sameEntry("", other, rule) }) {
				rules = append(rules, rule)
			}
		}
		if role := s.fields["role"]; role != nil {
			def["role"] = role
		}
	}
	if rules != nil {
		def["constraints"] = rules
	}
	if k.residency != nil {
		def["residency"] = k.residency
	}
}
