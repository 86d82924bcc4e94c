package config

import (
	"fmt"
	"path"
	"strings"
)

// Disk is an entry of the key disks.
type Disk struct {
	Path    string
	Whole   bool
	Profile string
}

const maxDisks, maxDiskEntry = 128, 200

// FurtherDisks returns the entries of the key disks.
func (c *Config) FurtherDisks() ([]Disk, error) {
	if len(c.Disks) > maxDisks {
		return nil, fmt.Errorf("got %d disks, expected %d or less", len(c.Disks), maxDisks)
	}
	var out []Disk
	taken := []string{path.Clean(c.DataDir)}
	for _, entry := range c.Disks {
		kind, rest, _ := strings.Cut(entry, ":")
		at, profile, _ := strings.Cut(rest, ":")
		if at = path.Clean(at); kind != "mount" && kind != "path" || !path.IsAbs(at) || at == "/" || len(entry) > maxDiskEntry {
			return nil, fmt.Errorf("got %q, expected mount or path, a mount point and perhaps a profile, as in mount:/mnt/a:ssd, in at most %d bytes", entry, maxDiskEntry)
		}
		for _, other := range taken {
			if strings.HasPrefix(at+"/", other+"/") || strings.HasPrefix(other, at+"/") {
				return nil, fmt.Errorf("%s overlaps %s, expected a directory apart from data_dir and the other disks", at, other)
			}
		}
		out, taken = append(out, Disk{at, kind == "mount", profile}), append(taken, at)
	}
	return out, nil
}
