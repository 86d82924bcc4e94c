package accept

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

const (
	typeDocker = "DOCKER"
	typeMesos  = "MESOS"
	entrypoint = "entrypoint" // the option of docker run
)

// inside returns the app's container, which it adds if there is none.
func (d *definition) inside() *dcos.Container {
	if d.app.Container == nil {
		d.app.Container = &dcos.Container{Type: typeMesos}
	}
	return d.app.Container
}

// container reads a container apart from its volumes and networks. It may be nil.
func (d *definition) container(c *mesospb.ContainerInfo) {
	if c == nil {
		return
	}
	if c.GetType() == mesospb.ContainerInfo_DOCKER {
		d.docker(c)
	} else {
		if c.Docker != nil {
			d.refuse("container.docker", "needs container.type DOCKER; with MESOS, name the image in container.mesos")
		}
		d.image(c.Mesos.GetImage())
	}
	if host := c.GetHostname(); host != "" {
		d.inside().Parameters = append(d.inside().Parameters, dcos.Parameter{Key: "hostname", Value: host})
	}
	if d.app.TTY = c.TtyInfo != nil; c.TtyInfo.GetWindowSize() != nil {
		d.noEffect("container.tty_info.window_size", "the terminal takes the size of whoever attaches to it")
	}
	if c.LinuxInfo != nil || c.RlimitInfo != nil {
		d.inside().Linux = &dcos.LinuxInfo{Rlimits: d.rlimits(c.RlimitInfo)}
		d.linux(c.LinuxInfo, d.app.Container.Linux)
	}
}

func (d *definition) docker(c *mesospb.ContainerInfo) {
	info, out := c.Docker, d.inside()
	out.Type, out.Image, out.ForcePull = typeDocker, info.GetImage(), info.GetForcePullImage()
	switch {
	case out.Image == "":
		d.refuse("container.docker.image", "must be given for container.type DOCKER")
	case info.GetPrivileged():
		d.refuse("container.docker.privileged", "no task runs privileged: ask for capabilities with the parameter cap-add")
	case c.Mesos.GetImage() != nil:
		d.noEffect("container.mesos", "container.type is DOCKER")
	}
	for _, p := range info.GetParameters() {
		out.Parameters = append(out.Parameters, dcos.Parameter{Key: p.GetKey(), Value: p.GetValue()})
	}
}

func (d *definition) image(image *mesospb.Image) {
	if image == nil {
		return
	}
	const at = "container.mesos.image"
	info, out := image.Docker, d.inside()
	out.Image, out.ForcePull = info.GetName(), !image.GetCached()
	switch {
	case image.GetType() != mesospb.Image_DOCKER || out.Image == "":
		d.refuse(at, "expected the type DOCKER and docker.name: there are no images of the type APPC")
	case info.Config != nil:
		out.PullSecret = d.secret(at+".docker.config", info.Config)
	case info.Credential.GetPrincipal() != "":
		ref, err := name.ParseReference(out.Image, name.WeakValidation)
		if err != nil {
			return // the rules of apps say what is wrong
		}
		login := base64.StdEncoding.EncodeToString([]byte(info.Credential.GetPrincipal() + ":" + info.Credential.GetSecret()))
		out.PullSecret = d.inline(at+".docker.credential", fmt.Appendf(nil, `{"auths":{%q:{"auth":%q}}}`, ref.Context().RegistryStr(), login))
	}
}

