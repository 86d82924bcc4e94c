package app

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
)

// The values of onChange, which Marathon does not have.
const (
	onChangeRestart = "restart"
	onChangeUpdate  = "update"
)

// secrets reads the secrets that variables, volumes and images can name by their keys.
func (d *draft) secrets(at string, v any) {
	d.app.Secrets = nil
	o, ok := d.object(at, v)
	if !ok || len(o.keys) == 0 {
		return
	}
	if len(o.keys) > dcos.MaxSecretsOfApp {
		d.rule(at, "got %d secrets, expected %d or less", len(o.keys), dcos.MaxSecretsOfApp)
		return
	}
	d.app.Secrets = make(map[string]dcos.SecretRef, len(o.keys))
	for _, key := range o.keys {
		if key == "" || len(key) > dcos.MaxName {
			d.rule(at, "got the key %q, expected 1 to %d bytes", cut(key), dcos.MaxName)
		}
		// The value may be the secret itself, so it is not shown.
		if entry, ok := o.values[key].(*object); ok {
			d.app.Secrets[key] = d.secret(at+"/"+key, entry)
		} else {
			d.coded(at+"/"+key, "error.expected.jsobject", `expected an object like {"source": "/shop/db-password"}; set the value with dcos secret set`)
		}
	}
}

func (d *draft) secret(at string, o *object) (ref dcos.SecretRef) {
	d.onlyFields(at, o, "source", "onChange")
	if ref.Source = d.neededText(at, o, "source"); ref.Source != "" {
		if _, err := dcos.ParseSecretID(ref.Source); err != nil {
			d.refused(at+"/source", err)
		}
	}
	if v := o.values["onChange"]; v != nil {
		s, ok := d.text(at+"/onChange", v)
		if ref.InPlace = s == onChangeUpdate; ok && !ref.InPlace && s != onChangeRestart {
			d.oneOf(at+"/onChange", s, onChangeRestart, onChangeUpdate)
		}
	}
	return ref
}

// neededText reads a field that must be there, and must not be empty.
func (d *draft) neededText(at string, o *object, key string) string {
	v := o.values[key]
	if v == nil {
		d.schema(at+"/"+key, "error.path.missing")
		return ""
	}
	s, ok := d.text(at+"/"+key, v)
	if ok && s == "" {
		d.schema(at+"/"+key, "error.minLength")
	}
	return s
}

// refused reports an error of package dcos as that of a field.
func (d *draft) refused(at string, err error) {
	d.rule(at, "%s", problem.Words(err, dcos.ErrInvalid))
}

// secretKey reads {"secret": KEY}.
func (d *draft) secretKey(at string, o *object) string {
	d.onlyFields(at, o, "secret")
	return d.neededText(at, o, "secret")
}

// pullConfig reads the key of the secret with the logins for a registry.
func (d *draft) pullConfig(at string, v any) string {
	if o, ok := d.object(at, v); ok && len(o.keys) > 0 {
		return d.secretKey(at, o)
	}
	return ""
}

// checkSecrets checks that the definition has the keys that it names, and may have their
// secrets. Whether those exist is for the caller to ask.
func (d *draft) checkSecrets() {
	a := &d.app
	if n := len(a.SecretUses()); n > dcos.MaxSecretsOfApp {
		d.rule("/secrets", "are named in %d places, expected %d or less", n, dcos.MaxSecretsOfApp)
	}
	d.checkSecretEnv(pathIn(a, "/env", "/environment"), a.SecretEnv)
	if c := a.Container; c != nil {
		d.checkSecretKey("/container/docker/pullConfig/secret", c.PullSecret)
		for i, v := range c.Volumes {
			if at := fmt.Sprintf("/container/volumes(%d)", i); v.Secret != "" {
				d.checkSecretKey(at+"/secret", v.Secret)
				d.checkSecretFile(at+"/containerPath", v.ContainerPath, c.Image)
			}
		}
	}
	if a.Pod != nil {
		d.checkPodSecrets()
	}
	if len(a.Secrets) == 0 {
		return
	}
	uses := a.SecretUses()
	for _, key := range slices.Sorted(maps.Keys(a.Secrets)) {
		if id, err := dcos.ParseSecretID(a.Secrets[key].Source); err == nil && a.ID != "" && !id.OpenTo(a.ID) {
			d.refused("/secrets/"+key+"/source", id.CheckOpenTo(a.ID))
		}
		if !slices.ContainsFunc(uses, func(u dcos.SecretUse) bool { return u.Key == key }) {
			d.warn("/secrets/"+key, "has no effect: no variable, volume or pullConfig names it")
		}
	}
}

func (d *draft) checkPodSecrets() {
	p, files := d.app.Pod, map[string]bool{}
	for i, v := range p.Volumes {
		files[v.ContainerPath] = v.Secret != ""
		d.checkSecretKey(fmt.Sprintf("/volumes(%d)/secret", i), v.Secret)
	}
	for i := range p.Containers {
		c, at := &p.Containers[i], fmt.Sprintf("/containers(%d)", i)
		d.checkSecretEnv(at+"/environment", c.SecretEnv)
		d.checkSecretKey(at+"/image/pullConfig/secret", c.PullSecret)
		for j, m := range c.Mounts {
			if files[m.Volume] {
				d.checkSecretFile(fmt.Sprintf("%s/volumeMounts(%d)/mountPath", at, j), m.Path, c.Image)
			}
		}
	}
}

func (d *draft) checkSecretKey(at, key string) {
	if _, ok := d.app.Secrets[key]; !ok && key != "" {
		d.rule(at, `references an undefined secret: add "secrets": {%q: {"source": "/path/of/the/secret"}}`, cut(key))
	}
}

func (d *draft) checkSecretEnv(at string, env map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(env)) {
		d.checkVariableName(at, name)
		d.checkSecretKey(at+"/"+name, env[name])
		if d.app.Secrets[env[name]].InPlace {
			d.rule(at+"/"+name, "names the secret %q with onChange %s, but the variables of a running process cannot change: give the variable an entry of its own", cut(env[name]), onChangeUpdate)
		}
	}
}

func (d *draft) checkSecretFile(at, file, image string) {
	if path.IsAbs(file) && image == "" {
		d.rule(at, "got %q, but a task without an image sees the machine's own files: give a path relative to its sandbox", file)
	}
}

func renderSecrets(secrets map[string]dcos.SecretRef) map[string]client.SecretSource {
	if len(secrets) == 0 {
		return nil
	}
	out := make(map[string]client.SecretSource, len(secrets))
	for key, ref := range secrets {
		one := client.SecretSource{Source: ref.Source}
		if ref.InPlace {
			one.OnChange = onChangeUpdate
		}
		out[key] = one
	}
	return out
}

// renderEnv returns plain variables together with those that have the key of a secret.
func renderEnv(plain, secret map[string]string) map[string]string {
	if len(secret) == 0 {
		return plain
	}
	out := make(map[string]string, len(plain)+len(secret))
	maps.Copy(out, plain)
	for name, key := range secret {
		out[name] = client.SecretVariable(key)
	}
	return out
}

func renderPullConfig(key string) *client.SecretKey {
	if key == "" {
		return nil
	}
	return &client.SecretKey{Secret: key}
}
