package dcos

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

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
}

// BackupSeries is the backups of one service, or of the volumes of one app, in one target. It
// outlives what it is of.
type BackupSeries struct {
	// ID is the name of its folder in the target. It has a random part.
	ID       string `cbor:"1,keyasint"`
	Revision uint64 `cbor:"2,keyasint"` // set by state
	Of       AppID  `cbor:"3,keyasint"`
	// Origin tells Of from its namesakes: a service's time of creation, or an app's incarnation.
	Origin uint64 `cbor:"4,keyasint"`
	// Package, without its definition, or App is what Of was when the last backup began.
	Package *Package `cbor:"5,keyasint,omitempty"`
	App     *App     `cbor:"6,keyasint,omitempty"`

	Target   BackupPlace `cbor:"7,keyasint"`
	Schedule string      `cbor:"8,keyasint,omitempty"` // cron in UTC; "" means on demand
	Keep     uint32      `cbor:"9,keyasint"`
	Stopped  bool        `cbor:"10,keyasint,omitempty"`

	// Due is when the next backup is to begin, 0 for never.
	Due Time `cbor:"11,keyasint,omitempty"`
	// Begun counts the attempts, and BegunAt is the time of the last.
	Begun   uint64         `cbor:"12,keyasint,omitempty"`
	BegunAt Time           `cbor:"13,keyasint,omitempty"`
	Attempt *BackupAttempt `cbor:"14,keyasint,omitempty"` // nil unless one is under way
	// Problem says how the last attempt has failed, or why one is overdue.
	Problem   string `cbor:"15,keyasint,omitempty"`
	ProblemAt Time   `cbor:"16,keyasint,omitempty"`
	// Backups are those that were verified and are kept, the oldest first.
	Backups []Backup `cbor:"17,keyasint,omitempty"`
	// Behind is set while the target may have later backups, since the masters were restored. It is
	// the number of the first attempt after that.
	Behind uint64 `cbor:"534,keyasint,omitempty" json:",omitempty" since:"5"`
}

// Place returns the series' own folder.
func (s *BackupSeries) Place() BackupPlace {
	p := s.Target
	p.URL += "/" + s.ID
	return p
}

// BackupAttempt is a backup in the making.
type BackupAttempt struct {
	Name string `cbor:"1,keyasint"`
	// Oldest is the first backup that is kept once this one is verified.
	Oldest string `cbor:"2,keyasint"`
	// Volumes, by instance, and the number of the present Step are for an app.
	Volumes [][]VolumeID `cbor:"3,keyasint,omitempty"`
	Step    uint32       `cbor:"4,keyasint,omitempty"`
}

// Backup is a verified backup.
type Backup struct {
	Name  string `cbor:"1,keyasint"` // when it began, like 20260131T030000Z
	At    Time   `cbor:"2,keyasint"` // when it was complete
	Bytes int64  `cbor:"3,keyasint"`
	// Changed means that files changed while they were copied.
	Changed bool `cbor:"4,keyasint,omitempty"`
	// Instances is how many instances of an app it has the volumes of.
	Instances uint32 `cbor:"5,keyasint,omitempty"`
	// Spared means that it stays because no later one replaces it.
	Spared bool `cbor:"535,keyasint,omitempty" json:",omitempty" since:"5"`
}

// BackupProgress is how far an attempt has come.
type BackupProgress struct {
	// Sealed is set once the backup is verified. Report is the message of the task that did it.
	Sealed bool
	Report string
	// Over means that the attempt has ended, with Failure unless all went well.
	Over    bool
	Failure string
}

// BackupReport begins the line of standard error with which a command of a service reports the
// backup that it has sealed: its bytes, and whether files changed. BackupReportSpares may follow, with
// the names of earlier backups that stay however many are kept.
const (
	BackupReport       = "backup verified: "
	BackupReportFormat = BackupReport + "%d bytes, changed: %t"
	BackupReportSpares = " spares: "
)

