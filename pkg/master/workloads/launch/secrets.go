package launch

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Secrets adds the values of an app's secrets to its launch: variables, files, and logins
// for registries. value returns the current value of a secret. No error quotes a value.
func Secrets(l *dcos.Launch, a *dcos.App, value func(dcos.SecretRef) ([]byte, error)) error {
	if len(a.Secrets) == 0 {
		return nil
	}
	g := giver{a, value}
	if a.Pod == nil {
		pull := ""
		if a.Container != nil {
			pull = a.Container.PullSecret
		}
		return g.give(l, a.SecretEnv, a.VolumeMounts(), pull)
	}
	for i := range l.Containers {
		c, to := &a.Pod.Containers[i], &l.Containers[i].Launch
		if err := g.give(to, secretEnvOf(a, c, to), secretMountsOf(a.Pod, c), c.PullSecret); err != nil {
			return fmt.Errorf("container %s: %w", c.Name, err)
		}
	}
	return nil
}

// secretEnvOf returns the keys of a container's secret variables. As with other variables,
// the system's win over the container's, and those over the pod's.
func secretEnvOf(pod *dcos.App, c *dcos.PodContainer, l *dcos.Launch) map[string]string {
	env := make(map[string]string, len(pod.SecretEnv)+len(c.SecretEnv))
	for name, key := range pod.SecretEnv {
		if _, taken := l.Env[name]; !taken {
			env[name] = key
		}
	}
	for name, key := range c.SecretEnv {
		_, taken := l.Env[name]
		if _, byPod := pod.Env[name]; !taken || byPod {
			env[name] = key
		}
	}
	return env
}

// secretMountsOf returns the secret volumes that a container mounts, at its own paths.
func secretMountsOf(p *dcos.Pod, c *dcos.PodContainer) []dcos.VolumeMount {
	var out []dcos.VolumeMount
	for _, m := range c.Mounts {
		for i := range p.Volumes {
			if v := &p.Volumes[i]; v.Secret != "" && v.ContainerPath == m.Volume {
				out = append(out, dcos.VolumeMount{ContainerPath: m.Path, Secret: v.Secret})
			}
		}
	}
	return out
}

// giver gives the secrets of an app to its processes.
type giver struct {
	app   *dcos.App
	value func(dcos.SecretRef) ([]byte, error)
}

// give gives one process its variables, the secrets among volumes, and the logins.
func (g giver) give(l *dcos.Launch, env map[string]string, volumes []dcos.VolumeMount, pull string) (err error) {
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if err := g.variable(l, name, g.app.Secrets[env[name]]); err != nil {
			return fmt.Errorf("variable %s: %w", name, err)
		}
	}
	for i := range volumes {
		v := &volumes[i]
		if v.Secret == "" {
			continue
		}
		ref := g.app.Secrets[v.Secret]
		text, err := g.value(ref)
		if err != nil {
			return fmt.Errorf("file %s: %w", v.ContainerPath, err)
		}
		l.Files = append(l.Files, dcos.LaunchFile{Path: v.ContainerPath, Mode: dcos.DefaultFileMode, Text: text, InPlace: ref.InPlace})
	}
	if pull != "" {
		if l.Logins, err = g.value(g.app.Secrets[pull]); err != nil {
			return fmt.Errorf("pullConfig: %w", err)
		}
	}
	return nil
}

func (g giver) variable(l *dcos.Launch, name string, ref dcos.SecretRef) error {
	text, err := g.value(ref)
	if err != nil {
		return err
	}
	if bytes.IndexByte(text, 0) >= 0 || !utf8.Valid(text) {
		return fmt.Errorf("%w: secret %s is not text, which a variable must be: give it to the task as a file", dcos.ErrInvalid, ref.ID())
	}
	if l.SecretEnv == nil {
		l.SecretEnv = make(map[string]string)
	}
	l.SecretEnv[name] = string(text)
	return nil
}
