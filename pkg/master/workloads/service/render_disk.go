package service

import (
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// disk renders which disks a volume asks for. It returns nil for the data disk.
func (r *renderer) disk(v volumeSpec) *dcos.DiskChoice {
	kind, profile := strings.ToLower(r.text(v.kind)), r.text(v.profile)
	switch {
	case len(profile) > dcos.MaxName:
		r.wrong(v.profile, profile, "a shorter name")
	case kind == "mount" || kind == "path":
		return &dcos.DiskChoice{Whole: kind == "mount", Profile: profile}
	case kind != "" && kind != "root":
		r.wrong(v.kind, kind, "root, path or mount")
	case profile != "":
		r.wrong(v.profile, profile, "no profile, unless the type of the disk is path or mount")
	}
	return nil
}