func (d *definition) linux(info *mesospb.LinuxInfo, out *dcos.LinuxInfo) {
	if info == nil {
		return
	}
	const at = "container.linux_info."
	out.Effective, out.Bounding = capabilities(cmp.Or(info.EffectiveCapabilities, info.CapabilityInfo)), capabilities(info.BoundingCapabilities)
	out.ShmMiB = int64(info.GetShmSize())
	inGroup := d.of.Kind == dcos.ExecutorDefault
	switch profile := info.Seccomp.GetProfileName(); {
	case info.CapabilityInfo != nil && info.EffectiveCapabilities != nil:
		d.refuse(at+"capability_info", "must not be given together with effective_capabilities")
	case info.GetSharePidNamespace():
		d.refuse(at+"share_pid_namespace", "a task sees only its own processes")
	case info.Seccomp.GetUnconfined() || profile != "" && profile != "default.json": // the name in DC/OS
		d.refuse(at+"seccomp", "tasks always run with the default profile")
	case info.GetIpcMode() == mesospb.LinuxInfo_SHARE_PARENT && !inGroup:
		d.refuse(at+"ipc_mode", "SHARE_PARENT is for the tasks of a group: no task shares the IPC of its node")
	case info.GetIpcMode() == mesospb.LinuxInfo_PRIVATE && inGroup && d.at == "":
		d.noEffect(at+"ipc_mode", "the tasks of a group share their IPC")
	}
}

// capabilities returns nil for nil, which differs from an empty list.
func capabilities(info *mesospb.CapabilityInfo) *[]string {
	if info == nil {
		return nil
	}
	names := make([]string, len(info.Capabilities))
	for i, c := range info.Capabilities {
		names[i] = c.String()
	}
	slices.Sort(names)
	return new(slices.Compact(names))
}

func (d *definition) rlimits(info *mesospb.RLimitInfo) (out []dcos.Rlimit) {
	for _, given := range info.GetRlimits() {
		kind, known := dcos.ParseRlimitType(given.GetType().String())
		r := dcos.Rlimit{Kind: kind, Soft: dcos.Unlimited, Hard: dcos.Unlimited}
		if given.Soft != nil {
			r.Soft, r.Hard = given.GetSoft(), given.GetHard()
		}
		switch {
		case !known || slices.ContainsFunc(out, func(o dcos.Rlimit) bool { return o.Kind == kind }):
			d.refuse("container.rlimit_info", "the type %s is unknown, or given twice", given.GetType())
			return nil
		case (given.Soft == nil) != (given.Hard == nil):
			d.refuse("container.rlimit_info", "%s needs both soft and hard, or neither for no limit", r.Type())
		case r.Check() != nil:
			d.refuse("container.rlimit_info", "%s: %v", r.Type(), r.Check())
		}
		out = append(out, r)
	}
	return out
}

// secret adds a secret to the app, and returns its key.
func (d *definition) secret(field string, s *mesospb.Secret) string {
	switch kind := s.GetType(); {
	case kind == mesospb.Secret_VALUE && s.Value != nil && s.Reference == nil:
		return d.inline(field, s.Value.Data)
	case kind != mesospb.Secret_REFERENCE || s.Reference == nil || s.Value != nil:
		d.refuse(field, "a secret needs the type VALUE and a value, or the type REFERENCE and a reference")
	case s.Reference.GetKey() != "":
		d.refuse(field, "reference.key is not supported: a secret has one value, which reference.name names")
	default:
		id, err := dcos.ParseSecretID(s.Reference.GetName())
		if err != nil {
			d.refuse(field, "%s", words(err))
		}
		put(&d.app.Secrets, string(id), dcos.SecretRef{Source: string(id)})
		return string(id)
	}
	return ""
}

// inline is secret for a value that comes with the task.
func (d *definition) inline(field string, value []byte) string {
	if d.inlined++; len(value) > dcos.MaxSecretBytes || d.inlined > dcos.MaxSecretsOfApp {
		d.refuse(field, "expected at most %d secrets of at most %d bytes each", dcos.MaxSecretsOfApp, dcos.MaxSecretBytes)
	}
	if d.err != nil {
		return ""
	}
	var sealed []byte
	sealed, d.err = d.seal(value)
	key := fmt.Sprintf("inline-%d", d.inlined)
	put(&d.app.Secrets, key, dcos.SecretRef{Sealed: base64.StdEncoding.EncodeToString(sealed)})
	return key
}