// BackupSource is what a restore reads.
type BackupSource struct {
	Place BackupPlace `cbor:"1,keyasint" since:"4"` // of a series
	Name  string      `cbor:"2,keyasint" since:"4"`
	// At is the point in time to restore, or 0.
	At Time `cbor:"3,keyasint,omitempty" since:"4"`
	// Before, if set, leaves the choice to the target: its newest backup with a lower name than this
	// takes the place of Name.
	Before string `cbor:"536,keyasint,omitempty" json:",omitempty" since:"5"`
}

// VolumeRestore fills new volumes from a backup, and then creates the app that uses them.
type VolumeRestore struct {
	App      App          `cbor:"1,keyasint"`
	Revision uint64       `cbor:"2,keyasint"` // set by state
	Source   BackupSource `cbor:"3,keyasint"`
	// Volumes are the new ones by instance, of which the first Step are filled.
	Volumes [][]VolumeID `cbor:"4,keyasint,omitempty"`
	Step    uint32       `cbor:"5,keyasint,omitempty"`
	// Pod is the one that fills a volume at present, or "".
	Pod       AppID  `cbor:"6,keyasint,omitempty"`
	Problem   string `cbor:"7,keyasint,omitempty"`
	ProblemAt Time   `cbor:"8,keyasint,omitempty"`
}

// SeedContainer is the name of the container that puts restored data into an instance.
const SeedContainer = "restore-backup"

// Seeded reports whether the app is an instance that starts from a backup.
func (a *App) Seeded() bool {
	return a.IsInstance() && a.Pod != nil && len(a.Pod.Containers) > 0 && a.Pod.Containers[0].Name == SeedContainer
}

// With returns the place with another way to reach it, as far as o gives one.
func (p BackupPlace) With(o BackupPlace) BackupPlace {
	return BackupPlace{p.URL, cmp.Or(o.Endpoint, p.Endpoint), cmp.Or(o.Region, p.Region), cmp.Or(o.CA, p.CA), cmp.Or(o.Secret, p.Secret), p.Within}
}

// HostPath returns the directory that a container mounts for a series' place, "" for S3.
func (p BackupPlace) HostPath() string {
	if !path.IsAbs(p.URL) {
		return ""
	}
	return path.Dir(p.URL)
}

// SaveFrom lets a container of a pod write to a series' place. name is the backup under way, or "".
func (p BackupPlace) SaveFrom(a *App, c *PodContainer, name string) {
	p.connect(a, c, "backup", map[string]string{"_NAME": name})
}

// RestoreInto lets a container of a pod read the backup, if it is of that kind.
func (s *BackupSource) RestoreInto(a *App, c *PodContainer, kind string) {
	env := map[string]string{"_NAME": s.Name, "_KIND": kind, "_BEFORE": s.Before}
	if s.At != 0 {
		env["_AT"] = s.At.String()
	}
	s.Place.connect(a, c, "restore", env)
}

// connect gives a container the program, the variables that package backup reads, and either the
// directory or the access key.
func (p BackupPlace) connect(a *App, c *PodContainer, use string, env map[string]string) {
	c.AddBinary()
	volume := VolumeMount{ContainerPath: "dcos-" + use, HostPath: p.HostPath()}
	mount := PodMount{Volume: volume.ContainerPath, Path: volume.ContainerPath, ReadOnly: use == "restore"}
	if c.Image != "" {
		mount.Path = "/opt/dcos/" + use
	}
	if volume.HostPath != "" {
		if env["_NAME"] == "" { // it has other work than one backup
			volume.HostPath = cmp.Or(p.Within, volume.HostPath)
		}
		env[""] = path.Join(mount.Path, strings.TrimPrefix(p.URL, volume.HostPath))
	} else {
		maps.Copy(env, map[string]string{"": p.URL, "_ENDPOINT": p.Endpoint, "_REGION": p.Region, "_CA": p.CA, "_KEY_FILE": mount.Path})
		if volume.Secret = mount.Volume; a.Secrets == nil {
			a.Secrets = map[string]SecretRef{}
		}
		a.Secrets[volume.Secret] = SecretRef{Source: string(p.Secret), InPlace: true}
	}
	if !slices.Contains(a.Pod.Volumes, volume) {
		a.Pod.Volumes = append(a.Pod.Volumes, volume)
	}
	if c.Mounts = append(c.Mounts, mount); c.Env == nil {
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
