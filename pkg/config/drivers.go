package config

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/lazy"
)

// The kinds of Driver.
const (
	DriverDirectory = "directory"
	DriverProgram   = "program"
	DriverPlugin    = "plugin"
	DriverNFS       = "nfs"
)

// Driver is an entry of the key volume_drivers.
type Driver struct {
	Kind string `json:"kind"`
	// Name is what apps call it, or for NFS the server.
	Name string `json:"name"`
	Path string `json:"path"`
	// Options are the names of those that apps may give, or for NFS those of the mount.
	Options []string `json:"options,omitempty"`
}

// Offer returns the path below which the ids of the driver's volumes lie.
func (d Driver) Offer() string {
	if d.Kind == DriverNFS {
		return path.Join(DriverNFS, d.Name, d.Path)
	}
	return d.Name
}

const maxDrivers, maxDriverText = 64, 200

var driverEntry = lazy.Regexp(`^(directory|program|plugin|nfs):(\w[\w.-]*):(/\S*)((?: +\S+)*)$`)

// Drivers returns the entries of the key volume_drivers.
func (c *Config) Drivers() (out []Driver, err error) {
	if len(c.VolumeDrivers) > maxDrivers {
		return nil, fmt.Errorf("got %d drivers, expected %d or less", len(c.VolumeDrivers), maxDrivers)
	}
	for _, entry := range c.VolumeDrivers {
		m := driverEntry().FindStringSubmatch(entry)
		if m == nil {
			return nil, fmt.Errorf("got %q, expected directory, program, plugin or nfs, then a name and an absolute path, as in directory:shared:/mnt/nfs/dcos or nfs:10.0.0.5:/export", entry)
		}
		d := Driver{m[1], m[2], path.Clean(m[3]), strings.Fields(m[4])}
		if d.Offer() == DriverNFS || len(d.Offer()) > maxDriverText {
			return nil, fmt.Errorf("got %q, expected a name other than nfs, of at most %d bytes", entry, maxDriverText)
		}
		if i := slices.IndexFunc(out, d.overlaps); i >= 0 {
			return nil, fmt.Errorf("%q overlaps %q, expected a name and a path of its own", entry, c.VolumeDrivers[i])
		}
		out = append(out, d)
	}
	return out, nil
}

// overlaps reports whether one id could stand for two volumes, or two ids for one.
func (d Driver) overlaps(o Driver) bool {
	nested := func(a, b string) bool { return strings.HasPrefix(a+"/", b+"/") || strings.HasPrefix(b, a+"/") }
	return nested(d.Offer(), o.Offer()) || d.Kind == o.Kind && d.Kind != DriverNFS && nested(d.Path, o.Path)
}
