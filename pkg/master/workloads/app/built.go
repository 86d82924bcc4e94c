package app

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// CheckBuilt checks an app that was not read from a document by the rules for those that were,
// and cleans its paths. A HostPath may be relative, as in a document. It removes the options of
// docker run that have no effect, and returns their keys. The error is a *dcos.InvalidFields.
func CheckBuilt(a *dcos.App) (idle []string, err error) {
	d := &draft{how: &Reading{}, app: *a}
	d.builtShared()
	d.builtProcess()
	if c := a.Container; c != nil {
		for _, p := range c.Parameters {
			if isIdle(p) {
				idle = append(idle, p.Key)
			}
		}
	}
	if d.err() == nil {
		d.check()
		d.allowShortCommand()
	}
	if d.err() == nil {
		d.checkStart(nil)
	}
	*a = d.app
	return idle, d.err()
}

// CheckShared is CheckBuilt for volumes and networks alone, which the containers of a pod share.
func CheckShared(a *dcos.App) error {
	d := &draft{how: &Reading{}, app: *a}
	if d.builtShared(); d.err() == nil {
		d.checkVolumes()
		d.checkSecrets()
	}
	return d.err()
}

// builtShared checks the values of volumes and networks, as their handlers do.
func (d *draft) builtShared() {
	for _, name := range d.app.Overlay.Names() {
		d.networkName("/networks", name)
	}
	volumes := d.app.VolumeMounts()
	if len(volumes) > maxVolumes {
		d.rule("/container/volumes", "got %d volumes, expected %d or less", len(volumes), maxVolumes)
		return
	}
	for i := range volumes {
		v, at := &volumes[i], "/container/volumes("+itoa(i)+")"
		v.ContainerPath = d.containerPath(at+"/containerPath", v.ContainerPath)
		if source := cmp.Or(v.HostPath, v.SandboxPath); source != "" {
			v.HostPath, v.SandboxPath = "", ""
			d.hostPath(at+"/hostPath", source, v)
		}
	}
}

// builtProcess checks the other values that handlers check.
func (d *draft) builtProcess() {
	a := &d.app
	d.word("/args", a.Argv0)
	for i, artifact := range a.Fetch {
		d.artifact("/fetch("+itoa(i)+")", artifact)
	}
	for i := range a.HealthChecks {
		d.builtCheck("/healthChecks("+itoa(i)+")", &a.HealthChecks[i])
	}
	if a.InfoCheck != nil {
		d.builtCheck("/check", a.InfoCheck)
	}
	c := a.Container
	if c == nil {
		return
	}
	if c.Image != "" {
		d.image("/container/docker/image", c.Image)
	}
	if len(c.Parameters) > maxParameters {
		d.rule("/container/docker/parameters", "got %d parameters, expected %d or less", len(c.Parameters), maxParameters)
	}
	if c.Linux != nil && c.Linux.ShmMiB > maxShmMiB {
		d.rule("/container/linuxInfo/ipcInfo/shmSize", "got %d MiB of shared memory, expected %d or less", c.Linux.ShmMiB, maxShmMiB)
	}
}

func (d *draft) builtCheck(at string, c *dcos.Check) {
	size := len(c.Path)
	d.word(at, c.Path)
	for _, word := range append([]string{c.Shell}, c.Argv...) {
		size += len(word)
		d.word(at, word)
	}
	if size+len(c.Argv) > dcos.MaxCheckText {
		d.rule(at, "got a command or path of %d bytes, expected %d or less", size+len(c.Argv), dcos.MaxCheckText)
	}
}

// allowShortCommand takes back the refusal of a command of one character, which is Marathon's
// rule only.
func (d *draft) allowShortCommand() {
	if len(d.app.Cmd) == 1 && d.app.Cmd != "\x00" {
		d.wrong = slices.DeleteFunc(d.wrong, func(f dcos.FieldError) bool { return f.Path == "/cmd" })
	}
}
