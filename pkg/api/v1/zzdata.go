package v1

import (
	"github.com/dcos-go/dcos/pkg/client"
)

// AddRoutes adds the routes of this package.
func (s *server) AddRoutesZZdata(rt *Router) {
	s.addBackups(rt)
	rt.Get("volumes", "/apps", s.volumes, lists[client.Volume]("List the persistent volumes"))
	rt.Delete("volumes/{id}", "/apps", s.destroyVolume, does("Destroy a volume and its data", nil,
		flagParam("gone", "The volume's node is lost and stays off: remove the volume from the list at once.")))
	rt.Post("volumes/{id}/move", "/apps", s.moveVolume, creates[client.VolumeTarget, client.VolumeMove]("Begin to move a volume and its instance to another node"))
	rt.Delete("volumes/{id}/move", "/apps", s.cancelVolumeMove, does("Cancel the move of a volume", nil,
		flagParam("force", "Delete the copy even if it may have the only or newest data.")))
	rt.Get("volume-moves", "/apps", s.volumeMoves, lists[client.VolumeMove]("List the moves of volumes"))
	rt.Get("disks", "/nodes", s.disks, lists[client.Disk]("List the extra disks of agents"))
}
