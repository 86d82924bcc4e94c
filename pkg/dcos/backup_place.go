package dcos

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// EncryptedPrefix begins the address of an encrypted series in a task's environment. Earlier releases
// refuse such an address, and so never write to it in the clear.
const EncryptedPrefix = "encrypted://"

// BackupPlace is a folder in an object store or on a mounted disk.
type BackupPlace struct {
	// URL is s3://BUCKET/FOLDER, or an absolute path that all machines share. The next four fields are
	// for S3.
	URL      string   `cbor:"1,keyasint" since:"4"`
	Endpoint string   `cbor:"2,keyasint,omitempty" since:"4"`
	Region   string   `cbor:"3,keyasint,omitempty" since:"4"`
	CA       string   `cbor:"4,keyasint,omitempty" since:"4"`
	Secret   SecretID `cbor:"5,keyasint,omitempty" since:"4"`
	// Within is the allowed host path in which a directory lies, or "". Instances mount that, so
	// that they start even if the directory is missing.
	Within string `cbor:"6,keyasint,omitempty" since:"4"`
	// Key is the id of the recovery key with which the backups are encrypted, or "".
	Key string `cbor:"700,keyasint,omitempty" json:",omitempty" since:"5"`
}

// With returns the place with another way to reach it, as far as o gives one.
func (p BackupPlace) With(o BackupPlace) BackupPlace {
	return BackupPlace{p.URL, cmp.Or(o.Endpoint, p.Endpoint), cmp.Or(o.Region, p.Region), cmp.Or(o.CA, p.CA), cmp.Or(o.Secret, p.Secret), p.Within, p.Key}
}

// HostPath returns the directory that a container mounts for a series' place, "" for S3.
func (p BackupPlace) HostPath() string {
	if !path.IsAbs(p.URL) {
		return ""
	}
	return path.Dir(p.URL)
}

// SaveFrom lets a container of a pod write to a series' place. name is the backup under way, or "",
// and era is from FormatEra.
func (p BackupPlace) SaveFrom(a *App, c *PodContainer, name, era string) {
	p.connect(a, c, "backup", map[string]string{"_NAME": name, "_ERA": era})
}

// FormatEra returns a BackupSeries.Era as containers get it. That of 0 is "".
func FormatEra(era Index) string {
	if era == 0 {
		return ""
	}
	return strconv.FormatUint(uint64(era), 10)
}

// RestoreInto lets a container of a pod read the backup, if it is of that kind.
func (s *BackupSource) RestoreInto(a *App, c *PodContainer, kind string) {
	env := map[string]string{"_NAME": s.Name, "_KIND": kind, "_BEFORE": FormatEra(s.Before)}
	if s.At != 0 {
		env["_AT"] = s.At.String()
	}
	s.Place.connect(a, c, "restore", env)
}

// connect gives a container the program, the variables that package backup reads, either the
// directory or the access key, and the folder's key if it has one.
func (p BackupPlace) connect(a *App, c *PodContainer, use string, env map[string]string) {
	c.AddBinary()
	mount := func(name, hostPath string, secret SecretRef) string {
		volume := VolumeMount{ContainerPath: "dcos-" + name, HostPath: hostPath}
		m := PodMount{Volume: volume.ContainerPath, Path: volume.ContainerPath, ReadOnly: use == "restore"}
		if c.Image != "" {
			m.Path = "/opt/dcos/" + name
		}
		if hostPath == "" {
			if volume.Secret = m.Volume; a.Secrets == nil {
				a.Secrets = map[string]SecretRef{}
			}
			a.Secrets[volume.Secret] = secret
		}
		if !slices.Contains(a.Pod.Volumes, volume) {
			a.Pod.Volumes = append(a.Pod.Volumes, volume)
		}
		c.Mounts = append(c.Mounts, m)
		return m.Path
	}
	if dir := p.HostPath(); dir != "" {
		if env["_NAME"] == "" { // it has other work than one backup
			dir = cmp.Or(p.Within, dir)
		}
		env[""] = path.Join(mount(use, dir, SecretRef{}), strings.TrimPrefix(p.URL, dir))
	} else {
		login := mount(use, "", SecretRef{Source: string(p.Secret), InPlace: true})
		maps.Copy(env, map[string]string{"": p.URL, "_ENDPOINT": p.Endpoint, "_REGION": p.Region, "_CA": p.CA, "_KEY_FILE": login})
	}
	if p.Key != "" {
		env[""], env["_FOLDER_KEY_FILE"] = EncryptedPrefix+env[""], mount(use+"-key", "", SecretRef{RecoveryKey: p.Key, Folder: path.Base(p.URL)})
	}
	if c.Env == nil {
		c.Env = map[string]string{}
	}
	for suffix, value := range env {
		if value != "" {
			c.Env[fmt.Sprintf("DCOS_%s%s", strings.ToUpper(use), suffix)] = value
		}
	}
}

// AddBinary gives the container the agent's program unless it has it, and returns how to call it.
func (c *PodContainer) AddBinary() string {
	call := BinaryPath
	if c.Image == "" {
		call = "./dcos"
	}
	if at := path.Clean(call); !slices.ContainsFunc(c.Files, func(f File) bool { return f.Path == at }) {
		c.Files = append(c.Files, File{Path: at, Binary: true})
	}
	return call
}

// RunStore makes `dcos store` with these arguments the container's command.
func (c *PodContainer) RunStore(args ...string) {
	c.Cmd, c.Args, c.NoEntrypoint = "", append([]string{c.AddBinary(), "store"}, args...), true
}
